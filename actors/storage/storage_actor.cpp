#include "actors/storage/storage_actor.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "actors/scheduler/has_mail.hpp"
#include "actors/scheduler/thread_owner.hpp"
#include "messages/feature_level.hpp"
#include "messages/peer.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::storage {

namespace {

using storage_pointer = inlining::thread_owner<storage_actor::stateful_base<storage_state>>*;

/// Warns at etcd's threshold.
void warn_if_slow(std::chrono::nanoseconds took) {
  constexpr std::chrono::nanoseconds expected = std::chrono::seconds{1};
  if (took > expected)
    log::warn("slow fdatasync", {{"took", took}, {"expected-duration", expected}});
}

void start_timer(storage_pointer self) {
  auto& state = self->state;
  state.timer_runs = true;
  state.written_since_timer = false;
  self->delayed_send(self, state.config.idle_after, close_if_idle{});
}

/// Gives the keeper something to do, if there is something and it has nothing.
void hand_out_chore(storage_pointer self) {
  const auto& config = self->state.config;
  if (!config.keeper)
    return;
  if (auto chore = config.log->next_chore())
    self->send(config.keeper,
               run_chore{std::make_shared<log_chore>(std::move(*chore)), storage_actor{self}});
}

void write(storage_pointer self) {
  auto& state = self->state;
  auto& log = *state.config.log;
  std::vector<log_group> groups;
  groups.reserve(state.collected.size());
  for (const auto& batch : state.collected)
    groups.push_back({batch.state, batch.entries});
  const auto& meter = state.config.meter;
  auto start = meter.now();
  log.append(groups);
  const auto took = meter.since(start);
  meter->storage.wrote(state.collected, took);
  self->send(state.config.member, persisted{state.collected.back().batch, log.last()});
  warn_if_slow(took);
  state.collected.clear();
  // Filling the segment takes an fsync of its own, which a slow disk does not win back.
  if (took < std::chrono::milliseconds{500} && log.needs_preparing()) {
    self->before_blocking();
    log.prepare_ahead();
  }
  hand_out_chore(self);
  state.written_since_timer = true;
  if (!state.timer_runs)
    start_timer(self);
}

void collect(storage_pointer self, persist& batch) {
  auto& state = self->state;
  state.collected.push_back(std::move(batch));
  if (state.collected.size() > 1)
    return;
  // The simulator needs the message: it delays that for the duration of the fsync.
  if (state.config.detached && !inlining::has_mail(*self))
    write(self);
  else
    self->send(self, write_collected{});
}

void close_or_wait(storage_pointer self) {
  auto& state = self->state;
  state.timer_runs = false;
  if (state.written_since_timer)
    return start_timer(self);
  const auto start = state.config.meter.now();
  state.config.log->close_batch();
  warn_if_slow(state.config.meter.since(start));
}

void release(storage_pointer self, const release_log& needless) {
  self->state.needless = needless;
  if (!std::exchange(self->state.releasing, true))
    self->send(self, release_next{});
}

void release_one(storage_pointer self) {
  auto& state = self->state;
  const auto& [upto, kept_behind] = state.needless;
  state.releasing = state.config.log->release_oldest(upto, std::min(kept_behind, state.held.after),
                                                     state.config.kept);
  if (state.releasing) {
    log::info("compacted Raft logs",
              {{"compact-index", state.config.log->before_first().index.value}});
    self->send(self, release_next{});
  }
  hand_out_chore(self);
}

log_erasure erase(storage_pointer self, const erase_log& wanted) {
  const auto& state = self->state;
  auto& log = *state.config.log;
  if (wanted.is_first)
    log.begin_erasure();
  release_one(self);
  return {log.erasure_end(), state.releasing || log.has_files_to_remove()
                               || state.needless.upto.index < log.erasure_end()};
}

// One batch cuts the log and writes its rest again, so a crash leaves either version whole.
void make_void(raft_log& log, log_index index) {
  auto entries = log.read(index, log.last().index + 1, UINT64_MAX);
  entries.front().kind = entry_kind::term_start;
  entries.front().payload = {};
  log.append(std::nullopt, entries);
}

void keep_files(const storage_config& config) {
  config.log->keep_files(config.meter->apply.feature_level.value() >= segment_name_feature_level);
  if (const auto count = config.log->take_restored(); count > 0)
    log::error("restored Raft log segments that another program had removed; keep cleanup jobs out "
               "of the data directory",
               {{"segments", std::uint64_t{count}}});
}

log_read read(const raft_log& log, const read_log& wanted) {
  if (wanted.after < log.before_first().index)
    return {wanted.to, log.before_first(), {}};
  const entry_id before{log.term_of(wanted.after).value(), wanted.after};
  try {
    return {wanted.to, before, log.read(wanted.after + 1, wanted.upto + 1, wanted.max_bytes)};
  } catch (const storage_error& failure) {
    // No restart of this member needs them, and the state goes to the other one instead.
    log::error("failed to read old Raft log entries; sending a snapshot instead; check the disk",
               {{"remote-peer-id", hex(wanted.to)}, {"error", failure.what()}});
    return {wanted.to, {log.term_of(wanted.upto).value(), wanted.upto}, {}};
  }
}

/// Without its log, the memtables are the only copy of the newest acknowledged writes.
void save_state_if_log_is_gone(const storage_config& config, const std::exception_ptr& cause) try {
  try {
    std::rethrow_exception(cause);
  } catch (const missing_file&) {
    if (config.save_state)
      config.save_state();
  }
} catch (const std::exception&) { // NOLINT(bugprone-empty-catch): the caller reports the cause
}

storage_actor::behavior_type storage(storage_pointer self, const storage_config& config) {
  self->set_exception_handler([self](std::exception_ptr& cause) {
    save_state_if_log_is_gone(self->state.config, cause);
    return failure_of(cause);
  });
  name_own_thread(self, "troupe-log");
  self->link_to(config.member);
  self->state.config = config;
  if (config.keeper)
    config.log->leave_chores();
  return {
    // By mutable reference: the entries move, the message is ours alone.
    [=](persist& batch) { collect(self, batch); },
    [=](const release_log& needless) { release(self, needless); },
    [=](const hold_log& held) { self->state.held = held; },
    [=](const read_log& wanted) {
      const auto& config = self->state.config;
      self->send(config.member, read(*config.log, wanted));
    },
    [=](write_collected) { write(self); },
    [=](close_if_idle) { close_or_wait(self); },
    [=](release_next) { release_one(self); },
    [=](const erase_log& wanted) { return erase(self, wanted); },
    [=](const void_entry& wanted) {
      make_void(*self->state.config.log, wanted.index);
      wanted.done();
    },
    [=](const tick&) { keep_files(self->state.config); },
    [=](const chore_done& done) {
      self->state.config.log->take_back(std::move(*done.what));
      hand_out_chore(self);
    },
  };
}

/// A class: for a function without arguments CAF 0.17.6 dereferences a null pointer.
class log_keeper final : public log_keeper_actor::base {
public:
  explicit log_keeper(caf::actor_config& config) : log_keeper_actor::base(config) {
    set_exception_handler(failure_of);
  }

  behavior_type make_behavior() override {
    return {
      [this](const run_chore& wanted) {
        wanted.what->run();
        send(wanted.from, chore_done{wanted.what});
      },
    };
  }
};

} // namespace

log_keeper_actor spawn_log_keeper(caf::actor_system& system, bool detached) {
  return detached ? system.spawn<log_keeper, caf::detached>() : system.spawn<log_keeper>();
}

storage_actor spawn_storage(caf::actor_system& system, storage_config config) {
  if (config.detached)
    return system.spawn<caf::detached>(storage, std::move(config));
  return system.spawn(storage, std::move(config));
}

} // namespace troupe::storage
