#pragma once

#include "apps/troupectl/target/s3_client.hpp"

namespace troupe::ctl {

/// Deletes the versions of objects, which a versioned bucket keeps after a DELETE or a PUT. If the
/// bucket refuses, it logs why and leaves all versions alone for a while.
class s3_versions {
public:
  explicit s3_versions(s3_client& client) : client_(client) {}

  /// Returns false if the object may still exist.
  bool remove_all(const std::string& name);

  /// Deletes a bounded number of the versions before the current one.
  void remove_noncurrent(const std::string& name);

private:
  bool is_active() const;
  bool remove_version(const std::string& name, const std::string& version);
  /// Returns whether the request succeeded.
  bool check(const std::string& name, const s3_response& response);

  s3_client& client_;
  std::chrono::steady_clock::time_point paused_until_;
};

} // namespace troupe::ctl
