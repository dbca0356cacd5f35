#include "actors/node/data/member_directory.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/nested_directory.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/fs/input_file.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <string_view>

namespace troupe {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view stamp_format = "troupe-member-stamp-2";

struct member_stamp {
  /// Random, so that two restores of one backup differ.
  std::uint64_t id = 0;
  /// Rises with each start and stop, so that an old copy of `member/` differs.
  std::uint64_t count = 0;
};

/// Returns nothing if the file is missing or has no intact stamp.
std::optional<member_stamp> read_stamp(const fs::path& path) {
  if (!fs::is_regular_file(path))
    return std::nullopt;
  const etcd::input_file file{path.string()};
  std::string text;
  file.append(0, std::min<std::size_t>(file.size(), 100), text);
  std::istringstream words{text};
  words.imbue(std::locale::classic());
  member_stamp stamp;
  std::uint64_t check = 0;
  if (!(words >> text >> stamp.id >> stamp.count))
    return std::nullopt;
  const bool is_intact = text == stamp_format ? words >> check && check == (stamp.id ^ stamp.count)
                                              : text == "troupe-member-stamp-1";
  return is_intact ? std::optional{stamp} : std::nullopt;
}

void write_stamp(storage::file_system& files, const fs::path& path, const member_stamp& stamp,
                 std::string_view note) {
  const auto text = fmt::format("{} {} {} {}\n{}", stamp_format, stamp.id, stamp.count,
                                stamp.id ^ stamp.count, note);
  storage::write_whole_file(files, path.parent_path().string(), path.filename().string(),
                            std::as_bytes(std::span{text}));
}

} // namespace

void stamp_member_directory(storage::file_system& files, const fs::path& data_dir) {
  const auto guard = data_dir / etcd_guard_path;
  if (fs::is_directory(guard)) {
    if (!fs::is_empty(guard))
      return;
    fs::remove(guard);
  }
  auto stamp = read_stamp(data_dir / member_stamp_name).value_or(member_stamp{draw_seed()});
  ++stamp.count;
  files.make_directory(guard.parent_path().string());
  write_stamp(files, guard, stamp,
              "Troupe keeps its data beside member/, not in it. Copy, move or delete the whole "
              "data directory.\n"
              "This file keeps etcd from starting here with an empty store.\n"
              "To move the data to etcd, see 'troupectl snapshot convert --help'.\n");
  write_stamp(files, data_dir / member_stamp_name, stamp, "");
}

void try_to_stamp(storage::file_system& files, const fs::path& data_dir) try {
  stamp_member_directory(files, data_dir);
} catch (const std::runtime_error& failure) {
  log::warn("failed to create the file that keeps etcd from starting on this data directory",
            {{"path", data_dir / etcd_guard_path}, {"error", failure.what()}});
}

void check_member_directory(const fs::path& data_dir) {
  // `data_directory::identity` refuses these with a better reason.
  if (fs::exists(data_dir / data_directory::restoring_name)
      || fs::exists(data_dir / data_directory::disowned_name))
    return;
  if (const auto nested = data_dir / nested_data_path;
      fs::exists(nested / data_directory::identity_name))
    throw storage::storage_error{
      errc::data_foreign,
      fmt::format("the member's data is in {0}: use --data-dir={0}", nested.string())};
  const auto copy = data_dir / member_stamp_name;
  const auto guard = data_dir / etcd_guard_path;
  const bool has_member = fs::exists(data_dir / data_directory::identity_name);
  const auto expected = read_stamp(copy);
  if (has_member ? !expected : !fs::is_regular_file(guard))
    return;
  // The guard is ahead after a crash between the two writes. A damaged one is written again.
  if (const auto found = read_stamp(guard);
      expected
      && (found ? found->id == expected->id && found->count >= expected->count
                : fs::is_regular_file(guard)))
    return;

  const auto refusal = [&](errc code, std::string_view event, std::string_view advice) {
    auto text = fmt::format("{} was {}, but Troupe keeps its data beside member/, not in it. {}",
                            guard.parent_path().string(), event, advice);
    if (has_member)
      text += ". To keep serving the data that is here, delete " + copy.string();
    return storage::storage_error{code, text};
  };
  constexpr std::string_view move_all =
    "To use a restore or a copy, put its whole data directory in place of this one";
  if (!has_member)
    throw refusal(errc::data_foreign, "found without the rest of its data directory",
                  fmt::format("{}. To start empty, delete member/", move_all));
  if (holds_etcd_data(data_dir))
    throw refusal(errc::data_foreign, "replaced with etcd's files", etcd_migration_advice);
  if (fs::exists(guard))
    throw refusal(errc::data_foreign, "replaced", move_all);
  throw refusal(errc::data_damaged, "removed or emptied",
                "To reset the member, empty the whole data directory and any --wal-dir");
}

void stamp_stopped_member(const fs::path& data_dir, const storage::pinned_paths& pins) try {
  pins.check();
  if (!fs::exists(data_dir / member_stamp_name))
    return;
  storage::posix_file_system files;
  const auto lock =
    files.lock_directory(data_directory::existing(files, data_dir.string()).log_path());
  check_member_directory(data_dir);
  stamp_member_directory(files, data_dir);
  mark_stopped(files, absolute_path(data_dir));
} catch (const std::runtime_error& failure) {
  log::warn("failed to stamp the member directory", {{"error", failure.what()}});
}

} // namespace troupe
