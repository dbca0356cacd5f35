#pragma once

#include "apps/troupectl/target/s3_settings.hpp"

#include <map>
#include <memory>
#include <vector>

namespace troupe::ctl {

struct s3_request {
  std::string method;
  /// Relative to the prefix. Empty addresses the bucket.
  std::string name;
  /// Sorted, because libcurl 7.88 signs the query as it is given.
  std::map<std::string, std::string> query = {};
  std::vector<std::string> headers = {};
  std::string_view body = {};
  /// The size of the requested data. A response beyond both this and 8 MiB is a failure.
  std::size_t expected_bytes = 0;
};

struct s3_response {
  long status = 0;
  std::string body;
  /// S3's error code, such as "NoSuchKey", or libcurl's error. Empty after a success.
  std::string error;
};

/// Sends signed S3 requests over a persistent connection. Not thread-safe.
class s3_client {
public:
  s3_client(s3_settings settings, std::function<bool()> canceled);

  const s3_settings& settings() const {
    return settings_;
  }

  /// Tries up to three times after a network or server error, so a request may execute twice.
  /// @throws target_error unless the request succeeds or its error code is `accepted`.
  s3_response send(const s3_request& request,
                   std::initializer_list<std::string_view> accepted = {});

  /// Returns a header of the last response, or an empty string.
  std::string header(const char* name) const;

  /// @throws target_error that names the request.
  [[noreturn]] void fail(const s3_request& request, const std::string& problem) const;

private:
  void reset_options();
  /// The status is 0 without a complete response.
  s3_response send_once(const s3_request& request);

  s3_settings settings_;
  std::function<bool()> canceled_;
  std::unique_ptr<void, void (*)(void*)> curl_;
};

} // namespace troupe::ctl
