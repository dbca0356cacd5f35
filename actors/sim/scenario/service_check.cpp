#include "actors/sim/scenario/service_check.hpp"

#include "actors/sim/scenario/kv_wire.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <fmt/format.h>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::sim {

void service_check::run() {
  check_gets();
  check_watches();
  check_leader();
  has_begun_ = true;
  cluster_.stage().after(std::chrono::milliseconds{250}, [this] { run(); });
}

void service_check::check_gets() {
  static constexpr std::chrono::seconds bound{4};
  const auto round = std::make_shared<get_round>();
  for (node_number node = 1; node <= cluster_.size(); ++node)
    get(node, round, true);
  cluster_.stage().after(bound, [this, round] {
    round->is_over = true;
    if (!is_majority(round->served))
      cluster_.report(fmt::format("only {} of {} members answer a linearizable get within {} s",
                                  round->served, cluster_.size(), bound.count()));
  });
}

void service_check::get(node_number node, const std::shared_ptr<get_round>& round, bool is_first) {
  auto wire = to_wire({.success = {{.key = "probe"}}});
  rpc_.call(node, 1, wire.method, blob{std::move(wire.body)}, [=, this](errc result) {
    if (result == errc::none) {
      ++round->served;
      return;
    }
    cluster_.log().line(
      cluster_.now(), [&] { return fmt::format("n{} fails a get: {}", node, to_string(result)); });
    ++(is_unknown(result) ? seen_.timed_out_gets : seen_.refused_gets);
    if (is_first && result == errc::not_serving && !is_majority(cluster_.size() - ++round->refused))
      cluster_.report(fmt::format("only {} of {} members accept a linearizable get",
                                  cluster_.size() - round->refused, cluster_.size()));
    if (!round->is_over)
      cluster_.stage().after(std::chrono::milliseconds{500},
                             [=, this] { get(node, round, false); });
  });
}

void service_check::check_watches() {
  if (has_begun_ && !is_majority(watching_.size()))
    cluster_.report(
      fmt::format("only {} of {} members keep a watch open", watching_.size(), cluster_.size()));
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("probe");
  for (node_number node = 1; node <= cluster_.size(); ++node)
    if (watching_.insert(node).second)
      rpc_.call(node, 1, rpc_method::watch_watch, blob{request.SerializeAsString()},
                [this, node](errc result) {
                  watching_.erase(node);
                  ++seen_.ended_watches;
                  cluster_.log().line(cluster_.now(), [&] {
                    return fmt::format("n{} ends a watch: {}", node, to_string(result));
                  });
                });
}

void service_check::check_leader() {
  constexpr std::chrono::seconds recently{5};
  std::vector<sim_time> per_put;
  for (node_number node = 1; node <= cluster_.size(); ++node)
    per_put.push_back(cluster_.node(node).cpu.per_put);
  std::ranges::sort(per_put);
  for (node_number node = 1; node <= cluster_.size(); ++node)
    if (2 * cluster_.node(node).cpu.per_put >= 5 * per_put[per_put.size() / 2])
      slow_until_[node] = cluster_.now() + recently;

  const auto elections = cluster_.oracle().seen().elections;
  if (std::exchange(elections_, elections) == elections)
    return;
  const auto old = std::exchange(leader_, cluster_.leader());
  if (old == 0)
    return;
  ++seen_.leader_changes;
  if (cluster_.now() > slow_until_[old])
    cluster_.report(
      fmt::format("n{} loses its leadership, although it is not much slower than a quorum", old));
}

} // namespace troupe::sim
