#include "apps/troupe-bench/load/event_source.hpp"
#include "apps/troupe-bench/load/progress_job.hpp"
#include "apps/troupe-bench/scenarios/object_lister.hpp"
#include "apps/troupe-bench/scenarios/watched_resource.hpp"

#include <algorithm>
#include <cmath>
#include <deque>
#include <utility>

namespace troupe::bench {

namespace {

constexpr std::uint64_t calls_in_flight = 512; // per resource
constexpr std::uint64_t keys_per_page = 10'000;
constexpr double round_seconds = 300;
/// Each API server counts the events five times in a round.
constexpr std::uint32_t steps_per_round = 5 * api_servers;

std::vector<resource_shape> shapes_of(const settings& chosen) {
  using enum object_source::verb;
  const auto nodes = static_cast<double>(chosen.nodes);
  const bool compresses = !chosen.random_values;
  const auto pods = 9 * chosen.nodes;
  std::vector<resource_shape> shapes{
    {"pods",
     pods,
     {pod_profile, pods, chosen.value_size, compresses},
     chosen.churn * nodes * 7 / 200,
     {create, update_recent, update_recent, update_recent, update_recent, update_recent, remove}},
    {"nodes", chosen.nodes, {node_profile, chosen.nodes, 8000, compresses}, nodes / 300, {update}},
    {"leases", chosen.nodes, {lease_profile, chosen.nodes, 485, compresses}, nodes / 10, {update}}};
  for (auto& each : shapes) {
    each.calls_per_second *= chosen.speed;
    each.calls_in_flight = calls_in_flight;
    each.ends_on_time = true;
  }
  return shapes;
}

} // namespace

outcome run_kubernetes_scale(const settings& chosen) {
  event_loop loop{chosen};
  const auto servers = connect_all(loop, chosen, api_servers, large_window);
  require_empty_prefix(loop, *servers.front(), chosen.prefix);
  if (!chosen.compact_other_keys)
    require_empty_store(loop, *servers.front());
  progress_job bar;
  loop.add(bar);
  std::deque<watched_resource> resources;
  std::deque<object_lister> listers;
  bar.show("resources created", 4, [&] { return resources.size(); });
  for (const auto& shape : shapes_of(chosen))
    listers.emplace_back(loop, resources.emplace_back(loop, chosen, shape).objects(), keys_per_page,
                         " of " + shape.name);
  const auto event_count = 90 * chosen.nodes;
  // With less churn, events live longer, so that their number stays the same.
  event_source events{chosen.prefix + "events/",
                      event_count,
                      {event_profile, event_count, 700, !chosen.random_values},
                      static_cast<std::uint64_t>(3600 / chosen.churn / chosen.speed)};
  const auto writers = connect_all(loop, chosen, api_servers, large_window);
  prepare(loop, {events, writers, {.total = 1}}, "a lease grant");
  prepare(loop, {events, writers, {.first = 1, .total = events.preload_calls() - 1, .streams = 8}},
          "the creation of the events");
  call_load event_load{
    events,
    writers,
    {.first = events.preload_calls(),
     .duration = seconds_of(chosen.duration_seconds),
     .rate = chosen.speed * chosen.churn * static_cast<double>(chosen.nodes) / 40,
     .streams = calls_in_flight}};

  handshake(chosen, "begin");
  const usage_watch usage{chosen.server_pid};
  const auto begin = clock::now();
  const auto end = begin + seconds_of(chosen.duration_seconds);
  bar.show("seconds", static_cast<std::uint64_t>(std::ceil(chosen.duration_seconds)),
           [begin] { return static_cast<std::uint64_t>(in_seconds(clock::now() - begin)); });
  loop.add(event_load);
  for (auto& each : resources)
    loop.add(each);

  // Steps never overlap, and a compaction stays behind the watchers, so it fails no list or watch
  // however slow the server is.
  histogram count_times;
  auto fewest_events = INT64_MAX;
  std::int64_t to_compact = 0;
  std::int64_t compacted = 0;
  int compactions = 0;
  auto due = begin;
  for (std::uint32_t step = 0; std::max(due, clock::now()) < end; ++step) {
    auto& server = *servers[step % api_servers];
    const auto counted_at = clock::now();
    fewest_events = std::min(fewest_events, count_keys(loop, server, events.prefix()).keys);
    count_times.record(clock::now() - counted_at);
    if (step % steps_per_round == 1) {
      if (to_compact > std::exchange(compacted, to_compact)) {
        compact(loop, server, to_compact);
        ++compactions;
      }
      to_compact = std::ranges::min_element(resources, {}, &watched_resource::watched_revision)
                     ->watched_revision();
    }
    for (std::size_t i = 0; step % (steps_per_round / api_servers) == 2 && i < listers.size(); ++i)
      listers[i].list_in_pages(server, resources[i].watched_revision());
    due += seconds_of(round_seconds / chosen.speed / steps_per_round);
    loop.run_for(std::min(due, end) - clock::now());
  }

  outcome result;
  auto live_bytes = static_cast<std::uint64_t>(fewest_events) * events.bytes_per_event();
  for (auto& each : resources) {
    each.finish(loop, seconds_of(chosen.timeout_seconds), result);
    live_bytes += each.objects().live_bytes();
  }
  loop.finish([&] { return event_load.finished(); }, "responses");
  add_load(result, "events", event_load.take(clock::now()));
  handshake(chosen, "end");
  for (const auto& each : listers)
    each.finish(result);
  result.figures.add("count of events", count_times);
  result.figures.add("checks", "compactions", unit::count, compactions);
  result.figures.add("checks", "live", unit::bytes, static_cast<double>(live_bytes));
  usage.add_to(result.figures);
  return result;
}

} // namespace troupe::bench
