#include "actors/node/data/log_directory.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <string>
#include <system_error>

namespace troupe {

namespace {

namespace fs = std::filesystem;
using storage::storage_error;

bool holds_log(const storage::file_system& files, const fs::path& directory) {
  return fs::is_directory(directory)
         && std::ranges::any_of(files.list(directory.string()), [](const std::string& name) {
              return storage::parse_segment_file_name(name).has_value();
            });
}

/// The log is created before these files, so with one of them a missing log was lost.
bool has_started(const fs::path& data_dir) {
  return fs::exists(data_dir / "state/CURRENT") || fs::exists(data_dir / "members");
}

/// Whether `path` is a file, or a directory with files such as a server's log. Whatever tidies
/// those may not look at their names.
bool is_used_by_others(const fs::path& path) {
  if (!fs::is_directory(path))
    return fs::exists(path);
  return std::ranges::any_of(fs::directory_iterator{path}, [](const auto& entry) {
    const auto name = entry.path().filename().string();
    return entry.is_regular_file() && name != "LOCK" && !name.starts_with('.')
           && !is_data_name(name);
  });
}

bool is_same(const fs::path& a, const fs::path& b) {
  std::error_code missing;
  return a == b || fs::equivalent(a, b, missing);
}

[[noreturn]] void refuse_missing_log(const fs::path& place, const fs::path& recorded) {
  throw storage_error{errc::data_damaged,
                      "the Raft log (WAL) of this member is missing from " + place.string()
                        + (place == recorded ? "" : " (it was last in " + recorded.string() + ")")
                        + ": mount its volume or set --wal-dir to its place. If the log is lost, "
                          "remove the member and add it again with an empty data directory. If the "
                          "others have no quorum without it, see `troupectl status` there. "
                          "If no member has its log, `troupectl salvage` saves its state"};
}

} // namespace

fs::path absolute_path(const fs::path& path) {
  return path.empty() ? path : (fs::absolute(path) / "").lexically_normal().parent_path();
}

bool is_within(const fs::path& path, const fs::path& directory) {
  return std::ranges::mismatch(directory, path).in1 == directory.end();
}

void check_new_wal_dir(const fs::path& wal_dir, const fs::path& data_dir) {
  if (wal_dir.empty())
    return;
  refuse_etcd_wal(wal_dir);
  const auto wal = absolute_path(fs::weakly_canonical(wal_dir));
  const auto data = absolute_path(fs::weakly_canonical(data_dir));
  if (is_within(data, wal) || is_within(wal, absolute_path(fs::weakly_canonical(data / "state")))
      || is_within(wal, data / etcd_guard_path)
      || (is_within(wal, data)
          && storage::is_staging_name(wal.lexically_relative(data).begin()->string())))
    throw storage_error{errc::data_foreign,
                        "--wal-dir " + wal_dir.string() + " overlaps the files of data directory "
                          + data_dir.string() + ": give the log a directory of its own"};
  if (!fs::exists(wal_dir))
    return;
  for (const auto& entry : fs::directory_iterator{wal_dir})
    if (const auto name = entry.path().filename().string();
        is_data_name(name) || is_member_file(name))
      throw storage_error{errc::data_foreign,
                          "--wal-dir " + wal_dir.string() + " is not empty (" + name
                            + "), but data directory " + data_dir.string()
                            + " is new: it may hold the log of another member. Check that "
                              "--data-dir is correct and mounted, or use an empty --wal-dir"};
}

fs::path find_log(storage::file_system& files, const fs::path& data_dir, const fs::path& wal_dir) {
  const auto inside = data_dir / "log";
  const fs::path recorded = data_directory::existing(files, data_dir.string()).log_path();
  auto place = holds_log(files, inside) ? inside : wal_dir.empty() ? recorded : wal_dir;
  refuse_etcd_wal(place);
  if (holds_log(files, place))
    return place;
  if (recorded != inside || has_started(data_dir))
    refuse_missing_log(place, recorded);
  if (is_used_by_others(inside))
    return place == inside ? data_dir / data_directory::other_log_name : place;
  return fs::exists(inside) ? inside : place;
}

void place_log(storage::file_system& files, const fs::path& data_dir, const fs::path& wal_dir,
               const storage::raft_log_options& options) {
  data_directory directory{files, data_dir.string()};
  const fs::path recorded = directory.log_path();
  const auto place = find_log(files, data_dir, wal_dir);
  const bool is_new = !holds_log(files, place);
  if (const auto wanted = wal_dir.empty() ? recorded : wal_dir;
      !is_same(wanted, place) && wanted != data_dir / "log")
    log::warn("ignoring --wal-dir because the data directory already has a log directory",
              {{"wal-dir", wanted}, {"log-dir", place}});
  if (is_new || place != recorded) {
    fs::create_directories(place.parent_path());
    // Creates the log, or verifies that it is this member's, before its place is recorded.
    try {
      storage::raft_log::open(files, place.string(), options);
    } catch (const storage_error& failure) {
      // The start judges damage later, when it knows what the state holds.
      if (failure.code() != errc::data_damaged)
        throw;
    }
  }
  const auto lock = files.lock_directory(place.string());
  if (is_new)
    try_to_stamp(files, data_dir);
  if (place == recorded)
    return;
  directory.record_log_path(place.string());
  log::info("recorded the WAL directory", {{"data-dir", data_dir}, {"wal-dir", place}});
}

} // namespace troupe
