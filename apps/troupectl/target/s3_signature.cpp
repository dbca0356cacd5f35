#include "apps/troupectl/target/s3_signature.hpp"

#include "actors/net/port/url_parts.hpp"
#include "actors/runtime/text/base64.hpp"
#include "apps/troupectl/encryption/age_primitives.hpp"
#include "apps/troupectl/target/backup_target.hpp"

#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <span>

namespace troupe::ctl {

namespace {

/// Returns an empty string if OpenSSL lacks the algorithm.
std::string digest_of(const EVP_MD* algorithm, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr);
  return {digest.begin(), digest.begin() + size};
}

std::string hex_digits_of(const std::string& bytes) {
  return fmt::format(
    "{:02x}",
    fmt::join(std::span{reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size()}, ""));
}

} // namespace

void sign_s3_request(s3_http_request& request, const s3_credentials& credentials,
                     const std::string& region, std::time_t now) {
  std::tm utc{};
  std::array<char, 32> stamp{};
  std::strftime(stamp.data(), stamp.size(), "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &utc));
  const std::string day{stamp.data(), 8};
  const auto url = split_url(request.url).value();
  const auto body_hash = hex_digits_of(digest_of(EVP_sha256(), request.body));
  auto& headers = request.headers;
  headers["host"] = url.authority();
  const bool is_google = headers.contains(google_generation_header);
  const std::string prefix = is_google ? "x-goog-" : "x-amz-";
  const std::string algorithm = is_google ? "GOOG4" : "AWS4";
  const std::array<std::string, 4> scope_parts{day, region, is_google ? "storage" : "s3",
                                               is_google ? "goog4_request" : "aws4_request"};
  headers[prefix + "content-sha256"] = body_hash;
  headers[prefix + "date"] = stamp.data();
  if (!credentials.session_token.empty())
    headers[prefix + "security-token"] = credentials.session_token;
  // Object Lock requires this checksum. In FIPS mode OpenSSL has no MD5.
  if (request.method == "PUT")
    if (const auto md5 = digest_of(EVP_md5(), request.body); !md5.empty())
      headers["content-md5"] = encode_base64(md5);

  std::string lines, names;
  for (const auto& [name, value] : headers) {
    // Proxies may change the other headers.
    if (name != "host" && name != "content-md5" && !name.starts_with(prefix))
      continue;
    lines += name + ":" + value + "\n";
    names += (names.empty() ? "" : ";") + name;
  }
  const auto path = url.rest.substr(url.authority().size());
  const auto canonical =
    fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path.empty() ? "/" : path, request.query,
                lines, names, body_hash);
  const auto scope = fmt::format("{}", fmt::join(scope_parts, "/"));
  auto key = algorithm + credentials.secret_key;
  for (const auto& step : scope_parts)
    key = age::hmac(key, step);
  const auto signature =
    age::hmac(key, fmt::format("{}-HMAC-SHA256\n{}\n{}\n{}", algorithm, stamp.data(), scope,
                               hex_digits_of(digest_of(EVP_sha256(), canonical))));
  headers["authorization"] =
    fmt::format("{}-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}", algorithm,
                credentials.access_key, scope, names, hex_digits_of(signature));
}

} // namespace troupe::ctl
