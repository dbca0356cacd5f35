#include "actors/lease/lease_manager.hpp"

#include "actors/auth/audit_log.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "messages/stamp.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <chrono>
#include <fmt/format.h>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::lease {

namespace {

/// Expired leases are summed over this period and logged in one line.
constexpr std::chrono::seconds expiry_log_period{1};
/// From this many in one period the line has level info instead of debug.
constexpr std::size_t bulk_expiry = 100;

/// Names the first lease as etcd and etcdctl print it, in 16 hex digits.
void log_not_revoked(const std::vector<lease_id>& leases, std::string_view error) {
  if (leases.empty())
    return;
  const auto id = fmt::format("{:016x}", static_cast<std::uint64_t>(leases.front().value));
  log::warn("failed to revoke lease",
            {{"lease-id", id}, {"leases", leases.size()}, {"error", error}});
}

void log_failed_calls(const std::vector<rpc_answer>& answers) {
  const auto count = [&](errc error) {
    return std::ranges::count(answers, error, &rpc_answer::error);
  };
  if (const auto n = count(errc::timeout))
    log::warn("lease requests timed out waiting for the leader", {{"requests", n}});
  if (const auto n = count(errc::no_leader))
    log::warn("lease requests failed: no leader", {{"requests", n}});
  if (const auto n = count(errc::too_many_requests))
    log::warn("rejected lease requests: too many requests are waiting", {{"requests", n}});
}

} // namespace

lease_manager_host::lease_manager_host(lease_core core, lease_identity identity, call_limits limits,
                                       manager_peers peers, const mvcc::store& store,
                                       std::shared_ptr<const clock> time)
    : core(std::move(core)), calls(this->core, identity, limits), peers(std::move(peers)),
      store(store), time(std::move(time)) {}

std::int64_t lease_manager_host::revision() const {
  return store.snapshot()->revision();
}

void lease_manager_host::on(const call_batch& batch) {
  auto now = time->now();
  call_output out;
  calls.on(batch, revision(), now, out);
  finish({}, std::move(out), now);
}

void lease_manager_host::on(const committed_changes& news) {
  const auto now = time->now();
  lease_output decided;
  core.on(news, now, decided);
  finish(std::move(decided), {}, now);
}

void lease_manager_host::on(const lease_changes& news) {
  auto now = time->now();
  lease_output decided;
  applied = news.upto.index;
  core.on(news, now, decided);
  calls.on_applied(applied);
  finish(std::move(decided), {}, now);
}

void lease_manager_host::on(const member_health& health) {
  call_output out;
  calls.on(health, out);
  finish({}, std::move(out), time->now());
}

void lease_manager_host::on(const raft_status& status) {
  auto now = time->now();
  lease_output decided;
  raft = status;
  core.on(status, now, decided);
  calls.on(status, now);
  finish(std::move(decided), {}, now);
}

void lease_manager_host::on(const forward_lease& letter) {
  auto now = time->now();
  calls.on(letter, now);
  finish({}, {}, now);
}

void lease_manager_host::on(const forward_lease_reply& letter) {
  calls.on(letter);
  finish({}, {}, time->now());
}

void lease_manager_host::on(const read_index_reply& reply) {
  const auto now = time->now();
  calls.on(reply, now);
  finish({}, {}, now);
}

void lease_manager_host::on(const renewal_check_reply& reply) {
  const auto now = time->now();
  call_output out;
  calls.on(reply, now, out);
  finish({}, std::move(out), now);
}

void lease_manager_host::on_tick() {
  auto now = time->now();
  call_output out;
  calls.on_tick(now, out);
  finish({}, std::move(out), now);
  log_expired(now);
}

void lease_manager_host::log_step(const lease_output& decided, time_point now) {
  if (decided.promoted)
    log::info("took over lease expiry as leader; leases are extended",
              {{"leases", core.size()}, {"term", raft.term.value}});
  else if (led_ && !core.leads())
    log::info("stopped lease expiry: no longer leader",
              {{"leases", core.size()}, {"term", raft.term.value}});
  led_ = core.leads();
  log_not_revoked(decided.not_revoked, "the revocation had no effect; check for a CORRUPT alarm");
  if (expired_ == 0)
    expired_since_ = now;
  expired_ += decided.expired;
}

void lease_manager_host::log_expired(time_point now) {
  if (expired_ == 0 || now - expired_since_ < expiry_log_period)
    return;
  const auto count = std::exchange(expired_, 0);
  log::write(count >= bulk_expiry ? log::level::info : log::level::debug, "revoked expired leases",
             {{"expired", count},
              {"remaining", core.size()},
              {"period", std::chrono::nanoseconds{now - expired_since_}}});
}

void lease_manager_host::on_expiries_due() {
  timer_runs = false;
  finish({}, {}, time->now());
}

void lease_manager_host::finish(lease_output&& decided, call_output&& out, time_point now) {
  log_step(decided, now);
  std::vector<proposal> proposals;
  for (;;) {
    if (decided.promoted || !decided.settled.empty())
      calls.on_decided(decided, now);
    calls.finish(revision(), now, out);
    std::move(decided.to_propose.begin(), decided.to_propose.end(), std::back_inserter(proposals));
    // Who has heard may have asked for more.
    decided = {};
    core.propose_due(now, decided);
    due = decided.due;
    if (decided.to_propose.empty() && decided.settled.empty())
      break;
  }
  for (auto& each : proposals)
    if (decode_command(each.payload)->kind == command_kind::lease_expiry && stamps_expiries)
      each.payload = encode_with_stamp(
        encode_stamp(time->unix_nanoseconds() / 1'000'000, stamp::cause::expiry), each.payload);
  if (!proposals.empty())
    caf::anon_send(peers.member, propose{std::move(proposals)});
  if (out.to_confirm)
    caf::anon_send(peers.member, *out.to_confirm);
  for (auto& letter : out.letters)
    caf::anon_send(peers.member, std::move(letter));
  if (out.wanted > std::max(applied, awaited)) {
    awaited = out.wanted;
    caf::anon_send(peers.applier, await_index{awaited});
  }
  if (!out.to_read.empty())
    caf::anon_send(peers.reader, read_batch{std::move(out.to_read), raft, applied});
  if (out.to_check)
    to_check = std::move(out.to_check);
  for (const auto& [sender, reason] : out.denials)
    auth::audit_denial(shape_of(rpc_method::lease_keep_alive).name, sender, reason);
  log_failed_calls(out.answers);
  edges.send(std::move(out.answers));
}

namespace {

using manager_pointer = lease_manager_actor::stateful_pointer<lease_manager_state>;

/// Takes one step, and comes back when the core has said so.
template <class Step>
void take(manager_pointer self, const Step& step) {
  auto& host = *self->state.host;
  step(host);
  // A new leader restarts every lease in one step, which is too long to run inline.
  constexpr std::size_t max_inline_restarts = 10'000;
  const bool is_short = host.core.leads() || host.core.size() <= max_inline_restarts;
  inlining::set_class(self,
                      is_short ? inlining::actor_class::client : inlining::actor_class::scheduled);
  if (auto request = std::exchange(host.to_check, std::nullopt))
    self->send(host.peers.checker, std::move(*request));
  if (host.due && !std::exchange(host.timer_runs, true)) {
    auto left = *host.due - host.time->now();
    self->delayed_send(self, std::max(left, std::chrono::nanoseconds{0}), expiries_due{});
  }
}

} // namespace

lease_manager_actor::behavior_type
lease_manager_behavior(manager_pointer self, const std::shared_ptr<lease_manager_host>& host) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::client);
  self->state.host = host;
  lease_manager_actor::behavior_type handlers{
    [=](const call_batch& batch) { take(self, [&](auto& host) { host.on(batch); }); },
    [=](const committed_changes& news) { take(self, [&](auto& host) { host.on(news); }); },
    [=](const lease_changes& news) { take(self, [&](auto& host) { host.on(news); }); },
    [=](const propose_refused& refused) {
      log_not_revoked(self->state.host->core.on(refused), to_string(refused.reason));
    },
    [=](const raft_status& status) { take(self, [&](auto& host) { host.on(status); }); },
    [=](const forward_lease& letter) { take(self, [&](auto& host) { host.on(letter); }); },
    [=](const forward_lease_reply& letter) { take(self, [&](auto& host) { host.on(letter); }); },
    [=](const read_index_reply& reply) { take(self, [&](auto& host) { host.on(reply); }); },
    [=](const renewal_check_reply& reply) { take(self, [&](auto& host) { host.on(reply); }); },
    [=](const member_health& health) { take(self, [&](auto& host) { host.on(health); }); },
    [=](const tick&) { take(self, [](auto& host) { host.on_tick(); }); },
    [=](const service::edge_joined& edge) { self->state.host->edges.add(edge); },
    [=](expiries_due) { take(self, [](auto& host) { host.on_expiries_due(); }); },
  };
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::lease
