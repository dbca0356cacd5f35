#include "apps/troupectl/target/s3_client.hpp"

#include "actors/grpc/url_text.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/s3_signature.hpp"
#include "apps/troupectl/target/s3_target.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr std::chrono::minutes s3_retry_period{5};
constexpr std::chrono::milliseconds first_s3_backoff{200};
constexpr std::chrono::milliseconds max_s3_backoff{5000};
constexpr int attempts_before_first_success = 3;
constexpr int max_s3_redirects = 3;

std::atomic<std::uint64_t> s3_retry_count = 0;

bool has_error(const s3_response& response, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, response.error) != codes.end();
}

/// 409 is a race of conditional writes. 501, and 507 for a full server, are lasting.
bool is_transient(const s3_response& response) {
  const auto status = response.status;
  return status == 408 || status == 409 || status == 429 || status == 500
         || (status >= 502 && status <= 504) || status >= 520
         || has_error(response, {"RequestTimeout", "InternalError", "SlowDown",
                                 "ServiceUnavailable", "BadDigest", "IncompleteBody"});
}

bool is_about_credentials(const s3_response& response) {
  return has_error(response,
                   {"ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired",
                    "InvalidAccessKeyId", "SignatureDoesNotMatch"});
}

/// Returns where a temporary redirect of `url` leads, or an empty string. It may not drop TLS.
std::string redirected_url(const std::string& url, const s3_response& response) {
  auto location = response.header("location");
  location = location.substr(0, location.find('?'));
  if (location.starts_with('/') && !location.starts_with("//"))
    location.insert(0, url.substr(0, url.find('/', std::string_view{"https://"}.size())));
  const bool keeps_tls = url.starts_with("http:") || location.starts_with("https:");
  return response.status == 307 && is_plain_http_url(location) && keeps_tls ? location : "";
}

} // namespace

s3_client::s3_client(s3_settings settings, std::function<bool()> canceled)
    : settings_(std::move(settings)),
      canceled_(canceled ? std::move(canceled) : [] { return false; }),
      http_(settings_.ca_file, canceled_), account_(s3_account::of(settings_.identity)) {
  try {
    const auto& identity = settings_.identity;
    if (!identity.file.empty() && identity.container_url.empty() && !account_.has_worked)
      account_.credentials(http_);
  } catch (const target_error& error) {
    throw command_failed(
      exit_bad_arguments,
      std::string{"S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                  "AWS_WEB_IDENTITY_TOKEN_FILE, container credentials or a credentials file; "}
        + error.what());
  }
}

s3_response s3_client::send(const s3_request& request,
                            std::initializer_list<std::string_view> accepted) {
  std::optional<std::chrono::steady_clock::time_point> retry_until;
  for (int attempt = 1;; ++attempt) {
    auto response = send_once(request);
    if (response.error.empty() || has_error(response, accepted)) {
      account_.has_worked = true;
      has_seen_versions_ |= response.headers.contains("x-amz-version-id");
      is_google_ |= response.headers.contains("x-guploader-uploadid")
                    || response.headers.contains("x-goog-generation");
      return response;
    }
    const bool busy = is_transient(response);
    const bool curable =
      busy || response.status == 0 || (is_about_credentials(response) && account_.reject(used_));
    if (!curable && std::ranges::find(accepted, any_refusal) != accepted.end())
      return response;
    const auto now = std::chrono::steady_clock::now();
    retry_until = retry_until.value_or(now + s3_retry_period);
    const bool is_outage = busy || account_.has_worked;
    const bool exhausted = settings_.max_attempts ? attempt >= *settings_.max_attempts
                           : is_outage            ? now >= *retry_until
                                                  : attempt >= attempts_before_first_success;
    if (!curable || exhausted || !request.retries || canceled_())
      fail(request, problem_of(response));
    ++s3_retry_count;
    if (is_outage)
      log::warn("S3 request failed; retrying", {{"request", description_of(request)},
                                                {"attempt", attempt},
                                                {"error", problem_of(response)}});
    if (!pause_after(attempt))
      fail(request, problem_of(response));
  }
}

std::string s3_client::problem_of(const s3_response& response) const {
  auto text = response.problem({used_.session_token, used_.secret_key, used_.access_key});
  const auto region = response.header("x-amz-bucket-region");
  if (!region.empty() && region != settings_.region)
    return text + "; set AWS_REGION=" + safe_line(region);
  if (response.status == 403)
    return text + "; check the credentials, the bucket's policy and the clock";
  if (response.status / 100 == 3 || response.error == "AuthorizationHeaderMalformed")
    return text + "; check AWS_REGION and AWS_ENDPOINT_URL";
  return text;
}

void s3_client::fail(const s3_request& request, const std::string& problem) const {
  throw target_error("S3 request " + description_of(request) + " failed: " + problem);
}

std::uint64_t s3_retried_attempts() {
  return s3_retry_count;
}

s3_response s3_client::send_once(const s3_request& request) {
  try {
    used_ = account_.credentials(http_);
  } catch (const target_error& error) {
    return {.error = error.what()};
  }
  s3_http_request sent{request.method,  settings_.bucket_url, encode_s3_query(request.query),
                       request.headers, request.body,         request.expected_bytes};
  sent.headers["content-type"] = "application/octet-stream";
  if (!request.name.empty())
    append_percent_encoded(sent.url, settings_.prefix + request.name,
                           [](char c) { return c == '/' || c == '~' || is_plain_in_s3(c); });
  for (int redirects = 0;; ++redirects) {
    sign_s3_request(sent, used_, settings_.region, std::time(nullptr));
    auto response = http_.send(sent);
    sent.url = redirected_url(sent.url, response);
    if (sent.url.empty() || redirects == max_s3_redirects)
      return response;
  }
}

std::string s3_client::description_of(const s3_request& request) const {
  return request.method + " " + settings_.bucket_url + settings_.prefix + request.name;
}

bool s3_client::pause_after(int attempt) const {
  const auto backoff =
    std::min(first_s3_backoff * (1 << std::min(attempt - 1, 10)), max_s3_backoff);
  // The jitter separates the threads and processes that failed together.
  std::random_device random;
  const auto until = std::chrono::steady_clock::now()
                     + backoff * std::uniform_int_distribution{50, 100}(random) / 100;
  while (!canceled_() && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  return !canceled_();
}

} // namespace troupe::ctl
