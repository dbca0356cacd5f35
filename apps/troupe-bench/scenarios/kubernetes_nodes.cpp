#include "apps/troupe-bench/load/progress_job.hpp"
#include "apps/troupe-bench/scenarios/object_lister.hpp"
#include "apps/troupe-bench/scenarios/watched_resource.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::bench {

outcome run_kubernetes_nodes(const settings& chosen) {
  using enum object_source::verb;
  constexpr std::uint64_t pods_per_page = 500;
  event_loop loop{chosen};
  const auto servers = connect_all(loop, chosen, api_servers, large_window);
  require_empty_prefix(loop, *servers.front(), chosen.prefix);
  if (!chosen.compact_other_keys)
    require_empty_store(loop, *servers.front());
  const auto nodes = static_cast<double>(chosen.nodes);
  const auto pod_count = 30 * chosen.nodes;
  watched_resource pods{loop,
                        chosen,
                        {.name = "pods",
                         .objects = pod_count,
                         .text = {pod_profile, pod_count, chosen.value_size, true},
                         .calls_per_second = nodes / 25,
                         .cycle = {create, update, get, update, remove, update, get, update}}};
  watched_resource leases{loop,
                          chosen,
                          {.name = "leases",
                           .objects = chosen.nodes,
                           .text = {lease_profile, chosen.nodes, 500, true},
                           .calls_per_second = nodes / 10,
                           .cycle = {update}}};
  object_lister lister{loop, pods.objects(), pods_per_page};

  handshake(chosen, "begin");
  const usage_watch usage{chosen.server_pid};
  const auto begin = clock::now();
  progress_job bar;
  bar.show("seconds", static_cast<std::uint64_t>(std::ceil(chosen.duration_seconds)),
           [begin] { return static_cast<std::uint64_t>(in_seconds(clock::now() - begin)); });
  loop.add(bar);
  loop.add(pods);
  loop.add(leases);

  // The API servers take turns of three steps. Steps never overlap, and a compaction stays behind
  // the watchers, so it fails no list or watch however slow the server is.
  auto due = begin;
  const auto wait_for_next_step = [&] {
    due += seconds_of(chosen.duration_seconds / (3 * api_servers));
    loop.run_for(due - clock::now());
  };
  std::int64_t compacted = 0;
  int compactions = 0;
  for (auto* server : servers) {
    lister.list_in_pages(*server);
    wait_for_next_step();
    const auto revision = std::min(pods.watched_revision(), leases.watched_revision());
    lister.list_as_stream(*server);
    wait_for_next_step();
    lister.count(*server);
    if (revision > std::exchange(compacted, revision)) {
      compact(loop, *server, revision);
      ++compactions;
    }
    wait_for_next_step();
  }

  outcome result;
  for (auto* each : {&pods, &leases})
    each->finish(loop, seconds_of(chosen.timeout_seconds), result);
  handshake(chosen, "end");
  lister.finish(result);
  result.figures.add("checks", "compactions", unit::count, compactions);
  result.figures.add("checks", "scheduled", unit::seconds, chosen.duration_seconds);
  usage.add_to(result.figures);
  return result;
}

} // namespace troupe::bench
