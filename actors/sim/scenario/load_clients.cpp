#include "actors/sim/scenario/load_clients.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <string>
#include <utility>

namespace troupe::sim {

load_clients::load_clients(cluster& members, rpc_client& rpc, const fault& load, std::uint64_t seed)
    : cluster_(members), rpc_(rpc), load_(load), random_(seed) {
  kv_call call;
  for (std::int64_t i = 0; i < std::max<std::int64_t>(load.puts, 1); ++i)
    call.success.push_back({.kind = kv_request::type::put,
                            .key = fmt::format("load/{}", i),
                            .value = std::string(static_cast<std::size_t>(load.bytes), 'v')});
  for (std::int64_t i = 0; i < load.scans; ++i)
    call.success.push_back({.kind = kv_request::type::delete_range, .key = "x", .range_end = "y"});
  auto wire = to_wire(call);
  method_ = wire.method;
  request_ = blob{std::move(wire.body)};
  cluster_.stage().at(load.at, [this] {
    if (load_.kind == fault_kind::open_load && load_.amount > 0)
      return arrive();
    for (std::int64_t client = 0; client < load_.amount; ++client)
      begin_write(static_cast<std::uint64_t>(client));
  });
}

void load_clients::arrive() {
  constexpr std::uint64_t connections = 30;
  if (is_over())
    return;
  begin_write(random_() % connections);
  const auto mean = sim_time{std::chrono::seconds{1}} / load_.amount;
  cluster_.stage().after(mean * static_cast<int>(random_() % 201) / 100, [this] { arrive(); });
}

void load_clients::begin_write(std::uint64_t client) {
  if (is_over())
    return;
  ++seen_.offered;
  send({.client = client, .begun = cluster_.now()});
}

void load_clients::send(write what) {
  const auto next = 1 + static_cast<node_number>((what.client + what.failures) % cluster_.size());
  // Each load has connections of its own, since the members queue fairly by connection.
  const auto connection = (static_cast<std::uint64_t>(load_.at.count()) << 20) + what.client + 1;
  ++seen_.in_flight;
  rpc_.call(load_.node == 0 ? next : std::min(load_.node, cluster_.size()), connection, method_,
            request_, [this, what](errc result) { finish(what, result); });
}

void load_clients::finish(write what, errc result) {
  using namespace std::chrono_literals;
  --seen_.in_flight;
  if (result == errc::none) {
    ++seen_.acknowledged;
  } else {
    ++(is_unknown(result) ? seen_.unknown : seen_.refused);
    cluster_.log().line(cluster_.now(), [&] {
      return fmt::format("write of client {} failed: {}", what.client, to_string(result));
    });
    const auto backoff = what.client % 2 == 0 ? 0ms : 50ms * (1 << std::min(what.failures, 5U));
    ++what.failures;
    if (cluster_.now() + backoff < what.begun + 5s)
      return cluster_.stage().after(backoff, [this, what] { send(what); });
  }
  if (load_.kind == fault_kind::closed_load)
    begin_write(what.client);
}

} // namespace troupe::sim
