#include "actors/node/joining/force_check.hpp"

#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/joining/directory_check.hpp"
#include "actors/node/joining/joining.hpp"
#include "actors/node/joining/peer_survey.hpp"
#include "actors/node/launch_error.hpp"
#include "storage/fs/whole_file.hpp"

#include <utility>

namespace troupe {

namespace {

constexpr const char* forced_name = "forced";

} // namespace

void check_force(const node_config& config, storage::file_system& files,
                 std::shared_ptr<tls::tls_context> tls, std::shared_ptr<const clock> time) {
  const auto root = absolute_path(config.data_dir).string();
  const auto directory = data_directory::existing(files, root);
  const auto own = directory.identity();
  auto known = noted_members(files, root);
  if (!own || !known)
    return;
  // The peers of a copy do not reach it at its new URLs.
  const bool is_copy = member_with_own_urls(config, known->now) != own->member;
  if (const auto log = directory.log_path();
      is_copy && config.wal_dir.empty() && !is_within(log, root))
    throw launch_error{
      root + " has other peer URLs than before, so it may be a copy, and its Raft log is in " + log
      + ", which this start would change; copy the log too, and pass its place as --wal-dir"};
  if (is_copy && config.witness.urls.empty())
    return;
  known->now.members.erase(own->member);
  peer_survey survey{config, std::move(tls), std::move(time)};
  survey.add(known->now);
  const auto bootstrap = read_bootstrap_id(files, root);
  const bool is_repeated = storage::holds_name(files, root, forced_name);
  const auto objection = [&](const auto& replies) -> std::optional<std::string> {
    for (const peer::inquiry_result& reply : replies) {
      if (!reply.belongs_to(own->cluster, bootstrap))
        continue;
      if (is_copy)
        return "--force-new-cluster with --witness would take the witness from the member at "
               + reply.url + ": start this copy without --witness";
      if (is_repeated && is_part_of_quorum(reply, replies, own->member))
        return "--force-new-cluster is still set from the last start, and would remove members "
               "that run, including "
               + reply.url + ": remove the flag, or stop those members first";
      if (is_part_of_quorum(reply, replies))
        return "--force-new-cluster would remove a quorum that still runs, including " + reply.url
               + ": remove the flag, or stop those members first";
    }
    return {};
  };
  if (const auto found = survey.find_objection(objection))
    throw launch_error{*found};
}

void record_force(const node_config& config, storage::file_system& files) {
  const auto root = absolute_path(config.data_dir).string();
  if (config.force_new_cluster)
    storage::write_whole_file(files, root, forced_name, {});
  else
    storage::remove_whole_file(files, root, forced_name);
}

} // namespace troupe
