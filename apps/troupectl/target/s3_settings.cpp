#include "apps/troupectl/target/s3_settings.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/text/safe_text.hpp"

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

/// Reads variables, of which an empty one counts as unset.
struct s3_variables {
  std::function<const char*(const char*)> environment;

  std::string get(const char* name, const std::string& fallback = "") const {
    const char* value = environment(name);
    if (value == nullptr || *value == '\0')
      return fallback;
    require_setting(is_safe(value), std::string{name} + " has a newline or a control character");
    return value;
  }

  /// Returns the URL that the variable `name` or else AWS_ENDPOINT_URL sets, or an empty string.
  std::string endpoint(const char* name) const {
    const char* used = get(name).empty() ? "AWS_ENDPOINT_URL" : name;
    const auto url = get(used);
    require_setting(url.empty() || is_plain_http_url(url),
                    std::string{used} + " must be http://HOST[:PORT] or https://HOST[:PORT]");
    return url.empty() ? url : with_slash(url);
  }
};

std::string aws_url_of(const std::string& service, const std::string& region) {
  return "https://" + service + "." + region
         + (region.starts_with("cn-") ? ".amazonaws.com.cn/" : ".amazonaws.com/");
}

std::string bucket_url_of(const s3_settings& settings, const s3_variables& variables) {
  auto url = variables.endpoint("AWS_ENDPOINT_URL_S3");
  // AWS's wildcard certificate does not cover a bucket name with dots.
  const bool fits_aws_host = url.empty() && settings.bucket.find('.') == std::string::npos;
  const auto style =
    variables.get("TROUPE_S3_ADDRESSING_STYLE", fits_aws_host ? "virtual" : "path");
  require_setting(style == "virtual" || style == "path",
                  "TROUPE_S3_ADDRESSING_STYLE must be path or virtual");
  if (url.empty())
    url = aws_url_of("s3", settings.region);
  if (style == "path")
    return url + settings.bucket + "/";
  return url.insert(url.find("//") + 2, settings.bucket + ".");
}

std::string container_url_of(const s3_variables& variables) {
  const auto path = variables.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const auto url = path.empty() ? variables.get("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                : "http://169.254.170.2" + path;
  if (url.empty() || url.starts_with("https://"))
    return url;
  // As in AWS's SDKs, the token travels without TLS only to this host or to the node's agent.
  const auto authority = url.starts_with("http://") ? split_url(url)->authority() : "";
  const auto address = parse_host_port(authority);
  const auto host = address ? address->host : std::string{without_brackets(authority)};
  require_setting(is_loopback(host) || host == "localhost" || host == "169.254.170.2"
                    || host == "169.254.170.23" || host == "fd00:ec2::23",
                  "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, a loopback address, or the "
                  "address of the ECS or EKS agent");
  return url;
}

s3_identity identity_of(const s3_variables& variables, const std::string& region) {
  const s3_credentials fixed{variables.get("AWS_ACCESS_KEY_ID"),
                             variables.get("AWS_SECRET_ACCESS_KEY"),
                             variables.get("AWS_SESSION_TOKEN")};
  require_setting(fixed.access_key.empty() == fixed.secret_key.empty(),
                  "S3 needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither");
  if (!fixed.access_key.empty())
    return {.fixed = fixed};
  if (const auto token_file = variables.get("AWS_WEB_IDENTITY_TOKEN_FILE"); !token_file.empty()) {
    const auto sts_url = variables.endpoint("AWS_ENDPOINT_URL_STS");
    require_setting(!sts_url.empty() || !variables.get("AWS_ROLE_ARN").empty(),
                    "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN");
    return {.token_file = token_file,
            .role_arn = variables.get("AWS_ROLE_ARN"),
            .session_name = variables.get("AWS_ROLE_SESSION_NAME", "troupectl"),
            .sts_url = sts_url.empty() ? aws_url_of("sts", region) : sts_url};
  }
  auto file = variables.get("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
  if (file.starts_with("~/"))
    file.replace(0, 1, variables.get("HOME", "~"));
  return {.file = file,
          .profile = variables.get("AWS_PROFILE", "default"),
          .container_url = container_url_of(variables),
          .container_token = variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
          .container_token_file = variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")};
}

} // namespace

bool is_plain_in_s3(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '.' || c == '_';
}

bool is_plain_http_url(std::string_view url) {
  const auto parts = split_url(url);
  return parts && !parts->is_unix && !parts->authority().empty() && is_safe(url)
         && url.find_first_of("@?# ") == std::string_view::npos;
}

s3_settings parse_s3_settings(std::string_view location,
                              const std::function<const char*(const char*)>& environment) {
  const s3_variables variables{environment};
  const auto path = with_slash(location.substr(std::string_view{"s3://"}.size()));
  require_setting(
    clean_path("/" + path) == "/" + path
      && std::ranges::all_of(path, [](char c) { return c == '/' || is_plain_in_s3(c); }),
    "bad S3 location: expected s3://BUCKET/PREFIX with only letters, digits and "
    "\"-._\" between single slashes");
  s3_settings settings;
  settings.bucket = path.substr(0, path.find('/'));
  settings.prefix = path.substr(path.find('/') + 1);
  settings.region = variables.get("AWS_REGION", variables.get("AWS_DEFAULT_REGION", "us-east-1"));
  require_setting(std::ranges::all_of(settings.region, is_plain_in_s3),
                  "AWS_REGION must be the name of a region, such as us-east-1");
  settings.bucket_url = bucket_url_of(settings, variables);
  settings.identity = identity_of(variables, settings.region);
  settings.ca_file = variables.get("AWS_CA_BUNDLE");
  settings.kms_key = variables.get("TROUPE_S3_SSE_KMS_KEY_ID");
  settings.encryption = variables.get("TROUPE_S3_SSE", settings.kms_key.empty() ? "" : "aws:kms");
  const auto& algorithm = settings.encryption;
  require_setting(algorithm == "aws:kms" || algorithm == "aws:kms:dsse"
                    || (settings.kms_key.empty() && (algorithm.empty() || algorithm == "AES256")),
                  "TROUPE_S3_SSE must be aws:kms or aws:kms:dsse, or AES256 without a KMS key");
  if (const auto attempts = variables.get("AWS_MAX_ATTEMPTS"); !attempts.empty()) {
    settings.max_attempts = cli::parse_number<int>(attempts);
    require_setting(settings.max_attempts > 0, "AWS_MAX_ATTEMPTS must be a positive number");
  }
  return settings;
}

} // namespace troupe::ctl
