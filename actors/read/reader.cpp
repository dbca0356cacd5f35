#include "actors/read/reader.hpp"

#include "actors/read/snapshot_converter.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/resources/thread_name.hpp"

#include <algorithm>
#include <sys/resource.h>
#include <utility>

namespace troupe::read {

namespace {

/// A slice of a hash is this much longer than one of reads, and each gets half of the thread.
constexpr std::size_t turns_per_hash_slice =
  hash_queue::slice_records * mvcc::scan_meter::work_per_key / slice_limits{}.slice_work;

/// Runs a slice unless one is scheduled, and passes on the reads that the core has left.
void continue_reads(reader_actor::stateful_pointer<reader_state> self) {
  auto& host = *self->state.host;
  if (!host.slicing && host.core.has_queued_reads()) {
    host.edges.send(host.core.run_slice());
    host.slicing = host.core.has_queued_reads();
    if (host.slicing)
      self->send(self, read_slice{});
  }
  auto calls = host.core.take_long();
  const auto parts = std::min(calls.size(), host.delegates.size());
  for (std::size_t first = 0; first < parts; ++first) {
    auto part = host.newest;
    for (auto i = first; i < calls.size(); i += parts)
      part.calls.push_back(std::move(calls[i]));
    self->send(host.delegates[host.next_delegate++ % host.delegates.size()], std::move(part));
  }
}

} // namespace

std::int64_t disk_reads_of_thread() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_inblock;
}

reader_actor::behavior_type reader_behavior(reader_actor::stateful_pointer<reader_state> self,
                                            const std::shared_ptr<reader_host>& host) {
  self->set_exception_handler(failure_of);
  name_own_thread(self, "troupe-reader");
  self->state.host = host;
  const auto report_damage = [self] {
    auto& host = *self->state.host;
    if (host.core.found_damage() && host.damage.judge)
      self->send(host.damage.judge, state_damaged{"a scan of all keys found corrupt data on disk"});
  };
  return {
    [=](const read_batch& batch) {
      auto& host = *self->state.host;
      host.core.on(batch, *host.time,
                   [&](std::vector<rpc_answer>&& answers) { host.edges.send(std::move(answers)); });
      report_damage();
      host.newest = {{}, batch.raft, batch.applied};
      continue_reads(self);
      if (host.core.hashing() && !std::exchange(host.hashing, true))
        self->send(self, hash_slice{});
    },
    [=](const read_stream_event& event) {
      auto& host = *self->state.host;
      host.edges.send(host.core.on(event, host.time->now()));
      report_damage();
      if (event.cancelled)
        for (const auto& delegate : host.delegates)
          self->send(delegate, event);
      continue_reads(self);
    },
    [=](read_slice) {
      self->state.host->slicing = false;
      continue_reads(self);
    },
    [=](const slice_limits& limits) { self->state.host->core.run_in_slices(limits); },
    [=](const lease::renewal_check_request& request) { return self->state.host->core.on(request); },
    [=](const tick&) {
      auto& host = *self->state.host;
      host.edges.send(host.core.on_tick(host.time->now()));
    },
    [=](hash_slice) {
      auto& host = *self->state.host;
      if (host.core.hashing() && (!host.slicing || ++host.hash_turns % turns_per_hash_slice == 0))
        host.edges.send(host.core.hash_on(host.time->now()));
      report_damage();
      host.hashing = host.core.hashing();
      if (host.hashing)
        self->send(self, hash_slice{});
    },
    [=](const service::edge_joined& edge) { self->state.host->edges.add(edge); },
    [=](const tell_damage& introduction) { self->state.host->damage = introduction; },
    [=](const leave_long_reads& introduction) {
      self->state.host->delegates = {introduction.to};
      self->state.host->core.leave_long_reads(introduction.longest);
    },
    [=](const leave_cold_reads& introduction) {
      self->state.host->delegates = introduction.to;
      self->state.host->core.leave_cold_reads(introduction.disk_reads);
    },
    [=](const use_etcd_snapshots& wanted) {
      const auto converter =
        self->spawn<caf::detached + caf::linked>(snapshot_converter_behavior, wanted.data_dir);
      self->state.host->core.convert_backups([=](call_id call, convert_snapshot request) {
        self->request(converter, caf::infinite, std::move(request))
          .then(
            [=](const converted_snapshot& result) {
              auto& host = *self->state.host;
              host.edges.send(host.core.on_converted(call, result, host.time->now()));
              report_damage();
            },
            [=](const caf::error& failure) { self->quit(failure); });
      });
    },
    [=](check_store) {
      auto& host = *self->state.host;
      host.core.check();
      if (host.core.hashing() && !std::exchange(host.hashing, true))
        self->send(self, hash_slice{});
    },
  };
}

} // namespace troupe::read
