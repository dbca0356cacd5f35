#include "actors/client/dial/srv_records.hpp"

#include <algorithm>
#include <arpa/nameser.h>
#include <array>
#include <netdb.h>
#include <optional>
#include <random>
#include <resolv.h>
#include <utility>

namespace troupe::dial {

namespace {

struct srv_record {
  unsigned priority = 0;
  unsigned weight = 0;
  srv_endpoint endpoint;
};

/// Returns the DNS response. @throws srv_error
std::vector<unsigned char> query_srv(const std::string& name) {
  struct __res_state resolver = {};
  if (res_ninit(&resolver) != 0)
    throw srv_error{"failed to initialize the resolver"};
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size = res_nsearch(&resolver, name.c_str(), ns_c_in, ns_t_srv, response.data(),
                               static_cast<int>(response.size()));
  const int error = resolver.res_h_errno;
  res_nclose(&resolver);
  if (size < 0 && (error == HOST_NOT_FOUND || error == NO_DATA))
    throw srv_error{"no such record"};
  if (size < 0)
    throw srv_error{error == NO_RECOVERY ? "the name is invalid, or the DNS server refused it"
                                         : "the DNS server failed or did not answer"};
  response.resize(std::min(response.size(), static_cast<std::size_t>(size)));
  return response;
}

/// Returns nothing for another type of record, such as a CNAME, and for a target that could not be
/// the host of a URL. That includes ".", which means that the service is not offered.
std::optional<srv_record> read_srv_record(const ns_msg& message, const ns_rr& record, bool tls) {
  constexpr int target_offset = 6;
  if (ns_rr_type(record) != ns_t_srv || ns_rr_rdlen(record) <= target_offset)
    return std::nullopt;
  const auto* data = ns_rr_rdata(record);
  std::array<char, NS_MAXDNAME> target{};
  if (dn_expand(ns_msg_base(message), ns_msg_end(message), data + target_offset, target.data(),
                static_cast<int>(target.size()))
      != ns_rr_rdlen(record) - target_offset)
    return std::nullopt;
  const std::string host = target.data();
  const auto port = static_cast<std::uint16_t>(ns_get16(data + 4));
  constexpr auto allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
  if (host.empty() || host.find_first_not_of(allowed) != std::string::npos || port == 0)
    return std::nullopt;
  return srv_record{ns_get16(data), ns_get16(data + 2), {tls, host, port}};
}

/// @throws srv_error if there are none.
std::vector<srv_record> srv_records_of(const std::string& name, bool tls) {
  const auto response = query_srv(name);
  ns_msg message{};
  if (ns_initparse(response.data(), static_cast<int>(response.size()), &message) != 0)
    throw srv_error{"malformed DNS response"};
  std::vector<srv_record> result;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0)
      throw srv_error{"malformed DNS response"};
    if (auto found = read_srv_record(message, record, tls))
      result.push_back(std::move(*found));
  }
  if (result.empty())
    throw srv_error{"no record has a valid host and port"};
  return result;
}

void order_by_preference(std::vector<srv_record>& records) {
  std::ranges::sort(records, {}, &srv_record::priority);
  std::random_device random;
  for (auto next = records.begin(); next != records.end(); ++next) {
    // A record with weight 0 keeps a small chance.
    std::vector<double> weights;
    for (auto each = next; each != records.end() && each->priority == next->priority; ++each)
      weights.push_back(each->weight + 0.001);
    std::discrete_distribution<int> pick{weights.begin(), weights.end()};
    std::iter_swap(next, next + pick(random));
  }
}

} // namespace

std::string srv_domain::server_name() const {
  return domain.ends_with('.') ? domain.substr(0, domain.size() - 1) : domain;
}

std::string srv_endpoint::url() const {
  return (tls ? "https://" : "http://") + host + ":" + std::to_string(port);
}

std::vector<srv_endpoint> look_up_srv(std::string_view service, const srv_domain& where) {
  std::vector<srv_endpoint> result;
  std::string errors;
  for (const bool tls : {true, false}) {
    const auto name = "_" + std::string{service} + (tls ? "-ssl" : "")
                      + (where.name.empty() ? "" : "-" + where.name) + "._tcp." + where.domain;
    try {
      auto records = srv_records_of(name, tls);
      order_by_preference(records);
      for (auto& record : records)
        if (std::ranges::count(result, record.endpoint) == 0)
          result.push_back(std::move(record.endpoint));
    } catch (const srv_error& error) {
      errors += (errors.empty() ? "" : "; ") + name + ": " + error.what();
    }
  }
  if (result.empty())
    throw srv_error{"error querying DNS SRV records for " + errors};
  return result;
}

} // namespace troupe::dial
