#include "actors/node/data/initial_cluster_check.hpp"

#include "actors/runtime/log/log.hpp"
#include "messages/bootstrap_record.hpp"

#include <fmt/format.h>

namespace troupe {

void check_initial_cluster(const opened_data& data, const node_config& config) {
  if (data.identity.joined || config.force_new_cluster)
    return;
  const auto stored = in_force(data);
  const auto members = stored.everyone().size();
  const auto removed = stored.removed.size() - (bootstrap_id_of(stored) ? 1 : 0);
  const auto listed = config.initial_cluster.size();
  if (members == 0 || listed <= members + removed)
    return;
  // Only a restore writes a configuration before the first boot.
  if (data.hard.boot == boot_count{})
    throw storage::storage_error{
      errc::data_foreign,
      fmt::format(
        "{} was restored or migrated as a cluster of {}, but --initial-cluster lists {} "
        "members, which would not form one cluster: delete the directory and repeat the "
        "restore or migration with this member's --name, --initial-advertise-peer-urls "
        "and --initial-cluster. To run the smaller cluster, start without --initial-cluster",
        data.directory, members, listed)};
  if (members == 1)
    log::warn("ignoring --initial-cluster: the data directory holds a cluster of only this member",
              {{"data-dir", data.directory}, {"listed-members", listed}});
}

} // namespace troupe
