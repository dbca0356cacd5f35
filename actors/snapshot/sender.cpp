#include "actors/snapshot/sender.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/peer.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/storage_error.hpp"

#include <filesystem>
#include <optional>
#include <span>
#include <utility>

namespace troupe::snapshot {

namespace {

using sender_pointer = sender_actor::stateful_pointer<sender_state>;

template <class Message>
void send_to(sender_pointer self, member_id to, Message what) {
  const auto& peers = self->state.peers.peers;
  if (auto found = peers.find(to); found != peers.end() && found->second)
    self->send(found->second, std::move(what));
}

void remove_checkpoint(const sender_host& host) {
  try {
    host.files->remove(host.directory);
  } catch (const storage::storage_error& failure) {
    log::warn("failed to remove database snapshot files",
              {{"path", host.directory}, {"error", failure.what()}});
  }
}

void suspect(const sender_host& host, const storage::storage_error& sign) {
  if (host.suspect && sign.code() != errc::disk_full)
    host.suspect({errc::data_damaged, sign.what()});
}

void carry_out(sender_pointer self, const sender_output& out);

void tell_prepared(sender_pointer self, std::optional<checkpoint> made) {
  auto& state = self->state;
  state.preparing.reset();
  // Its links would keep what compaction frees.
  if (!made)
    remove_checkpoint(*state.host);
  sender_output next;
  state.host->core.on_prepared(std::move(made), next);
  carry_out(self, next);
}

/// Reads on in the checkpoint that is being made: within the share of the disk that sending has,
/// and no longer than somebody waits for it.
void go_on_preparing(sender_pointer self) {
  auto& state = self->state;
  const auto& core = state.host->core;
  if (!core.awaited())
    return tell_prepared(self, std::nullopt);
  try {
    if (state.preparing->files.advance(core.bytes_per_tick()))
      tell_prepared(self, checkpoint{state.preparing->at, state.preparing->files.files()});
  } catch (const storage::storage_error& failure) {
    log::warn("failed to create database snapshot",
              {{"path", self->state.host->directory}, {"error", failure.what()}});
    suspect(*state.host, failure);
    tell_prepared(self, std::nullopt);
  }
}

void prepare(sender_pointer self) {
  auto& host = *self->state.host;
  try {
    host.files->remove(host.directory);
    // A checkpoint needs a new directory, and this one has another program's files.
    if (std::error_code missing; std::filesystem::exists(host.directory, missing))
      host.files->remove(host.directory += std::string{"/"} + storage::outgoing_name);
    const auto at = host.store.checkpoint(host.directory);
    const auto recorded =
      host.stored_files ? host.stored_files() : std::vector<storage::stored_file>{};
    self->state.preparing.emplace(
      sender_state::preparation{at, storage::state_listing{*host.files, host.directory, recorded}});
  } catch (const storage::storage_error& failure) {
    log::warn("failed to create database snapshot",
              {{"path", self->state.host->directory}, {"error", failure.what()}});
    suspect(host, failure);
    return tell_prepared(self, std::nullopt);
  }
  go_on_preparing(self);
}

/// An unreadable piece is sent as zeros. The receiver then rejects the file by its checksum, but
/// can use the rest of it to repair a state of its own.
void send_piece(sender_pointer self, const sender_output::piece& piece, const checkpoint& source) {
  auto& host = *self->state.host;
  std::string bytes;
  try {
    bytes =
      host.files->read(host.directory, source.files[piece.file].name, piece.offset, piece.bytes);
  } catch (const storage::storage_error& failure) {
    log::warn("failed to read database snapshot",
              {{"remote-peer-id", hex(piece.to)}, {"error", failure.what()}});
    suspect(host, failure);
    bytes.resize(piece.bytes);
  }
  const auto checksum = storage::crc32c(std::as_bytes(std::span{bytes}));
  send_to(self, piece.to,
          snapshot_chunk{host.core.self(), piece.transfer, piece.file, piece.offset, checksum,
                         blob{std::move(bytes)}});
}

void note_begun(sender_pointer self, const snapshot_offer& offer, member_id to) {
  auto& state = self->state;
  if (!state.begun.try_emplace(to, state.host->time->now()).second)
    return;
  std::uint64_t bytes = 0;
  for (const auto& file : offer.files)
    bytes += file.bytes;
  state.host->counters->of(to)->snapshot_sends.set(1);
  log::info(
    "sending database snapshot",
    {{"snapshot-index", offer.at.index.value}, {"remote-peer-id", hex(to)}, {"bytes", bytes}});
}

void note_ended(sender_pointer self, member_id to, bool installed) {
  auto& state = self->state;
  const auto begun = state.begun.extract(to);
  const auto figures = state.host->counters->find(to);
  if (!figures)
    return; // the member was removed meanwhile
  (installed ? figures->snapshot_send_success : figures->snapshot_send_failures).add();
  std::chrono::nanoseconds took{};
  if (begun) {
    took = state.host->time->now() - begun.mapped();
    figures->snapshot_sends.set(0);
    if (installed)
      figures->snapshot_send_duration.observe(took);
  }
  if (installed)
    log::info("sent database snapshot", {{"remote-peer-id", hex(to)}, {"took", took}});
  else
    log::warn("failed to send database snapshot; will retry with backoff",
              {{"remote-peer-id", hex(to)}, {"took", took}});
}

bool writes_are_slow(sender_state& state) {
  constexpr std::chrono::milliseconds max_latency{100};
  const auto& meter = state.host->meter;
  const auto now = state.host->time->now();
  if (meter->apply.applied_index.value() >= state.probe_index) {
    state.probe_index = meter->raft.last_index.value();
    state.probe_since = now;
  }
  return now - state.probe_since > max_latency;
}

void keep_time(sender_pointer self) {
  auto& state = self->state;
  if (!state.host->core.busy() || std::exchange(state.ticking, true))
    return;
  self->delayed_send(self, state.host->tick, tick{});
}

void carry_out(sender_pointer self, const sender_output& out) {
  auto& host = *self->state.host;
  if (const auto* source = host.core.offered())
    for (const auto& piece : out.to_read)
      send_piece(self, piece, *source);
  for (const auto& [to, offer] : out.offers) {
    note_begun(self, offer, to);
    send_to(self, to, offer);
  }
  for (const auto& result : out.results) {
    note_ended(self, result.to, result.installed);
    self->send(host.member, result);
  }
  if (out.discard)
    remove_checkpoint(host);
  if (out.prepare)
    prepare(self);
  keep_time(self);
}

} // namespace

sender_actor::behavior_type sender_behavior(sender_pointer self,
                                            const std::shared_ptr<sender_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  host->files->remove(host->directory);
  // As RocksDB calls one that it has not finished: its links keep what compaction frees.
  host->files->remove(host->directory + ".tmp");
  return {
    [=](const snapshot_wanted& wanted) {
      sender_output out;
      self->state.host->core.on(wanted, out);
      carry_out(self, out);
    },
    [=](const snapshot_request& request) {
      sender_output out;
      self->state.host->core.on(request, out);
      carry_out(self, out);
    },
    [=](const snapshot_end& end) {
      if (end.result != errc::none)
        log::warn("remote peer rejected database snapshot",
                  {{"remote-peer-id", hex(end.from)}, {"error", to_string(end.result)}});
      if (end.result == errc::data_damaged)
        suspect(*self->state.host,
                {end.result, "member " + hex(end.from) + " found the snapshot damaged"});
      sender_output out;
      self->state.host->core.on(end, out);
      carry_out(self, out);
    },
    [=](const leadership_ended&) {
      auto& state = self->state;
      for (const auto& [to, since] : std::map{state.begun})
        note_ended(self, to, false);
      sender_output out;
      state.host->core.stop(out);
      carry_out(self, out);
    },
    [=](const raft::peer_table& peers) { self->state.peers = peers; },
    [=](const tick&) {
      self->state.ticking = false;
      sender_output out;
      self->state.host->core.on_tick(out, writes_are_slow(self->state));
      carry_out(self, out);
      if (self->state.preparing)
        go_on_preparing(self);
    },
  };
}

} // namespace troupe::snapshot
