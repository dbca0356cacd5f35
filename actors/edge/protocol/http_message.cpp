#include "actors/edge/protocol/http_message.hpp"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <ctime>
#include <utility>

namespace troupe {

namespace {

std::string http_date(std::int64_t unix_seconds) {
  std::tm parts{};
  auto seconds = static_cast<std::time_t>(unix_seconds);
  gmtime_r(&seconds, &parts);
  char text[40];
  auto size = std::strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", &parts);
  return {text, size};
}

} // namespace

void set_target(http_request& request, std::string_view target) {
  const auto question = target.find('?');
  request.path = target.substr(0, question);
  if (question != std::string_view::npos)
    request.query = target.substr(question + 1);
}

std::string_view header_value(const http_request& request, std::string_view name) {
  const auto found = std::ranges::find(request.headers, name, &http_header::first);
  return found == request.headers.end() ? std::string_view{} : found->second;
}

bool is_json_call(std::string_view path) {
  return path.starts_with("/v3");
}

bool waits_for_others(std::string_view path) {
  return is_json_call(path)
         && (path.ends_with("/lock/lock") || path.ends_with("/election/campaign")
             || path.ends_with("/election/observe"));
}

std::string status_text(unsigned status) {
  const auto reason = obsolete_reason(static_cast<boost::beast::http::status>(status));
  return std::to_string(status) + " " + std::string{reason};
}

http_response plain_refusal(call_id call, unsigned status, std::string text) {
  return {.call = call,
          .status = status,
          .content_type = "text/plain; charset=utf-8",
          .headers = {{"X-Content-Type-Options", "nosniff"}},
          .body = std::move(text),
          .cross_origin = false};
}

std::vector<http_header> response_fields(const http_response& response,
                                         std::string_view allowed_origin,
                                         std::optional<std::int64_t> unix_seconds) {
  std::vector<http_header> result;
  if (!response.content_type.empty())
    result.emplace_back("Content-Type", response.content_type);
  result.insert(result.end(), response.headers.begin(), response.headers.end());
  if (response.cross_origin && !allowed_origin.empty()) {
    result.emplace_back("Access-Control-Allow-Headers", "accept, content-type, authorization");
    result.emplace_back("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
    result.emplace_back("Access-Control-Allow-Origin", allowed_origin);
  }
  if (unix_seconds)
    result.emplace_back("Date", http_date(*unix_seconds));
  if (!response.body_goes_on && response.status != 204 && response.status != 304)
    result.emplace_back("Content-Length", std::to_string(response.body_size()));
  return result;
}

} // namespace troupe
