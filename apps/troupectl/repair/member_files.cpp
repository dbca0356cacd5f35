#include "apps/troupectl/repair/member_files.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/log_directory.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "storage/repair/file_check.hpp"

#include <filesystem>

namespace troupe::ctl {

bool has_segments(const std::string& directory) {
  std::error_code error;
  return std::filesystem::is_directory(directory, error)
         && !storage::segment_files(directory).empty();
}

member_files::member_files(const std::string& directory,
                           const std::optional<std::string>& wal_dir) try
    : root(absolute_path(directory).string()) {
  if (!std::filesystem::is_directory(root))
    throw command_failed(exit_error, "'" + directory + "' is not a directory");
  for (const auto& place : {root, root + "/state"})
    if (storage::has_table_files(place))
      state = place;
  auto recorded = data_directory::existing(files, root).log_path();
  if (wal_dir && (!wal_dir->empty() || !is_within(recorded, root)))
    recorded = *wal_dir;
  for (const auto& place : {root, root + "/log", recorded})
    if (has_segments(place))
      log = place;
  if (state.empty() && log.empty()) {
    refuse_etcd_data(root);
    throw command_failed(exit_error, root + " holds neither a member's store nor its Raft log");
  }
  if (!log.empty())
    lock = files.lock_directory(log);
} catch (const storage::storage_error& failure) {
  throw command_failed(exit_error, failure.what());
}

std::unique_ptr<storage::rocksdb_engine> open_damaged(const std::string& directory) {
  return std::make_unique<storage::rocksdb_engine>(
    directory, storage::rocksdb_options{.memory_bytes = std::size_t{32} << 20,
                                        .access = storage::store_access::salvage});
}

} // namespace troupe::ctl
