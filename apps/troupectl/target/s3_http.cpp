#include "apps/troupectl/target/s3_http.hpp"

#include "actors/grpc/url_text.hpp"
#include "actors/net/tls/certificate_files.hpp"
#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/curl_library.hpp"
#include "apps/troupectl/target/s3_settings.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <fmt/format.h>
#include <openssl/ssl.h>
#include <sstream>
#include <utility>

namespace troupe::ctl {

namespace {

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

auto header_list_of(const s3_fields& headers) {
  curl_slist* list = nullptr;
  for (const auto& [name, value] : headers)
    if (list = libcurl().slist_append(list, (name + ": " + value).c_str()); list == nullptr)
      throw std::bad_alloc{};
  return std::unique_ptr<curl_slist, void (*)(curl_slist*)>{list, libcurl().slist_free_all};
}

CURLcode trust_system_cas(CURL*, void* context, void*) {
  for (const auto& each : tls::read_system_cas())
    X509_STORE_add_cert(SSL_CTX_get_cert_store(static_cast<SSL_CTX*>(context)), each.get());
  return CURLE_OK;
}

s3_fields response_headers_of(CURL* curl) {
  s3_fields headers;
  for (curl_header* each = nullptr;
       (each = libcurl().easy_nextheader(curl, CURLH_HEADER, -1, each)) != nullptr;)
    headers[boost::algorithm::to_lower_copy(std::string{each->name})] = each->value;
  return headers;
}

std::string error_code_of(std::string_view body) {
  const auto code = xml_element_text(body, "Code");
  return !code.empty() && code.size() <= 64 && std::ranges::all_of(code, is_plain_in_s3)
           ? code
           : "not an S3 response";
}

} // namespace

std::string s3_response::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::string s3_response::problem(std::initializer_list<std::string_view> secrets) const {
  constexpr std::size_t max_message_bytes = 500;
  if (status == 0)
    return error;
  auto message = xml_element_text(body, "Message");
  for (const auto secret : secrets)
    for (std::size_t at = 0; !secret.empty() && at < max_message_bytes
                             && (at = message.find(secret, at)) != message.npos;
         at += 3)
      message.replace(at, secret.size(), "***");
  return fmt::format("{} (HTTP {}){}{}", error, status, message.empty() ? "" : ": ",
                     safe_line(message.substr(0, max_message_bytes)));
}

s3_http::s3_http(std::string ca_file, std::function<bool()> canceled)
    : ca_file_(std::move(ca_file)), canceled_(std::move(canceled)),
      curl_(libcurl().easy_init(), libcurl().easy_cleanup) {
  if (curl_ == nullptr)
    throw target_error("cannot initialize libcurl");
}

s3_response s3_http::send(const s3_http_request& request) {
  auto* curl = curl_.get();
  const auto headers = header_list_of(request.headers);
  const auto url = request.url + (request.query.empty() ? "" : "?") + request.query;
  bounded_body body{.max_bytes = std::max(request.expected_bytes, max_document_bytes)};
  libcurl().easy_reset(curl);
  if (!ca_file_.empty())
    libcurl().easy_setopt(curl, CURLOPT_CAINFO, ca_file_.c_str());
  // libcurl knows only the CA file of the distribution that built it, and fails without that file.
  else if (libcurl().easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, trust_system_cas) == CURLE_OK)
    libcurl().easy_setopt(curl, CURLOPT_CAINFO, static_cast<const char*>(nullptr));
  if (request.bypasses_proxy)
    libcurl().easy_setopt(curl, CURLOPT_NOPROXY, "*");
  libcurl().easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  libcurl().easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, connect_timeout_s);
  libcurl().easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
  libcurl().easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, stall_timeout_s);
  libcurl().easy_setopt(curl, CURLOPT_TIMEOUT, request_timeout_s);
  libcurl().easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  libcurl().easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, poll_canceled);
  libcurl().easy_setopt(curl, CURLOPT_XFERINFODATA, &canceled_);
  libcurl().easy_setopt(curl, CURLOPT_WRITEFUNCTION, append_to_body);
  libcurl().easy_setopt(curl, CURLOPT_WRITEDATA, &body);
  libcurl().easy_setopt(curl, CURLOPT_URL, url.c_str());
  libcurl().easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  libcurl().easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (request.method == "PUT" || request.method == "POST") {
    libcurl().easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                          static_cast<curl_off_t>(request.body.size()));
    libcurl().easy_setopt(curl, CURLOPT_POSTFIELDS,
                          request.body.empty() ? "" : &request.body.front());
  }
  const auto result = libcurl().easy_perform(curl);
  if (result != CURLE_OK && result != CURLE_WRITE_ERROR)
    return {.error = libcurl().easy_strerror(result)};
  s3_response response{.headers = response_headers_of(curl), .body = std::move(body.bytes)};
  libcurl().easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
  if (result == CURLE_WRITE_ERROR)
    return {.status = response.status, .error = "response too large"};
  // A multipart upload can fail after its status was sent.
  if (response.status / 100 != 2 || (request.method == "POST" && response.body.contains("<Error>")))
    response.error = error_code_of(response.body);
  return response;
}

std::string encode_s3_query(const std::map<std::string, std::string>& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    query += (query.empty() ? "" : "&") + name + "=";
    append_percent_encoded(query, value, [](char c) { return c == '~' || is_plain_in_s3(c); });
  }
  return query;
}

std::string xml_element_text(std::string_view document, const std::string& tag) try {
  const auto start = document.find("<" + tag + ">");
  if (start == document.npos)
    return {};
  const auto rest = document.substr(start + tag.size() + 2);
  std::istringstream element{fmt::format("<a>{}</a>", rest.substr(0, rest.find('<')))};
  boost::property_tree::ptree parsed;
  boost::property_tree::read_xml(element, parsed);
  return parsed.get<std::string>("a");
} catch (const boost::property_tree::ptree_error&) {
  return {};
}

} // namespace troupe::ctl
