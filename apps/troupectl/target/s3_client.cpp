#include "apps/troupectl/target/s3_client.hpp"

#include "actors/api/edge/url_text.hpp"
#include "apps/troupectl/target/backup_target.hpp"

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/sha.h>
#include <thread>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr int max_attempts = 3;
constexpr std::chrono::milliseconds retry_step{200};
constexpr long connect_timeout_s = 10;
constexpr long stall_timeout_s = 20;
constexpr long request_timeout_s = 600;
constexpr std::size_t max_document_bytes = 8 << 20;

struct bounded_body {
  std::string bytes;
  std::size_t max_bytes = 0;
};

std::size_t append_to_body(char* data, std::size_t, std::size_t count, void* user) {
  auto& body = *static_cast<bounded_body*>(user);
  if (body.bytes.size() + count > body.max_bytes)
    return 0;
  body.bytes.append(data, count);
  return count;
}

int poll_canceled(void* user, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return (*static_cast<std::function<bool()>*>(user))() ? 1 : 0;
}

std::string url_of(const s3_settings& settings, const s3_request& request) {
  auto url = settings.bucket_url;
  if (!request.name.empty())
    append_percent_encoded(url, settings.prefix + request.name,
                           [](char c) { return c == '/' || is_plain_in_s3(c); });
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url += std::exchange(separator, '&') + name + "=";
    append_percent_encoded(url, value, [](char c) { return c == '~' || is_plain_in_s3(c); });
  }
  return url;
}

auto headers_of(const s3_settings& settings, const s3_request& request) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(request.body.data()), request.body.size(),
         hash.data());
  auto lines = request.headers;
  lines.emplace_back("Content-Type: application/octet-stream");
  lines.push_back(fmt::format("x-amz-content-sha256: {:02x}", fmt::join(hash, "")));
  if (!settings.session_token.empty())
    lines.push_back("x-amz-security-token: " + settings.session_token);
  curl_slist* list = nullptr;
  for (const auto& line : lines)
    if (list = curl_slist_append(list, line.c_str()); list == nullptr)
      throw std::bad_alloc{};
  return std::unique_ptr<curl_slist, void (*)(curl_slist*)>{list, curl_slist_free_all};
}

/// Takes only the code from an error document, because the rest may repeat credentials.
std::string error_code_of(std::string_view body) {
  constexpr std::string_view tag = "<Code>";
  const auto start = body.find(tag);
  const auto rest = start == std::string_view::npos ? "" : body.substr(start + tag.size(), 64);
  const std::string code{rest.begin(), std::ranges::find_if_not(rest, is_plain_in_s3)};
  return code.empty() ? "not an S3 response" : code;
}

/// 200 is a multipart upload that failed late, and 409 a race of conditional writes.
bool is_transient(long status) {
  return status == 0 || status == 200 || status == 409 || status == 429 || status >= 500;
}

std::string problem_text(const s3_response& response) {
  if (response.status == 0)
    return response.error;
  const char* advice = "";
  if (response.status == 403)
    advice = "; check the AWS_* credentials, the bucket's policy and the clock";
  else if (response.status / 100 == 3 || response.error == "AuthorizationHeaderMalformed")
    advice = "; check AWS_REGION and AWS_ENDPOINT_URL";
  return fmt::format("{} (HTTP {}){}", response.error, response.status, advice);
}

} // namespace

s3_client::s3_client(s3_settings settings, std::function<bool()> canceled)
    : settings_(std::move(settings)), canceled_(std::move(canceled)),
      curl_(curl_easy_init(), curl_easy_cleanup) {
  if (curl_ == nullptr)
    throw target_error("cannot initialize libcurl");
  if (!canceled_)
    canceled_ = [] { return false; };
}

s3_response s3_client::send(const s3_request& request,
                            std::initializer_list<std::string_view> accepted) {
  for (int attempt = 1;; ++attempt) {
    auto response = send_once(request);
    if (response.error.empty() || std::ranges::find(accepted, response.error) != accepted.end())
      return response;
    if (attempt == max_attempts || !is_transient(response.status) || canceled_())
      fail(request, problem_text(response));
    std::this_thread::sleep_for(attempt * retry_step);
  }
}

std::string s3_client::header(const char* name) const {
  curl_header* found = nullptr;
  return curl_easy_header(curl_.get(), name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK
           ? found->value
           : "";
}

void s3_client::fail(const s3_request& request, const std::string& problem) const {
  throw target_error("S3 request " + request.method + " " + settings_.bucket_url + settings_.prefix
                     + request.name + " failed: " + problem);
}

void s3_client::reset_options() {
  auto* curl = curl_.get();
  curl_easy_reset(curl);
  // Without signing, libcurl would send the secret key as a password.
  if (curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, ("aws:amz:" + settings_.region + ":s3").c_str())
      != CURLE_OK)
    throw target_error("this libcurl cannot sign S3 requests");
  curl_easy_setopt(curl, CURLOPT_USERNAME, settings_.access_key.c_str());
  curl_easy_setopt(curl, CURLOPT_PASSWORD, settings_.secret_key.c_str());
  if (!settings_.ca_file.empty())
    curl_easy_setopt(curl, CURLOPT_CAINFO, settings_.ca_file.c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, connect_timeout_s);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, stall_timeout_s);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT, request_timeout_s);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, poll_canceled);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &canceled_);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, append_to_body);
}

s3_response s3_client::send_once(const s3_request& request) {
  reset_options();
  auto* curl = curl_.get();
  const auto headers = headers_of(settings_, request);
  bounded_body body{.max_bytes = std::max(request.expected_bytes, max_document_bytes)};
  curl_easy_setopt(curl, CURLOPT_URL, url_of(settings_, request).c_str());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
  if (request.method == "PUT" || request.method == "POST") {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : &request.body.front());
  }
  if (const auto result = curl_easy_perform(curl); result != CURLE_OK)
    return {.error =
              result == CURLE_WRITE_ERROR ? "response too large" : curl_easy_strerror(result)};
  s3_response response{.body = std::move(body.bytes)};
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
  if (response.status / 100 != 2
      || (request.method == "POST" && response.body.find("<Error>") != std::string::npos))
    response.error = error_code_of(response.body);
  return response;
}

} // namespace troupe::ctl
