#pragma once

#include <algorithm>
#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>
#include <string>
#include <vector>

namespace troupe::peer {

/// Calls `visit(message, record)` for each DNS record of `type` that `name` has. Blocks for as long
/// as resolv.conf allows. Returns the reason for a failure, or an empty string.
/// @param server replaces the name servers of resolv.conf.
template <class Visitor>
std::string query_dns(const std::string& name, ns_type type, Visitor visit,
                      const sockaddr_in* server = nullptr) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0)
    return "failed to initialize the resolver";
  const int own_servers = state.nscount;
  if (server != nullptr) {
    state.nscount = 1;
    state.nsaddr_list[0] = *server;
  }
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size = res_nsearch(&state, name.c_str(), ns_c_in, type, response.data(), NS_MAXMSG);
  const int error = state.res_h_errno;
  state.nscount = own_servers; // res_nclose frees that many
  res_nclose(&state);
  if (size < 0 && (error == HOST_NOT_FOUND || error == NO_DATA))
    return "no such record";
  if (size < 0)
    return error == NO_RECOVERY ? "the name is invalid, or the DNS server refused it"
                                : "the DNS server failed or did not answer";
  ns_msg message{};
  if (ns_initparse(response.data(), std::min(size, NS_MAXMSG), &message) != 0)
    return "malformed DNS response";
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0)
      return "malformed DNS response";
    if (ns_rr_type(record) == type)
      visit(message, record);
  }
  return {};
}

} // namespace troupe::peer
