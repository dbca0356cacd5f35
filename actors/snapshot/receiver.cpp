#include "actors/snapshot/receiver.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/peer.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <utility>

namespace troupe::snapshot {

namespace {

using receiver_pointer = receiver_actor::stateful_pointer<receiver_state>;

template <class Message>
void send_to(receiver_pointer self, member_id to, Message what) {
  const auto& peers = self->state.peers.peers;
  if (auto found = peers.find(to); found != peers.end() && found->second)
    self->send(found->second, std::move(what));
}

/// @param result `errc::none` if the snapshot is complete on disk.
void note_ended(receiver_pointer self, errc result) {
  auto& state = self->state;
  const auto from = std::exchange(state.from, {});
  if (from == member_id{})
    return;
  const auto figures = state.host->counters->of(from);
  figures->snapshot_receives.set(0);
  if (result != errc::none) {
    figures->snapshot_receive_failures.add();
    state.picker.on_failure(result);
    return log::warn("failed to receive database snapshot",
                     {{"remote-peer-id", hex(from)}, {"error", to_string(result)}});
  }
  const auto took = state.host->time->now() - state.begun;
  figures->snapshot_receive_success.add();
  figures->snapshot_receive_duration.observe(took);
  log::info("received and saved database snapshot",
            {{"remote-peer-id", hex(from)}, {"took", took}});
}

std::uint64_t bytes_of(const snapshot_offer& offer) {
  std::uint64_t bytes = 0;
  for (const auto& file : offer.files)
    bytes += file.bytes;
  return bytes;
}

void note_begun(receiver_pointer self, const snapshot_offer& offer) {
  note_ended(self, errc::canceled);
  auto& state = self->state;
  state.from = offer.from;
  state.offer = offer;
  state.is_repair = state.needed_behind.has_value();
  state.logged_at = state.begun = state.host->time->now();
  state.host->counters->of(offer.from)->snapshot_receives.set(1);
  log::info("receiving database snapshot", {{"incoming-snapshot-index", offer.at.index.value},
                                            {"remote-peer-id", hex(offer.from)},
                                            {"bytes", bytes_of(offer)},
                                            {"kept-bytes", state.host->core.received_bytes()}});
}

void log_progress(receiver_state& state) {
  const auto now = state.host->time->now();
  if (!state.host->core.busy() || now - state.logged_at < std::chrono::seconds{10})
    return;
  state.logged_at = now;
  log::info("database snapshot in progress", {{"received-bytes", state.host->core.received_bytes()},
                                              {"bytes", bytes_of(state.offer)}});
}

/// Returns the last entry of the state to install. @throws storage_error if there is no intact one.
entry_id verify_or_merge(receiver_pointer self, bool has_damage) {
  const auto& state = self->state;
  const auto& host = *state.host;
  try {
    if (!has_damage && host.verify)
      host.verify(state.offer);
    if (!has_damage)
      return state.offer.at;
  } catch (const storage::storage_error& failure) {
    if (failure.code() != errc::data_damaged)
      throw;
    log::error("the received snapshot is damaged", {{"error", failure.what()}});
  }
  send_to(self, state.from,
          snapshot_end{host.core.self(), state.offer.transfer, errc::data_damaged});
  if (!host.merge || !state.needed_behind)
    throw storage::storage_error{errc::data_damaged,
                                 "member " + hex(state.from) + " has sent a damaged snapshot"};
  return host.merge();
}

/// Writes, and looks at what was written, until nothing of that is left to do.
void write(receiver_pointer self, receiver_output& out) {
  auto& host = *self->state.host;
  if (out.begin)
    host.incoming.begin(out.begin->what.files, out.begin->kept);
  if (out.begin && self->state.is_repair && host.check_room)
    host.check_room(bytes_of(out.begin->what));
  for (const auto& piece : out.to_write)
    host.incoming.write(piece.file, piece.offset, piece.content.view());
  // What a check leads to adds to the same step.
  for (std::size_t i = 0; i < out.to_check.size(); ++i) {
    const auto file = out.to_check[i];
    host.core.on_checked(file, host.incoming.check(file), out);
  }
  if (out.complete) {
    host.incoming.seal();
    host.install(verify_or_merge(self, out.has_damage));
    self->state.received = true;
  }
}

/// Frees the room as well: what was received may be what filled the disk.
void give_up(receiver_pointer self, const storage::storage_error& failure, receiver_output& out) {
  auto& host = *self->state.host;
  log::error("failed to save incoming database snapshot", {{"error", failure.what()}});
  out = {};
  host.core.on_failure(failure.code(), out);
  note_ended(self, failure.code());
  try {
    host.incoming.begin({}, {});
  } catch (const storage::storage_error& again) {
    log::warn("failed to remove incomplete database snapshot", {{"error", again.what()}});
  }
}

void update_clock(receiver_host& host) {
  host.core.at(static_cast<std::uint64_t>(host.time->now().time_since_epoch() / host.tick));
}

void keep_time(receiver_pointer self) {
  auto& state = self->state;
  if (!state.host->core.busy() || std::exchange(state.ticking, true))
    return;
  self->delayed_send(self, state.host->tick, tick{});
}

void carry_out(receiver_pointer self, receiver_output out) {
  if (out.begin)
    note_begun(self, out.begin->what);
  const auto offered_by = self->state.from;
  try {
    write(self, out);
  } catch (const storage::storage_error& failure) {
    give_up(self, failure, out);
  }
  if (self->state.received) {
    // The sender hears of it when this member has started anew: until then it must not be sent
    // entries, which its log does not lead to.
    return note_ended(self, errc::none);
  }
  for (const auto& request : out.requests)
    send_to(self, offered_by, request);
  if (out.end) {
    send_to(self, out.end->first, out.end->second);
    if (!self->state.host->core.busy())
      note_ended(self,
                 out.end->second.result == errc::none ? errc::canceled : out.end->second.result);
  }
  keep_time(self);
}

} // namespace

receiver_actor::behavior_type receiver_behavior(receiver_pointer self,
                                                const std::shared_ptr<receiver_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  return {
    [=](const snapshot_offered& offered) {
      if (self->state.received)
        return;
      receiver_output out;
      update_clock(*self->state.host);
      const auto applied =
        std::min(offered.applied, self->state.needed_behind.value_or(offered.applied));
      self->state.host->core.on(offered.what, applied, out);
      carry_out(self, std::move(out));
    },
    [=](const snapshot_chunk& chunk) {
      if (self->state.received)
        return;
      receiver_output out;
      update_clock(*self->state.host);
      self->state.host->core.on(chunk, out);
      carry_out(self, std::move(out));
    },
    [=](const state_needed& needed) {
      auto& state = self->state;
      auto& core = state.host->core;
      state.needed_behind = needed.behind;
      core.accept_damage(needed.behind && state.host->merge);
      if (!needed.behind && state.is_repair && core.busy()) {
        receiver_output out;
        give_up(self, {errc::canceled, "the member's own files are readable again"}, out);
        carry_out(self, std::move(out));
      }
      if (needed.behind && !state.received && !core.busy())
        if (const auto source = state.picker.next(needed.sources))
          send_to(self, *source, state_wanted_v1{core.self(), *needed.behind});
    },
    [=](const raft::peer_table& peers) { self->state.peers = peers; },
    [=](const tick&) {
      self->state.ticking = false;
      if (self->state.received)
        return;
      receiver_output out;
      log_progress(self->state);
      self->state.host->core.on_tick(out);
      carry_out(self, std::move(out));
    },
  };
}

} // namespace troupe::snapshot
