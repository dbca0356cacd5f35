#include "actors/api/v2/token_cache.hpp"

#include "actors/auth/authenticator.hpp"
#include "actors/runtime/text/base64.hpp"
#include "actors/runtime/text/utf8.hpp"

#include <boost/beast/core/string.hpp>
#include <utility>

namespace troupe::v2_http {

std::optional<basic_credentials> parse_basic_credentials(std::string_view authorization) {
  constexpr std::string_view scheme = "Basic ";
  if (!boost::beast::iequals(std::string{authorization.substr(0, scheme.size())},
                             std::string{scheme}))
    return std::nullopt;
  const auto text = decode_base64(authorization.substr(scheme.size())).value_or("");
  const auto colon = text.find(':');
  if (colon == std::string::npos || !is_utf8(text))
    return std::nullopt;
  return basic_credentials{text.substr(0, colon), text.substr(colon + 1)};
}

token_cache::token_cache() : salt_(auth::make_simple_token(0)) {}

std::string token_cache::key_of(const basic_credentials& credentials) const {
  return auth::fingerprint_of(salt_ + credentials.user + ':' + credentials.password);
}

const login* token_cache::find(const std::string& key) const {
  const auto found = logins_.find(key);
  return found == logins_.end() ? nullptr : &found->second;
}

void token_cache::add(const std::string& key, login value) {
  if (logins_.size() >= max_entries) {
    const auto next = logins_.lower_bound(key);
    logins_.erase(next == logins_.end() ? logins_.begin() : next);
  }
  logins_.insert_or_assign(key, std::move(value));
}

void token_cache::invalidate(const std::string& key, const std::string& token) {
  if (const auto* known = find(key); known != nullptr && known->token == token)
    logins_.erase(key);
}

} // namespace troupe::v2_http
