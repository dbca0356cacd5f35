#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// By lower-case name.
using s3_fields = std::map<std::string, std::string>;

struct s3_http_request {
  std::string method;
  /// Percent-encoded, without the query.
  std::string url;
  /// From `encode_s3_query`.
  std::string query = {};
  s3_fields headers = {};
  std::string_view body = {};
  /// The size of the requested data. A response beyond both this and 8 MiB is a failure.
  std::size_t expected_bytes = 0;
  bool bypasses_proxy = false;
};

struct s3_response {
  /// 0 without a complete response.
  long status = 0;
  s3_fields headers = {};
  std::string body = {};
  /// The server's error code, such as "NoSuchKey", or why there is no response. Empty on success.
  std::string error = {};

  /// Returns an empty string for a missing header.
  std::string header(const std::string& name) const;

  /// Describes the error in one line, with the server's message but without `secrets`.
  std::string problem(std::initializer_list<std::string_view> secrets) const;
};

/// Sends HTTP requests to S3 or STS over a persistent connection, once each. Not thread-safe.
class s3_http {
public:
  /// @param canceled is polled during a request, which fails once it returns true.
  s3_http(std::string ca_file, std::function<bool()> canceled);

  s3_response send(const s3_http_request& request);

private:
  std::string ca_file_;
  std::function<bool()> canceled_;
  std::unique_ptr<void, void (*)(void*)> curl_;
};

/// Returns a query or a form, in the canonical spelling of Signature Version 4.
std::string encode_s3_query(const std::map<std::string, std::string>& parameters);

/// Returns the text of the first element named `tag`, or an empty string.
std::string xml_element_text(std::string_view document, const std::string& tag);

} // namespace troupe::ctl
