#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// The address of an S3 prefix, and the credentials for it.
struct s3_settings {
  std::string bucket;
  /// Empty, or ends in '/'. Needs no percent encoding in a path.
  std::string prefix;
  /// Ends in '/'.
  std::string bucket_url;
  std::string region;
  std::string access_key;
  std::string secret_key;
  std::string session_token;
  std::string ca_file;
};

/// Reads s3://BUCKET/PREFIX and the AWS_* variables. Pure.
/// @param environment works like getenv.
/// @throws command_failed, whose text quotes no value, because any may hold a credential.
s3_settings parse_s3_settings(std::string_view location,
                              const std::function<const char*(const char*)>& environment);

/// Whether `c` is a letter, a digit or one of "-._", which all versions of libcurl sign alike.
bool is_plain_in_s3(char c);

} // namespace troupe::ctl
