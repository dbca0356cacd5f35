#include "actors/client/dial/srv_records.hpp"

#include "actors/net/dns_query.hpp"

#include <algorithm>
#include <arpa/nameser.h>
#include <array>
#include <optional>
#include <random>
#include <resolv.h>
#include <utility>

namespace troupe::dial {

namespace {

/// Returns nothing for a target that could not be the host of a URL. That includes ".", which means
/// that the service is not offered.
std::optional<srv_endpoint> read_srv_record(const ns_msg& message, const ns_rr& record, bool tls) {
  constexpr int target_offset = 6;
  if (ns_rr_rdlen(record) <= target_offset)
    return std::nullopt;
  const auto* data = ns_rr_rdata(record);
  std::array<char, NS_MAXDNAME> target{};
  if (dn_expand(ns_msg_base(message), ns_msg_end(message), data + target_offset, target.data(),
                static_cast<int>(target.size()))
      != ns_rr_rdlen(record) - target_offset)
    return std::nullopt;
  const std::string host = target.data();
  const auto number_at = [&](int at) { return static_cast<std::uint16_t>(ns_get16(data + at)); };
  const auto port = number_at(4);
  constexpr auto allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
  if (host.empty() || host.find_first_not_of(allowed) != std::string::npos || port == 0)
    return std::nullopt;
  return srv_endpoint{tls, host, port, number_at(0), number_at(2)};
}

/// @throws srv_error if there are none.
std::vector<srv_endpoint> srv_records_of(const std::string& name, bool tls) {
  std::vector<srv_endpoint> result;
  const auto collect = [&](const ns_msg& message, const ns_rr& record) {
    if (auto found = read_srv_record(message, record, tls))
      result.push_back(std::move(*found));
  };
  if (const auto error = peer::query_dns(name, ns_t_srv, collect); !error.empty())
    throw srv_error{error};
  if (result.empty())
    throw srv_error{"no record has a valid host and port"};
  return result;
}

void order_by_preference(std::vector<srv_endpoint>& records) {
  std::ranges::sort(records, {}, &srv_endpoint::priority);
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
        if (std::ranges::count(result, record.url(), &srv_endpoint::url) == 0)
          result.push_back(std::move(record));
    } catch (const srv_error& error) {
      errors += (errors.empty() ? "" : "; ") + name + ": " + error.what();
    }
  }
  if (result.empty())
    throw srv_error{"error querying DNS SRV records for " + errors};
  return result;
}

} // namespace troupe::dial
