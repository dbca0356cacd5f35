#include "actors/apply/store_keeper.hpp"

#include "actors/failure/failure.hpp"
#include "actors/log/log.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <utility>

namespace troupe::apply {

namespace {

/// Counting reads all there is, values too, after each start. After each slice other messages get
/// their turn, and it rests for as long as that took, so half of a processor does it.
constexpr std::size_t keys_per_slice = 256;
/// A slice can seem to take an hour: to a process that was stopped.
constexpr std::chrono::nanoseconds longest_rest = std::chrono::seconds{1};

using keeper_pointer = store_keeper_actor::stateful_pointer<store_keeper_state>;

void count_on(keeper_pointer self) {
  auto& host = *self->state.host;
  const auto begin = host.time->now();
  host.counting = host.store.refine_counts(keys_per_slice);
  if (!host.counting)
    return;
  if (const auto rest = std::min(host.time->now() - begin, longest_rest); rest.count() > 0)
    self->delayed_send(self, rest, refine_counts{});
  else
    self->send(self, refine_counts{});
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
  store.flush();
  flushed = store.flushed();
  last_flush = time->now();
}

bool store_keeper_host::compact(const std::function<void()>& work) {
  try {
    work();
    return true;
  } catch (const storage::storage_error& failure) {
    if (failure.code() != errc::disk_full)
      throw;
    log::warn("no room to remove what is replaced", {{"error", failure.what()}});
    return false;
  }
}

void store_keeper_host::remove(const floor_raised& raised) {
  bool all = raised.make_room || !raised.when_removed.empty();
  if (all || store.history_to_remove())
    compact([&] { store.remove_history(all); });
  edges.send(std::vector<rpc_answer>{raised.when_removed});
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

void store_keeper_host::defragment_now() {
  log::info("starting defragment");
  auto start = time->now();
  meter->maintenance.defragmenting.set(1);
  const bool done = compact([&] {
    // Either writes all of it anew; the one below the floor too.
    if (store.history_to_remove())
      store.remove_history(true);
    else
      engine.compact(true);
  });
  meter->maintenance.defragmenting.set(0);
  meter->maintenance.defragment_duration.observe(time->now() - start);
  if (done)
    log::info("finished defragment", {{"took", time->now() - start}});
  std::vector<rpc_answer> answers;
  for (const auto& call : std::exchange(waiting, {}))
    answers.push_back(done ? reply_with(call, {}) : refuse_with(call, errc::disk_full));
  edges.send(std::move(answers));
}

store_keeper_actor::behavior_type
store_keeper_behavior(store_keeper_actor::stateful_pointer<store_keeper_state> self,
                      const std::shared_ptr<store_keeper_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  begin_counting(self);
  // History that a crash left behind.
  self->send(self, floor_raised{});
  return {
    [=](const floor_raised& raised) { self->state.host->remove(raised); },
    [=](flush_wanted) { self->state.host->flush(); },
    [=](const refine_counts&) { count_on(self); },
    [=](const defragment& wanted) {
      auto& host = *self->state.host;
      if (host.waiting.empty() && !wanted.calls.empty())
        self->send(self, run_defragment{});
      host.wait(wanted);
    },
    [=](run_defragment) { self->state.host->defragment_now(); },
    [=](const tick&) {
      auto& state = *self->state.host;
      state.flush_if_due();
      // What a backup held on to, and let go of since.
      if (state.store.history_to_remove())
        state.compact([&] { state.store.remove_history(false); });
      begin_counting(self);
    },
    [=](const service::edge_joined& edge) { self->state.host->edges.add(edge); },
  };
}

} // namespace troupe::apply
