#pragma once

#include "apps/troupectl/target/s3_account.hpp"

namespace troupe::ctl {

struct s3_request {
  std::string method;
  /// Relative to the prefix. Empty addresses the bucket.
  std::string name;
  std::map<std::string, std::string> query = {};
  s3_fields headers = {};
  std::string_view body = {};
  /// See `s3_http_request`.
  std::size_t expected_bytes = 0;
  /// If false, the request gets one attempt.
  bool retries = true;
};

/// Signs S3 requests, follows their redirects and retries them. Not thread-safe.
class s3_client {
public:
  /// In `accepted`, stands for every error that a retry would not cure.
  static constexpr std::string_view any_refusal = "*";

  /// @throws command_failed if the credentials should come from a file that is unusable.
  s3_client(s3_settings settings, std::function<bool()> canceled);

  const s3_settings& settings() const {
    return settings_;
  }

  /// Retries for minutes after a network or server error, so a request may execute twice. A network
  /// or credentials error gets only three attempts until the process's first request has succeeded.
  /// @throws target_error unless the request succeeds or its error code is `accepted`.
  s3_response send(const s3_request& request,
                   std::initializer_list<std::string_view> accepted = {});

  /// Whether any response has named the version of an object.
  bool has_seen_versions() const {
    return has_seen_versions_;
  }

  /// Whether any response has come from Google Cloud Storage.
  bool is_google() const {
    return is_google_;
  }

  /// Describes the failure of the last request, without credentials.
  std::string problem_of(const s3_response& response) const;

  /// @throws target_error that names the request.
  [[noreturn]] void fail(const s3_request& request, const std::string& problem) const;

private:
  s3_response send_once(const s3_request& request);
  std::string description_of(const s3_request& request) const;
  /// Returns false if canceled.
  bool pause_after(int attempt) const;

  s3_settings settings_;
  std::function<bool()> canceled_;
  s3_http http_;
  s3_account& account_;
  /// Those of the last request.
  s3_credentials used_;
  bool has_seen_versions_ = false;
  bool is_google_ = false;
};

} // namespace troupe::ctl
