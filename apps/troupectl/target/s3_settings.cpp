#include "apps/troupectl/target/s3_settings.hpp"

#include "actors/api/edge/url_text.hpp"
#include "actors/runtime/port/url_parts.hpp"
#include "apps/troupectl/exit.hpp"
#include "apps/troupectl/safe_text.hpp"

#include <algorithm>
#include <cctype>

namespace troupe::ctl {

namespace {

void require_setting(bool valid, const std::string& problem) {
  if (!valid)
    throw command_failed(exit_bad_arguments, problem);
}

std::string with_slash(std::string_view text) {
  return std::string{text} + (text.ends_with('/') ? "" : "/");
}

std::string bucket_url_of(const s3_settings& settings, const std::string& endpoint) {
  if (endpoint.empty()) {
    const auto host = "s3." + settings.region + ".amazonaws.com/";
    // AWS's wildcard certificate does not cover a bucket name with dots.
    return settings.bucket.find('.') == std::string::npos
             ? "https://" + settings.bucket + "." + host
             : "https://" + host + settings.bucket + "/";
  }
  const auto url = split_url(endpoint);
  require_setting(url && !url->is_unix && !url->authority().empty()
                    && endpoint.find_first_of("@?# ") == std::string::npos,
                  "AWS_ENDPOINT_URL must be http://HOST[:PORT] or https://HOST[:PORT]");
  return with_slash(endpoint) + settings.bucket + "/";
}

} // namespace

bool is_plain_in_s3(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '.' || c == '_';
}

s3_settings parse_s3_settings(std::string_view location,
                              const std::function<const char*(const char*)>& environment) {
  const auto variable = [&](const char* name, const std::string& fallback = "") -> std::string {
    const char* value = environment(name);
    if (value == nullptr || *value == '\0')
      return fallback;
    require_setting(is_safe(value), std::string{name} + " has a newline or a control character");
    return value;
  };
  const auto path = with_slash(location.substr(std::string_view{"s3://"}.size()));
  require_setting(
    clean_path("/" + path) == "/" + path
      && std::ranges::all_of(path, [](char c) { return c == '/' || is_plain_in_s3(c); }),
    "bad S3 location: expected s3://BUCKET/PREFIX with only letters, digits and "
    "\"-._\" between single slashes");
  s3_settings settings{.bucket = path.substr(0, path.find('/')),
                       .prefix = path.substr(path.find('/') + 1),
                       .region =
                         variable("AWS_REGION", variable("AWS_DEFAULT_REGION", "us-east-1")),
                       .access_key = variable("AWS_ACCESS_KEY_ID"),
                       .secret_key = variable("AWS_SECRET_ACCESS_KEY"),
                       .session_token = variable("AWS_SESSION_TOKEN"),
                       .ca_file = variable("AWS_CA_BUNDLE")};
  require_setting(!settings.access_key.empty() && !settings.secret_key.empty(),
                  "S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  require_setting(std::ranges::all_of(settings.region, is_plain_in_s3),
                  "AWS_REGION must be the name of a region, such as us-east-1");
  settings.bucket_url =
    bucket_url_of(settings, variable("AWS_ENDPOINT_URL_S3", variable("AWS_ENDPOINT_URL")));
  return settings;
}

} // namespace troupe::ctl
