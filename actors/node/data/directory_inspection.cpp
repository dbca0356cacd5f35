#include "actors/node/data/directory_inspection.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/divergence_marker.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/file_owner.hpp"
#include "actors/node/data/initial_cluster_check.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/data/quarantine.hpp"
#include "storage/fs/posix_file_system.hpp"

#include <cerrno>
#include <fcntl.h>
#include <stdexcept>
#include <system_error>
#include <unistd.h>

namespace troupe {

namespace {

namespace fs = std::filesystem;

/// Checks that this user can write to the directory, or create it.
void check_writable(const fs::path& directory) {
  auto existing = directory;
  while (!fs::exists(fs::symlink_status(existing)))
    existing = existing.parent_path();
  // The trailing slash makes anything but a directory an error.
  if (::faccessat(AT_FDCWD, (existing / "").c_str(), W_OK | X_OK, AT_EACCESS) != 0) {
    const int error = errno;
    throw std::system_error{error, std::generic_category(),
                            "cannot write to " + directory.string()};
  }
}

} // namespace

directory_report inspect_data_directory(const node_config& config) {
  directory_report report;
  const auto passes = [&](const auto& check) {
    try {
      try {
        check();
        return true;
      } catch (const std::runtime_error& failure) {
        check_owner(failure.what(), config.data_dir, config.wal_dir);
        throw;
      }
    } catch (const std::runtime_error& failure) {
      report.problems.emplace_back(failure.what());
      return false;
    }
  };
  const auto root = absolute_path(config.data_dir);
  const auto wal = absolute_path(config.wal_dir);
  storage::posix_file_system files;
  std::error_code missing;
  report.has_member = fs::exists(root / data_directory::identity_name, missing);
  const bool is_writable = passes([&] { check_writable(root); });
  const bool is_ours = report.has_member || passes([&] {
                         refuse_etcd_data(root);
                         refuse_etcd_sibling(root);
                       });
  if (!is_ours && report.problems.back().ends_with(etcd_migration_advice))
    report.migration = report.problems.back();
  if (!report.has_member && !wal.empty() && passes([&] { check_writable(wal); }))
    passes([&] { check_new_wal_dir(wal, root); });
  if (!is_writable || !is_ours || !fs::exists(root, missing))
    return report;

  passes([&] {
    check_member_directory(root);
    if (holds_etcd_data(root))
      report.warnings.push_back(root.string() + " also holds etcd data, which is not served");
  });
  std::optional<data_identity> identity;
  passes([&] { identity = data_directory::existing(files, root.string()).identity(); });
  passes([&] { check_writable(root / "state"); });
  if (!identity)
    return report;
  if (!config.force_new_cluster)
    passes([&] { refuse_diverged(files, root.string()); });
  passes([&] { check_writable(find_log(files, root, wal)); });
  passes([&] {
    if (const auto known = noted_members(files, root.string())) {
      check_not_removed(known->now, identity->member, root.string());
      if (auto warning = check_initial_cluster(config, *identity, known->now, true))
        report.warnings.push_back(std::move(*warning));
    }
    if (const auto found = quarantine{files, root.string()}.read(); found && found->active)
      report.warnings.push_back("the member is quarantined: " + found->reason);
  });
  return report;
}

} // namespace troupe
