#include "actors/lab/store/simulated_cluster.hpp"

#include "actors/client/api/backend.hpp"
#include "actors/lab/store/actor_loop.hpp"
#include "actors/lab/store/member_channel.hpp"
#include "actors/runtime/log/thread_mute.hpp"
#include "actors/sim/cluster/cluster.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <cmath>
#include <map>
#include <troupe/client_actor.hpp>
#include <utility>

namespace troupe::lab::detail {

namespace {

using event_kind = sim::trace_event::type;

/// Heartbeats are most of the cost of a run. The election timeout allows a TTL of 1 s.
constexpr std::uint32_t heartbeat_interval_ms = 100;
constexpr std::uint32_t election_timeout_ms = 500;

std::vector<std::string> machine_names(const definition& experiment) {
  std::vector<std::string> names(experiment.size());
  for (node_id id = 1; id <= experiment.size(); ++id)
    names[experiment.machine_of(id) - 1] = experiment.at(id).name;
  return names;
}

class simulated_cluster final : public simulated_store, private sim::cluster_users {
public:
  simulated_cluster(const definition& experiment, sim::stage& stage, sim::network& network,
                    sim::trace& trace, std::uint64_t seed)
      : stage_{stage}, network_{network}, log_{trace, machine_names(experiment)},
        raft_trace_{trace.is_looked_at() ? sim::trace{nullptr} : sim::trace{}},
        cluster_{{.nodes = static_cast<unsigned>(experiment.members.size()),
                  .seed = seed,
                  .heartbeat_interval_ms = heartbeat_interval_ms,
                  .election_timeout_ms = election_timeout_ms},
                 raft_trace_,
                 stage,
                 network},
        conditions_(experiment.members.size()) {
    cluster_.serve({this});
  }

  void run_until(sim::sim_time end, const std::function<bool()>& stop) override {
    cluster_.run_until(end, [&] {
      if (!raft_trace_.last_events().empty())
        copy_raft_events();
      return stop();
    });
  }

  std::string failure() const override {
    return cluster_.failure();
  }

  void set_condition(sim::node_number member, const node_condition& next) override {
    const auto previous = std::exchange(conditions_.at(member - 1), next);
    auto& node = cluster_.node(member);
    if (next.clock_rate != previous.clock_rate)
      node.clock.set_rate(
        std::llround(std::clamp(next.clock_rate, 0.1, 5.0) * sim::node_clock::true_rate));
    if (next.down)
      return cluster_.power_off(member);
    // A member whose write was torn stays down until that fault ends.
    if (!node.is_up() && !previous.down && next.tear_after)
      return;
    if (!node.is_up() || next.tear_after != previous.tear_after) {
      cluster_.restore(member);
      if (next.tear_after && node.is_up())
        cluster_.tear_after(member, *next.tear_after);
    }
    if (node.is_up() && next.paused != stage_.is_paused(member))
      set_paused(member, next.paused);
  }

  caf::strong_actor_ptr connect(sim::node_number machine,
                                std::chrono::milliseconds timeout) override {
    auto& factory = factories_[machine];
    if (!factory)
      factory = std::make_shared<const connection_factory>(
        [this, machine](sim::node_number member) { return add_connection(machine, member); });
    clients::backend parts{.loop = make_actor_loop(stage_.system())};
    for (sim::node_number member = 1; member <= cluster_.size(); ++member)
      parts.channels.push_back(make_member_channel(parts.loop, member, factory));
    return caf::actor_cast<caf::strong_actor_ptr>(
      spawn_client(stage_.system(), clients::make_client(std::move(parts), {.timeout = timeout})));
  }

  void disconnect(sim::node_number machine) override {
    factories_.erase(machine);
    close_all(tcp_connection::client, machine);
  }

private:
  std::shared_ptr<client_connection> add_connection(sim::node_number machine,
                                                    sim::node_number member) {
    std::erase_if(connections_, [](const auto& entry) {
      return !entry.second->is_open(tcp_connection::client)
             && !entry.second->is_open(tcp_connection::member);
    });
    const auto id = ++last_connection_;
    return connections_[id] = std::make_shared<client_connection>(
             tcp_environment{stage_, network_, log_}, cluster_, id, machine, member);
  }

  void close_all(tcp_connection::side at, sim::node_number machine) {
    for (const auto& [id, connection] : connections_)
      if (connection->machine(at) == machine)
        connection->close(at, "the machine has crashed");
  }

  void set_paused(sim::node_number member, bool paused) {
    if (paused) {
      record(event_kind::paused, member, "paused");
      stage_.pause(member);
      return;
    }
    record(event_kind::resumed, member, "resumed");
    stage_.resume(member);
    for (const auto& [id, connection] : connections_)
      connection->receive(tcp_connection::member);
  }

  void record(event_kind kind, sim::node_number member, std::string text) {
    log_.add({.kind = kind,
              .sent = stage_.now(),
              .at = stage_.now(),
              .from = member,
              .text = std::move(text)});
  }

  /// Raft's messages get no lines, which would bury those of the user's protocol.
  void copy_raft_events() {
    for (auto event : raft_trace_.last_events()) {
      if (event.kind == event_kind::delivered || event.kind == event_kind::lost) {
        event.background = true;
        log_.add_without_line(std::move(event));
      } else if (event.kind == event_kind::state || event.kind == event_kind::note) {
        copy_member_event(std::move(event));
      }
    }
    raft_trace_ = sim::trace{nullptr};
  }

  /// Of the changes of role, only a new leader is in the foreground.
  void copy_member_event(sim::trace_event event) {
    // The cluster calls its members n1, n2 and so on, as the user may call nodes.
    if (const auto at = event.text.find("leader=n");
        at != std::string::npos && event.text.find("leader=none") != at)
      event.text.replace(at, std::string_view{"leader=n"}.size(), "leader=troupe");
    if (event.background)
      return log_.add_without_line(std::move(event));
    event.background = event.from != cluster_.leader();
    log_.add(std::move(event));
  }

  void answered(sim::node_number, const rpc_answers& answers) override {
    std::map<std::uint64_t, std::vector<rpc_answer>> by_connection;
    for (const auto& answer : answers.answers)
      by_connection[answer.call.connection].push_back(answer);
    for (auto& [id, part] : by_connection)
      if (const auto found = connections_.find(id); found != connections_.end())
        found->second->answer(std::move(part));
  }

  void started(sim::node_number member) override {
    if (cluster_.node(member).life() > 1)
      record(event_kind::restarted, member, "restarted");
  }

  void ended(sim::node_number member) override {
    const auto& condition = conditions_.at(member - 1);
    record(event_kind::crashed, member,
           condition.tear_after && !condition.down ? "crashed during a disk write" : "crashed");
    close_all(tcp_connection::member, member);
  }

  void applied(sim::node_number) override {}

  log::thread_mute mute_;
  sim::stage& stage_;
  sim::network& network_;
  cluster_log log_;
  /// The events of `cluster_` that are not yet in `log_`.
  sim::trace raft_trace_;
  sim::cluster cluster_;
  std::vector<node_condition> conditions_;
  /// By machine, until it crashes.
  std::map<sim::node_number, std::shared_ptr<const connection_factory>> factories_;
  std::map<std::uint64_t, std::shared_ptr<client_connection>> connections_;
  std::uint64_t last_connection_ = 0;
};

} // namespace

std::unique_ptr<simulated_store> make_simulated_cluster(const definition& experiment,
                                                        sim::stage& stage, sim::network& network,
                                                        sim::trace& trace, std::uint64_t seed) {
  return std::make_unique<simulated_cluster>(experiment, stage, network, trace, seed);
}

} // namespace troupe::lab::detail
