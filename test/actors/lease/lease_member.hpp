#pragma once

#include "actors/apply/lease_scanner.hpp"
#include "actors/lease/lease_calls.hpp"
#include "actors/lease/load_leases.hpp"
#include "actors/read/read_core.hpp"
#include "storage/auth/auth_commands.hpp"
#include "storage/engine/memory_engine.hpp"
#include "test/support/inline_applier.hpp"
#include "test/support/text_message.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::lease {

/// The lease cores of one member on a real store, with a Raft that confirms and commits at once.
struct lease_member {
  static constexpr std::chrono::milliseconds tick_period{100};

  lease_member() {
    applier.machine.share_auth_state(auth_state);
    reader.check_callers(auth_state);
    restart();
  }

  /// Forgets all that is not in the store, and leads a new term.
  void restart() {
    calls.reset();
    core.emplace(load_leases(store, {}));
    calls.emplace(*core, lease_identity{{9}, {1}, {1}}, call_limits{});
    calls->check_callers(auth_state);
    elect();
  }

  /// Starts a term. This member is 1, and 0 means that there is no leader.
  void elect(std::uint64_t leader = 1) {
    last.term = last.term + 1;
    const raft_status status{.role = leader == 1 ? raft_role::leader : raft_role::follower,
                             .term = last.term,
                             .leader = {leader}};
    core->on(status, now, decided);
    calls->on(status, now);
    if (leader != 0)
      append({.kind = entry_kind::term_start});
    run();
  }

  /// Commits a request, given in protobuf's text format.
  template <class Request>
  void commit(command_kind kind, const std::string& text,
              const caller& sender = {.proven_by = caller::proof::trusted}) {
    const auto body = test::parse<Request>(text).SerializeAsString();
    append({.payload = auth::encode_with_caller(sender, kind, body)});
    run();
  }

  void grant(int id, int ttl) {
    commit<etcdserverpb::LeaseGrantRequest>(
      command_kind::lease_grant, "ID: " + std::to_string(id) + " TTL: " + std::to_string(ttl));
  }

  void append(const proposal& what) {
    last.index = last.index + 1;
    unapplied.push_back({last, what.kind, {{1}, {1}, what.counter}, what.payload});
    const auto news = scanner.scan({&unapplied.back(), 1}, applier);
    for (const auto& change : news.changes)
      checkpoints += change.kind == pending_change::type::checkpoint ? 1 : 0;
    core->on(news, now, decided);
  }

  void apply_next() {
    apply::apply_output done;
    applier.apply({&unapplied.front(), 1}, done);
    unapplied.erase(unapplied.begin());
    core->on(done.leases, now, decided);
    calls->on_applied(done.leases.upto.index);
  }

  /// Runs until nothing is left to do.
  void run() {
    for (;;) {
      const auto step = std::exchange(decided, {});
      uncommitted.insert(uncommitted.end(), step.to_propose.begin(), step.to_propose.end());
      calls->on_decided(step, now);
      calls->finish(1, now, out);
      core->propose_due(now, decided);
      if (const auto round = std::exchange(out.to_confirm, {}))
        calls->on(read_index_reply{round->round, errc::none, last.index}, now);
      else if (const auto check = std::exchange(out.to_check, {}))
        calls->on(reader.on(*check), now, out);
      else if (commits && !uncommitted.empty())
        for (const auto& each : std::exchange(uncommitted, {}))
          append(each);
      else if (applies && !unapplied.empty())
        apply_next();
      else if (decided.to_propose.empty() && decided.settled.empty())
        return;
    }
  }

  void pass(std::chrono::nanoseconds span) {
    for (const auto end = now + span; now < end; run()) {
      now += tick_period;
      calls->on_tick(now, out);
    }
  }

  /// Sends a renewal on the only stream, and returns `responses()`.
  std::string renew(int id, const caller_ptr& sender = {}) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id);
    for (const auto kind : {call_event::what::open, call_event::what::message})
      calls->on(call_batch{{{.kind = kind,
                             .method = rpc_method::lease_keep_alive,
                             .body = blob{request.SerializeAsString()},
                             .sender = sender}}},
                1, now, out);
    return responses();
  }

  /// Runs, and returns the new responses as "lease=TTL" or an error, separated by spaces.
  std::string responses() {
    run();
    std::string text;
    for (const auto& answer : std::exchange(out.answers, {})) {
      etcdserverpb::LeaseKeepAliveResponse response;
      text += text.empty() ? "" : " ";
      if (!answer.ends && response.ParseFromString(std::string{answer.message.view()}))
        text += std::to_string(response.id()) + "=" + std::to_string(response.ttl());
      else
        text += to_string(answer.error);
    }
    return text;
  }

  /// False stalls the manager's proposals, or the store.
  bool commits = true;
  bool applies = true;
  /// The committed checkpoints and resets, counted per lease.
  int checkpoints = 0;

  time_point now{std::chrono::hours{1}};
  entry_id last;
  std::vector<proposal> uncommitted;
  std::vector<entry> unapplied;
  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  std::shared_ptr<auth::shared_auth_state> auth_state = std::make_shared<auth::shared_auth_state>();
  test::inline_applier applier{store, {{9}, {1}, {1}}};
  read::read_core reader{store, engine, {}};
  apply::lease_scanner scanner;
  std::optional<lease_core> core;
  std::optional<lease_calls> calls;
  lease_output decided;
  call_output out;
};

} // namespace troupe::lease
