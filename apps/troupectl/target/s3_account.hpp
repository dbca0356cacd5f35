#pragma once

#include "apps/troupectl/target/s3_http.hpp"
#include "apps/troupectl/target/s3_settings.hpp"

#include <atomic>
#include <chrono>
#include <mutex>

namespace troupe::ctl {

/// The current credentials of one identity, which all S3 clients of the process share. Thread-safe.
class s3_account {
public:
  /// Returns the process's only account for `identity`.
  static s3_account& of(const s3_identity& identity);

  explicit s3_account(s3_identity identity);

  /// Reads the credentials file each time, and renews temporary credentials after half of
  /// their lifetime, through `http`. If that fails, returns the previous ones, unless they were
  /// rejected. @throws target_error
  s3_credentials credentials(s3_http& http);

  /// Reports that S3 has refused `used`. Returns whether other credentials may follow.
  bool reject(const s3_credentials& used);

  /// Set once S3 has executed a request. From then on a failure is an outage and not a wrong
  /// setting.
  std::atomic<bool> has_worked = false;

private:
  void read_file();
  void assume_role(s3_http& http);
  void ask_container_agent(s3_http& http);
  /// Takes the credentials from the response of `url`. `read_field` returns "" for a missing one.
  void start_session(const std::string& url, const std::string& token_field,
                     const std::function<std::string(const std::string&)>& read_field);

  const s3_identity identity_;
  /// Guards the members below. Held during a renewal, so that threads do not repeat it.
  std::mutex mutex_;
  /// Empty at first, and once rejected.
  s3_credentials current_;
  std::chrono::steady_clock::time_point renew_at_;
};

} // namespace troupe::ctl
