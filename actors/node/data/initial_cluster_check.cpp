#include "actors/node/data/initial_cluster_check.hpp"

#include "actors/node/data/log_directory.hpp"
#include "messages/bootstrap_record.hpp"
#include "storage/storage_error.hpp"

#include <fmt/format.h>

namespace troupe {

std::optional<std::string> check_initial_cluster(const node_config& config,
                                                 const data_identity& identity,
                                                 const configuration& stored, bool has_started) {
  if (identity.joined || config.force_new_cluster)
    return {};
  const auto members = stored.everyone().size();
  const auto removed = stored.removed.size() - (bootstrap_id_of(stored) ? 1 : 0);
  const auto listed = config.initial_cluster.size();
  if (members == 0 || listed <= members + removed)
    return {};
  const auto directory = absolute_path(config.data_dir).string();
  // Only a restore writes a configuration before the first boot.
  if (!has_started)
    throw storage::storage_error{
      errc::data_foreign,
      fmt::format(
        "{} was restored or migrated as a cluster of {}, but --initial-cluster lists {} "
        "members, which would not form one cluster: delete the directory and repeat the "
        "restore or migration with this member's --name, --initial-advertise-peer-urls "
        "and --initial-cluster. To run the smaller cluster, start without --initial-cluster",
        directory, members, listed)};
  if (members > 1)
    return {};
  if (removed > 0)
    return "ignoring --initial-cluster: the data directory holds a cluster of only this member";
  throw storage::storage_error{
    errc::data_foreign,
    fmt::format("{} holds a cluster of only this member, but --initial-cluster lists {} members, "
                "which would not form one cluster. To keep its data, list only this member, and "
                "add the others with `troupectl member add`. Otherwise move the directory away",
                directory, listed)};
}

} // namespace troupe
