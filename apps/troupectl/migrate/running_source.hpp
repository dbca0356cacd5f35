#pragma once

#include "apps/troupectl/transfer/restoring.hpp"
#include "apps/troupectl/transfer/snapshot_download.hpp"

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace troupe::ctl {

/// Throws the error for an endpoint or a directory whose v2 keys a migration would lose.
[[noreturn]] void refuse_v2_keys(const std::string& source);

/// The running etcd cluster that a migration reads, through one client for each of --endpoints.
/// Sends no request that changes its data. Failures are thrown as command_failed, with the
/// endpoint in the text.
class running_source {
public:
  /// Connects to every endpoint, and checks that all belong to one cluster and have no v2 keys.
  /// @param scratch_near see `temporary_file::unnamed`.
  running_source(context& it, restore_progress& shown, std::filesystem::path scratch_near);

  /// The endpoint that sends the snapshot.
  const std::string& first_endpoint() const;

  /// Downloads a snapshot that contains every write acknowledged before the call.
  void download(const snapshot_sink& write);

  /// Fails unless the downloaded file at `path` is a snapshot of etcd.
  void require_etcd(const std::string& path) const;

  /// Describes how the auth state has changed since the import; empty if it has not.
  std::string auth_change(const etcd::import_report& imported);

  /// Checks that every endpoint has the data of the snapshot at `path`, and prints a line for each.
  void compare(const std::string& path, const etcd::import_report& imported);

  /// Checks that the revision, the set of leases and the auth state are still the imported ones.
  void check_unchanged(const etcd::import_report& imported);

  /// Makes running and later calls fail. Thread-safe.
  void cancel();

private:
  struct auth_state {
    bool enabled = false;
    std::uint64_t revision = 1;
  };

  auth_state read_auth_state();
  auth_state download_auth_state();

  context& it_;
  restore_progress& shown_;
  const std::filesystem::path scratch_near_;
  /// For the calls that read the whole database.
  const std::chrono::nanoseconds long_timeout_;
  std::vector<std::unique_ptr<client>> members_;
};

} // namespace troupe::ctl
