#include "apps/troupe-bench/scenarios/watched_resource.hpp"

#include "apps/troupe-bench/transport/single_call.hpp"
#include "storage/mvcc/key_range.hpp"

#include <cmath>
#include <limits>

namespace troupe::bench {

namespace {

constexpr auto newest_revision = std::numeric_limits<std::int64_t>::max();

} // namespace

watched_resource::watched_resource(event_loop& loop, const settings& chosen,
                                   const resource_shape& shape)
    : name_{shape.name}, created_{shape.objects},
      over_{connect_all(loop, chosen, api_servers, large_window)},
      objects_{chosen.prefix + name_ + '/', shape.objects, shape.text, shape.cycle},
      watchers_{over_,
                {.watchers = api_servers, .streams = api_servers, .prev_kv = true},
                [this](std::uint32_t) { return objects_.prefix(); },
                mvcc::prefix_end(objects_.prefix())},
      load_{objects_,
            over_,
            {.first = created_,
             .total = static_cast<std::uint64_t>(
               std::ceil(shape.calls_per_second * chosen.duration_seconds)),
             .duration = seconds_of(shape.ends_on_time ? chosen.duration_seconds : 0),
             .rate = shape.calls_per_second,
             .streams = std::min(created_, shape.calls_in_flight)}} {
  prepare(loop, {objects_, over_, {.total = created_, .streams = shape.calls_in_flight}},
          "the creation of the " + name_);
  // After a linearizable read a member has applied every creation, and will not report one.
  for (auto* each : over_)
    count_keys(loop, *each, objects_.prefix());
  caches_.fill(objects_.digest_at(newest_revision));
  watchers_.listen([this](std::uint32_t watcher, const watch_event& event, instant) {
    ledger_.event(watcher, event.mod_revision);
    caches_[watcher].replace(event.prev_mod_revision, event.deleted ? 0 : event.mod_revision);
    revisions_[watcher] = event.mod_revision;
  });
  watchers_.create();
  loop.finish([this] { return watchers_.created() == api_servers; }, "the watchers");
}

instant watched_resource::step(instant now) {
  if (now >= next_sample_ && objects_.writes() > created_) {
    unwatched_.emplace_back(objects_.last_revision(), now);
    next_sample_ = now + std::chrono::milliseconds{100};
  }
  for (; !unwatched_.empty() && unwatched_.front().first <= watched_revision();
       unwatched_.pop_front())
    watch_delays_.record(now - unwatched_.front().second);
  return load_.step(now);
}

void watched_resource::finish(event_loop& loop, nanoseconds event_timeout, outcome& to) {
  loop.finish([this] { return load_.finished(); }, "responses");
  const auto writes = objects_.writes() - created_;
  ledger_.expect(writes);
  loop.run_until([this] { return ledger_.outstanding() == 0 || watchers_.failed() > 0; },
                 clock::now() + event_timeout);
  if (watchers_.failed() > 0)
    throw run_failed("a watcher failed: " + watchers_.errors().begin()->first);
  add_load(to, name_, load_.take(clock::now()));
  const auto section = "watches of " + name_;
  to.figures.add(section, "writes", unit::count, static_cast<double>(writes));
  to.figures.add("watch delay of " + name_, watch_delays_);
  add_faults(to, section, "missing events", ledger_.missing());
  add_faults(to, section, "repeated events", ledger_.repeated());
  add_faults(to, section, "unexpected events", ledger_.unexpected());
  add_faults(to, section, "wrong final states",
             api_servers - std::ranges::count(caches_, objects_.digest_at(newest_revision)));
}

} // namespace troupe::bench
