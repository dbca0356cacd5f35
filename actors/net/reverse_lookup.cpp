#include "actors/net/reverse_lookup.hpp"

#include "actors/net/dns_query.hpp"
#include "actors/net/resolver.hpp"
#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/host_names.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fstream>
#include <sstream>

namespace troupe::peer {

namespace {

std::vector<std::string> names_in_hosts_file(const std::string& address) {
  std::vector<std::string> result;
  std::ifstream file{_PATH_HOSTS};
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields{line.substr(0, line.find('#'))};
    if (std::string field; fields >> field && tls::canonical_address(field) == address)
      while (fields >> field)
        result.emplace_back(tls::without_final_dot(field));
  }
  return result;
}

std::vector<std::string> names_in_dns(const std::string& address) {
  const auto binary = tls::owned(a2i_IPADDRESS(address.c_str()));
  const auto bytes = tls::bytes_of(binary.get());
  const bool is_v4 = bytes.size() == 4;
  std::string query = is_v4 ? "in-addr.arpa." : "ip6.arpa.";
  for (const unsigned char byte : bytes)
    query.insert(0, is_v4 ? fmt::format("{}.", byte)
                          : fmt::format("{:x}.{:x}.", byte % 16, byte / 16));
  std::vector<std::string> result;
  query_dns(query, ns_t_ptr, [&](const ns_msg& message, const ns_rr& record) {
    char name[NS_MAXDNAME];
    if (dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record), name, sizeof name)
          > 0
        && res_hnok(name) != 0)
      result.emplace_back(name);
  });
  return result;
}

} // namespace

std::vector<std::string> first_name_of_address(const std::string& address) {
  std::string unused;
  const auto parsed = look_up({address, 0}, unused);
  char name[NI_MAXHOST];
  if (parsed.empty()
      || getnameinfo(reinterpret_cast<const sockaddr*>(&parsed[0].bytes), parsed[0].size, name,
                     sizeof name, nullptr, 0, NI_NAMEREQD)
           != 0)
    return {};
  return {std::string{tls::without_final_dot(name)}};
}

std::vector<std::string> all_names_of_address(const std::string& address,
                                              const std::string& first) {
  const auto listed = names_in_hosts_file(address);
  return std::ranges::count(listed, first) > 0 ? listed : names_in_dns(address);
}

} // namespace troupe::peer
