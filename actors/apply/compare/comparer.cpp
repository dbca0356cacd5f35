#include "actors/apply/compare/comparer.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/command.hpp"
#include "messages/peer.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <utility>

namespace troupe::compare {

namespace {

using comparer_pointer = comparer_actor::stateful_pointer<comparer_state>;

proposal alarm_of(member_id whose) {
  etcdserverpb::AlarmRequest request;
  request.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.set_alarm(etcdserverpb::CORRUPT);
  request.set_memberid(whose.value);
  return {0, entry_kind::command, encode_command(command_kind::alarm, request.SerializeAsString())};
}

void raise_alarm(comparer_pointer self, member_id whose) {
  if (whose == member_id{})
    log::error("found data inconsistency with peers: no majority agrees on the state hash; raising "
               "the CORRUPT alarm");
  else
    log::error(
      "this member's state is corrupt and no peer can replace it; raising the CORRUPT alarm");
  self->send(self->state.host->member, propose{{alarm_of(whose)}});
}

void carry_out(comparer_pointer self, comparison_output out) {
  auto& state = self->state;
  auto& host = *state.host;
  for (const auto& wanted : out.to_ask)
    self->send(host.applier, wanted);
  for (const auto& mark : out.to_tell)
    for (const auto& [id, peer] : state.peers.peers)
      if (peer)
        self->send(peer, state_mark_v1{host.self, mark});
  for (auto member : out.others_differ) {
    host.meter->maintenance.peers_differing.add();
    log::error("found data inconsistency: a peer's state hash differs from the majority's",
               {{"remote-peer-id", hex(member)}});
  }
  if (out.alarm)
    raise_alarm(self, *out.alarm);
  if (out.trusted)
    host.trust();
  if (out.quarantine)
    host.quarantine(*out.quarantine, host.applied, host.members, out.may_reopen);
  if (out.reopen)
    host.reopen();
  if (out.give_up)
    host.give_up(*out.give_up);
}

template <class... Input>
void step(comparer_pointer self, const Input&... input) {
  auto& host = *self->state.host;
  comparison_output out;
  host.core.on(input..., out);
  carry_out(self, std::move(out));
}

void note_members(comparer_pointer self, const members_applied& news) {
  auto& host = *self->state.host;
  if (host.wants_state || news.now.members.empty())
    return;
  host.members = news;
  host.core.on(news.now);
  try {
    host.note(news);
  } catch (const storage::storage_error& failure) {
    // Nothing was promised by it.
    log::warn("failed to save the member list in the data directory", {{"error", failure.what()}});
  }
}

/// A member with damaged files keeps serving what it can read until a verified state has arrived.
void scrub(comparer_pointer self) {
  auto& state = self->state;
  const auto& host = *state.host;
  const auto found = host.scrub();
  if (found.checks_keys)
    self->send(host.reader, read::check_store{});
  if (!found.store_is_damaged) {
    if (std::exchange(state.repair_behind, std::nullopt))
      host.need_state(std::nullopt, {});
    return;
  }
  auto sources = host.core.sources();
  // Only once, because the others may be damaged too.
  if (state.leader == host.self && !sources.empty() && !std::exchange(state.has_handed_over, true))
    host.hand_over();
  if (!state.repair_behind && !sources.empty())
    state.repair_behind = log_index{std::max<std::uint64_t>(host.applied.index.value, 1) - 1};
  host.need_state(state.repair_behind, std::move(sources));
}

} // namespace

comparer_actor::behavior_type comparer_behavior(comparer_pointer self,
                                                const std::shared_ptr<comparer_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  return {
    [=](const state_mark_v1& theirs) { step(self, theirs); },
    [=](const raft::peer_table& peers) { self->state.peers = peers; },
    [=](const state_mark& own) { step(self, own); },
    [=](const raft_status& status) {
      self->state.leader = status.leader;
      self->state.host->core.on(status);
    },
    [=](const applied& done) {
      self->state.host->applied = done.upto;
      self->state.host->core.on(done);
    },
    [=](const members_applied& news) { note_members(self, news); },
    [=](const state_damaged& found) { step(self, found); },
    [=](const tick&) {
      const auto& host = *self->state.host;
      if (host.wants_state)
        host.need_state(host.wants_state, host.core.sources());
      else if (host.scrub)
        scrub(self);
      comparison_output out;
      self->state.host->core.on_tick(out);
      carry_out(self, std::move(out));
    },
  };
}

} // namespace troupe::compare
