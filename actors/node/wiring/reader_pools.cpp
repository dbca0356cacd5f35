#include "actors/node/wiring/reader_pools.hpp"

#include "actors/node/wiring/spawn_host.hpp"
#include "messages/version.hpp"

#include <algorithm>
#include <caf/send.hpp>

namespace troupe {

read::read_core read_core_of(const node_config& config, const opened_data& data,
                             const metrics::meter& meter, const core_actors& actors) {
  read::read_core core{*data.store,
                       *data.engine,
                       {.cluster = data.identity.cluster,
                        .member = data.identity.member,
                        .version = std::string{etcd_version},
                        .quota_bytes = config.quota_bytes}};
  core.count_in(meter, config.warning_apply_duration);
  core.check_callers(actors.auth);
  core.limit_requests({.response_bytes = config.max_response_bytes,
                       .txn_reads = {config.max_txn_read_keys, config.max_txn_read_bytes}});
  return core;
}

void spawn_readers(blocking_pool& pool, const node_config& config, const opened_data& data,
                   const metrics::meter& meter, const std::shared_ptr<const clock>& time,
                   core_actors& core) {
  auto& system = pool.system();
  const auto spawn = [&](auto& where, bool blocks) -> read::reader_actor {
    return spawn_host(where, blocks, read::reader_behavior,
                      read::reader_host{read_core_of(config, data, meter, core), time});
  };
  const auto& threads = config.threads;
  auto& pools = core.readers;
  for (unsigned i = 0; i < std::max(threads.point_readers, 1U); ++i)
    pools.points.push_back(spawn(system, threads.point_readers > 0));
  if (threads.point_readers > 0) {
    // These mostly wait for the disk, so their number does not depend on the CPUs.
    constexpr int cold_readers = 8;
    read::leave_cold_reads cold;
    for (int i = 0; i < cold_readers; ++i)
      cold.to.emplace_back(pools.cold_points.emplace_back(spawn(pool, true)));
    for (const auto& reader : pools.points)
      caf::anon_send(reader, cold);
  }
  for (auto* reader : {&pools.long_lists, &pools.lists}) {
    *reader = spawn(system, threads.detach_list_readers);
    caf::anon_send(*reader, read::slice_limits{});
  }
  if (config.etcd_snapshots)
    caf::anon_send(pools.lists, read::use_etcd_snapshots{data.directory});
  caf::anon_send(pools.lists, read::leave_long_reads{pools.long_lists});
}

std::vector<read::reader_actor> reader_pools::all() const {
  auto result = points;
  result.insert(result.end(), cold_points.begin(), cold_points.end());
  for (const auto& reader : {long_lists, lists})
    if (reader)
      result.push_back(reader);
  return result;
}

} // namespace troupe
