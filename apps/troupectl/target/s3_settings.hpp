#pragma once

#include <compare>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::ctl {

struct s3_credentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};

  auto operator<=>(const s3_credentials&) const = default;
};

/// Where the credentials come from: `fixed` if it is set, or else `token_file`, or else `file`.
/// If that file does not exist, `container_url` applies.
struct s3_identity {
  s3_credentials fixed = {};
  /// A web identity, which the STS server exchanges for temporary credentials.
  std::string token_file = {};
  std::string role_arn = {};
  std::string session_name = {};
  std::string sts_url = {};
  /// A shared credentials file.
  std::string file = {};
  std::string profile = {};
  /// The credentials server of EKS Pod Identity or ECS, and the token for it or its file.
  std::string container_url = {};
  std::string container_token = {};
  std::string container_token_file = {};

  auto operator<=>(const s3_identity&) const = default;
};

/// The address of an S3 prefix, and how to access it.
struct s3_settings {
  std::string bucket;
  /// Empty, or ends in '/'. Needs no percent encoding in a path.
  std::string prefix;
  /// Ends in '/'.
  std::string bucket_url;
  std::string region;
  s3_identity identity;
  std::string ca_file;
  /// The algorithm and the KMS key of server-side encryption. Empty: the bucket's default.
  std::string encryption;
  std::string kms_key;
  /// If set, replaces the time limit for the retries of a request.
  std::optional<int> max_attempts;
};

/// Reads s3://BUCKET/PREFIX and the AWS_* and TROUPE_S3_* variables. Pure.
/// @param environment works like getenv.
/// @throws command_failed, whose text quotes no value, because any may hold a credential.
s3_settings parse_s3_settings(std::string_view location,
                              const std::function<const char*(const char*)>& environment);

/// Whether `c` is a letter, a digit or one of "-._".
bool is_plain_in_s3(char c);

/// Whether `url` is an http or https URL with a host, and without a user, a query or a space.
bool is_plain_http_url(std::string_view url);

} // namespace troupe::ctl
