#include "actors/node/data/etcd_files.hpp"

#include "actors/node/data/member_directory.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <string>
#include <system_error>

namespace troupe {

namespace {

namespace fs = std::filesystem;

bool holds_extension(const fs::path& directory, const char* extension) {
  std::error_code missing;
  return std::ranges::any_of(fs::directory_iterator{directory, missing}, [&](const auto& entry) {
    return entry.path().extension() == extension;
  });
}

} // namespace

bool holds_etcd_data(const fs::path& data_dir) {
  std::error_code error;
  const auto member = data_dir / "member";
  if (fs::is_regular_file(data_dir / etcd_guard_path, error))
    return holds_extension(member / "wal", ".wal");
  if (fs::exists(data_dir / "snap/db", error) || fs::exists(member / "snap", error))
    return true;
  // etcd makes the directory readable only for its own user. So does Troupe, which adds a stamp.
  if (error == std::errc::permission_denied)
    return fs::exists(member, error) && !fs::exists(data_dir / member_stamp_name, error);
  // --wal-dir may have put Troupe's own log there.
  return fs::exists(member / "wal", error) && !holds_extension(member / "wal", ".seg")
         && !holds_extension(member / "wal", ".log");
}

void refuse_etcd_data(const fs::path& data_dir) {
  if (holds_etcd_data(data_dir))
    throw storage::storage_error{errc::data_foreign,
                                 data_dir.string()
                                   + " is an etcd data directory (member/snap, member/wal), which "
                                     "Troupe cannot use; nothing in it was changed. "
                                   + etcd_migration_advice};
}

void refuse_etcd_sibling(const fs::path& data_dir) {
  const auto sibling = fs::path{data_dir}.replace_extension(".etcd");
  // A directory that this user cannot read is not empty.
  if (std::error_code error; data_dir.extension() == ".troupe" && fs::is_directory(sibling, error)
                             && !fs::is_empty(sibling, error))
    throw storage::storage_error{errc::data_foreign,
                                 sibling.string() + " holds etcd's data, and " + data_dir.string()
                                   + " would be an empty store without authentication. If you want "
                                     "that, set --data-dir to another name. "
                                   + etcd_migration_advice};
}

void refuse_etcd_wal(const fs::path& wal_dir) {
  if (holds_extension(wal_dir, ".wal"))
    throw storage::storage_error{errc::data_foreign,
                                 wal_dir.string()
                                   + " holds etcd's WAL, which Troupe cannot use; nothing in it "
                                     "was changed. Use another --wal-dir. "
                                   + etcd_migration_advice};
}

} // namespace troupe
