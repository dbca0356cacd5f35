#include "actors/storage/store_keeper.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/thread_name.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <utility>

namespace troupe::apply {

namespace {

/// After each slice of counting, the keeper pauses for as long as it took.
constexpr std::size_t keys_per_slice = 256;
/// A slice can seem to take an hour: to a process that was stopped.
constexpr std::chrono::nanoseconds longest_rest = std::chrono::seconds{1};

/// Work that has met a damaged file is tried again after this.
constexpr std::chrono::seconds pause_after_damage{60};

/// How many bytes a compaction may rewrite per byte that it reclaims. A client that asks for a
/// physical compaction expects the database to shrink, so it gets the higher limit.
constexpr std::uint64_t usual_rewrite_ratio = 4;
constexpr std::uint64_t physical_rewrite_ratio = 32;

bool has_no_space_alarm(const storage::engine& engine) {
  return std::ranges::any_of(stored_alarms(engine.latest()), [](const auto& alarm) {
    return alarm.alarm() == etcdserverpb::NOSPACE;
  });
}

void report_compaction(const store_keeper_host& host, const mvcc::history_removal& done,
                       std::chrono::nanoseconds took) {
  auto& counters = host.meter->maintenance;
  counters.compaction_duration.observe(took);
  counters.compacted_versions.add(done.released.count);
  counters.compaction_rewrites.add(done.rewritten ? 1 : 0);
  counters.last_compaction.set(host.time->unix_seconds());
  const auto sizes = host.engine.sizes();
  log::info("finished scheduled compaction", {{"compact-revision", done.floor},
                                              {"took", took},
                                              {"number-of-keys-compacted", done.released.count},
                                              {"rewrote-database", done.rewritten},
                                              {"reclaimable-bytes", done.reclaimable_bytes},
                                              {"current-db-size", sizes.total()},
                                              {"current-db-size-in-use", sizes.in_use()}});
}

using keeper_pointer = store_keeper_actor::stateful_pointer<store_keeper_state>;

/// Sends `next` after as much time as has passed since `begin`.
template <class Message>
void continue_after_pause(keeper_pointer self, time_point begin, Message next) {
  if (const auto rest = std::min(self->state.host->time->now() - begin, longest_rest);
      rest.count() > 0)
    self->delayed_send(self, rest, next);
  else
    self->send(self, next);
}

void count_on(keeper_pointer self) try {
  auto& host = *self->state.host;
  const auto begin = host.time->now();
  host.counting = host.store.refine_counts(keys_per_slice);
  if (host.counting)
    continue_after_pause(self, begin, refine_counts{});
} catch (const storage::read_error&) {
  self->delayed_send(self, pause_after_damage, refine_counts{});
}

/// Logs each tenth of the progress.
void migrate_slice(keeper_pointer self) try {
  auto& host = *self->state.host;
  const auto begin = host.time->now();
  const auto done = host.engine.migrate();
  host.meter->maintenance.migration_postponed.set(0);
  const auto percent = done ? static_cast<int>(*done * 100) : 100;
  if (percent / 10 != std::exchange(host.migrated_percent, percent) / 10)
    log::info(done ? "migrating the store to format 5" : "migrated the store to format 5",
              {{"percent", percent}, {"current-db-size", host.engine.sizes().total()}});
  host.migrating = done.has_value();
  if (host.migrating)
    continue_after_pause(self, begin, continue_migration{});
} catch (const storage::storage_error& failure) {
  if (failure.code() != errc::disk_full && failure.code() != errc::data_damaged)
    throw;
  self->state.host->meter->maintenance.migration_postponed.set(1);
  log::warn(
    "postponed the migration of the store to format 5 for a minute; the member keeps serving",
    {{"error", failure.what()}});
  self->delayed_send(self, pause_after_damage, continue_migration{});
}

void scan_slice(keeper_pointer self) {
  constexpr std::size_t versions_per_slice = 4096;
  auto& host = *self->state.host;
  const auto begin = host.time->now();
  if (auto result = host.measuring.scan->step(versions_per_slice))
    self->send(std::exchange(host.measuring, {}).reply_to, std::move(*result));
  else
    continue_after_pause(self, begin, scan_quotas{});
}

/// Entries that are not committed after this many attempts keep their file until they are flushed.
constexpr int max_erasure_attempts = 200;

void erase_old_log(keeper_pointer self, const continue_erasure& work) {
  self
    ->request(self->state.host->erasers->log, caf::infinite, storage::erase_log{work.attempt == 0})
    .then(
      [self, work](const storage::log_erasure& erasure) {
        auto& host = *self->state.host;
        if (!erasure.is_busy || work.attempt == max_erasure_attempts)
          return host.answer(work.calls, errc::none);
        if (host.store.flushed().index < erasure.upto)
          host.flush();
        self->send(host.erasers->applier, store_flushed{});
        self->delayed_send(self, std::chrono::milliseconds{10},
                           continue_erasure{work.calls, work.attempt + 1});
      },
      [self, work](const caf::error&) { self->state.host->answer(work.calls, errc::not_serving); });
}

void begin_counting(keeper_pointer self) {
  if (!std::exchange(self->state.host->counting, true))
    self->send(self, refine_counts{});
}

} // namespace

store_keeper_host::store_keeper_host(mvcc::store& store, storage::engine& engine,
                                     std::shared_ptr<const clock> time, flush_policy policy)
    : store(store), engine(engine), time(std::move(time)), policy(policy),
      last_flush(this->time->now()), flushed(store.flushed()) {}

void store_keeper_host::flush_if_due() {
  if (const auto upto = store.flushed(); upto != std::exchange(flushed, upto))
    last_flush = time->now();
  if (time->now() - last_flush >= policy.interval && engine.sizes().unflushed > 0)
    flush();
}

void store_keeper_host::flush() {
  const auto start = meter.now();
  store.flush();
  meter->maintenance.flush_duration.observe(meter.since(start));
  flushed = store.flushed();
  last_flush = time->now();
}

errc store_keeper_host::compact(const std::function<void()>& work) {
  try {
    work();
    return errc::none;
  } catch (const storage::storage_error& failure) {
    if (failure.code() == errc::data_damaged) {
      log::error("failed to compact the database", {{"error", failure.what()}});
      no_removal_until = time->now() + pause_after_damage;
      return errc::corrupt;
    }
    if (failure.code() != errc::disk_full)
      throw;
    log::warn("failed to compact the database: no space left on device; free some disk space",
              {{"error", failure.what()}});
    return errc::disk_full;
  }
}

void store_keeper_host::remove(const floor_raised& raised) {
  const auto ratio = raised.when_removed.empty() ? usual_rewrite_ratio : physical_rewrite_ratio;
  const auto error = compact([&] {
    // The alarm also covers a rewrite that a restart interrupted or a backup held up.
    const bool all = raised.make_room || has_no_space_alarm(engine);
    const auto start = meter.now();
    if (const auto done = store.remove_history(all, ratio); done.floor > 0)
      report_compaction(*this, done, meter.since(start));
  });
  auto answers = raised.when_removed;
  if (error != errc::none)
    for (auto& each : answers)
      each = refuse_with(each.call, error);
  edges.send(std::move(answers));
}

void store_keeper_host::wait(const defragment& wanted) {
  std::vector<rpc_answer> refused;
  for (const auto& call : wanted.calls)
    if (waiting.size() < max_waiting)
      waiting.push_back(call);
    else
      refused.push_back(refuse_with(call, errc::too_many_requests));
  edges.send(std::move(refused));
}

errc store_keeper_host::defragment_now() {
  const auto size_before = engine.sizes().total();
  log::info("starting defragment", {{"current-db-size", size_before}});
  auto start = time->now();
  meter->maintenance.defragmenting.set(1);
  const auto error =
    compact([&] { meter->maintenance.compacted_versions.add(store.defragment().released.count); });
  meter->maintenance.defragmenting.set(0);
  meter->maintenance.defragment_duration.observe(time->now() - start);
  if (error == errc::none)
    log::info("finished defragment", {{"took", time->now() - start},
                                      {"previous-db-size", size_before},
                                      {"current-db-size", engine.sizes().total()}});
  return error;
}

void store_keeper_host::answer(const std::vector<call_id>& calls, errc error) {
  std::vector<rpc_answer> answers;
  for (const auto& call : calls)
    answers.push_back(error == errc::none ? reply_with(call, {}) : refuse_with(call, error));
  edges.send(std::move(answers));
}

store_keeper_actor::behavior_type
store_keeper_behavior(store_keeper_actor::stateful_pointer<store_keeper_state> self,
                      const std::shared_ptr<store_keeper_host>& host) {
  self->set_exception_handler(failure_of);
  name_own_thread(self, "troupe-keeper");
  self->state.host = host;
  begin_counting(self);
  // History that a crash left behind.
  self->send(self, floor_raised{});
  return {
    [=](const floor_raised& raised) { self->state.host->remove(raised); },
    [=](flush_wanted) { self->state.host->flush(); },
    [=](const refine_counts&) { count_on(self); },
    [=](measure_quotas& request) {
      self->state.host->measuring = std::move(request);
      scan_slice(self);
    },
    [=](scan_quotas) { scan_slice(self); },
    [=](continue_migration) { migrate_slice(self); },
    [=](const defragment& wanted) {
      auto& host = *self->state.host;
      if (host.waiting.empty() && !wanted.calls.empty())
        self->send(self, run_defragment{});
      host.wait(wanted);
    },
    [=](run_defragment) {
      auto& host = *self->state.host;
      const auto calls = std::exchange(host.waiting, {});
      if (const auto error = host.defragment_now(); error != errc::none || !host.erasers)
        host.answer(calls, error);
      else
        erase_old_log(self, {calls});
    },
    [=](const continue_erasure& work) { erase_old_log(self, work); },
    [=](const tick&) {
      auto& state = *self->state.host;
      state.flush_if_due();
      // What a backup held on to, and let go of since.
      if (state.store.history_to_remove() && state.time->now() >= state.no_removal_until)
        state.remove({});
      if (!std::exchange(state.migrating, true))
        migrate_slice(self);
      begin_counting(self);
    },
    [=](const service::edge_joined& edge) { self->state.host->edges.add(edge); },
  };
}

} // namespace troupe::apply
