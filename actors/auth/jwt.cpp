#include "actors/auth/jwt.hpp"

#include "actors/auth/jwt_key.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/text/base64.hpp"
#include "actors/runtime/text/go_duration.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe::auth {

namespace {

using nlohmann::json;
using option_map = std::map<std::string, std::string>;

constexpr std::chrono::minutes default_jwt_ttl{5};

/// Converts between the standard base64 alphabet and that of URLs, in either direction.
std::string swap_alphabet(std::string text) {
  constexpr std::string_view from = "+/-_", to = "-_+/";
  for (char& each : text)
    if (const auto at = from.find(each); at != std::string_view::npos)
      each = to[at];
  return text;
}

std::string encode_segment(std::string_view bytes) {
  return swap_alphabet(encode_unpadded_base64(bytes));
}

/// Returns an empty string unless `text` is canonical base64url without padding.
std::string decode_segment(std::string_view text) {
  return decode_unpadded_base64(swap_alphabet(std::string{text})).value_or("");
}

/// If the segment is not a JSON object, `find` finds nothing in the result.
json parse_segment(std::string_view text) {
  return json::parse(decode_segment(text), nullptr, /*allow_exceptions=*/false);
}

std::optional<std::string> string_field(const json& object, const char* name) {
  const auto field = object.find(name);
  if (field == object.end() || !field->is_string())
    return std::nullopt;
  return field->get<std::string>();
}

std::optional<std::uint64_t> revision_field(const json& claims) {
  const auto field = claims.find("revision");
  if (field == claims.end() || !field->is_number())
    return std::nullopt;
  if (field->is_number_unsigned())
    return field->get<std::uint64_t>();
  const auto number = field->get<double>();
  if (number < 0 || number >= 0x1p64)
    return std::nullopt;
  return static_cast<std::uint64_t>(number);
}

/// Reads an optional time. As in etcd, a fraction is dropped and 0 counts as absent.
/// @returns false if the field is not a number.
bool read_time_field(const json& claims, const char* name, std::optional<std::int64_t>& seconds) {
  const auto field = claims.find(name);
  if (field == claims.end())
    return true;
  if (!field->is_number())
    return false;
  if (const auto number = field->get<double>(); number != 0)
    seconds = static_cast<std::int64_t>(std::clamp(number, -0x1p62, 0x1p62));
  return true;
}

/// Parses ",name=value" repeatedly. Errors do not quote `text`, which may hold a misplaced secret.
option_map parse_token_options(std::string_view text) {
  option_map options;
  while (!text.empty()) {
    text.remove_prefix(1);
    const auto pair = text.substr(0, text.find(','));
    text.remove_prefix(pair.size());
    if (std::ranges::count(pair, '=') != 1)
      throw std::invalid_argument{"option " + std::to_string(options.size() + 1)
                                  + " does not have the form name=value"};
    const std::string name{pair.substr(0, pair.find('='))};
    if (!options.emplace(name, pair.substr(name.size() + 1)).second)
      throw std::invalid_argument{"option " + name + " is given twice"};
  }
  return options;
}

/// Removes an option and returns its value, which is empty if the option is absent.
std::string take_option(option_map& options, const std::string& name) {
  const auto option = options.extract(name);
  return option ? option.mapped() : std::string{};
}

std::chrono::seconds parse_ttl(const std::string& text) {
  if (text.empty())
    return default_jwt_ttl;
  const auto ttl = parse_duration(text);
  if (!ttl || ttl->count() <= 0)
    throw std::invalid_argument{"ttl must be a positive duration such as 5m, not \"" + text + '"'};
  const auto whole = std::chrono::floor<std::chrono::seconds>(*ttl);
  return std::max(whole, std::chrono::seconds{1});
}

} // namespace

jwt_codec::jwt_codec(std::shared_ptr<const jwt_key> key, std::chrono::seconds ttl)
    : key_{std::move(key)}, ttl_{ttl} {}

bool jwt_codec::can_sign() const {
  return key_ && key_->can_sign();
}

std::string jwt_codec::sign(std::string_view user, std::uint64_t revision,
                            std::int64_t now_unix_seconds) const {
  ensure(can_sign(), "a JWT is signed only with a private key");
  const json header{{"alg", key_->method()}, {"typ", "JWT"}};
  const json claims{
    {"exp", now_unix_seconds + ttl_.count()}, {"revision", revision}, {"username", user}};
  const auto text = encode_segment(header.dump()) + '.' + encode_segment(claims.dump());
  return text + '.' + encode_segment(key_->sign(text));
}

std::optional<jwt_claims> jwt_codec::verify(std::string_view token) const {
  if (!key_ || token.size() > max_jwt_bytes || std::ranges::count(token, '.') != 2)
    return std::nullopt;
  const auto text = token.substr(0, token.rfind('.'));
  const auto header = text.substr(0, text.find('.'));
  // The configured method verifies, whatever the header names. Only signed text is parsed.
  if (!key_->verify(text, decode_segment(token.substr(text.size() + 1)))
      || string_field(parse_segment(header), "alg") != key_->method())
    return std::nullopt;
  const auto fields = parse_segment(text.substr(header.size() + 1));
  auto user = string_field(fields, "username");
  const auto revision = revision_field(fields);
  if (!user || !revision)
    return std::nullopt;
  jwt_claims claims{.user = std::move(*user), .revision = *revision};
  if (!read_time_field(fields, "exp", claims.expires)
      || !read_time_field(fields, "nbf", claims.not_before))
    return std::nullopt;
  return claims;
}

std::shared_ptr<const jwt_codec> make_jwt_codec(std::string_view auth_token_option) {
  const auto type = auth_token_option.substr(0, auth_token_option.find(','));
  auto options = parse_token_options(auth_token_option.substr(type.size()));
  if (type == "simple")
    return nullptr;
  if (type.empty())
    return std::make_shared<const jwt_codec>();
  if (type != "jwt")
    throw std::invalid_argument{"the token type must be simple or jwt, not \"" + std::string{type}
                                + '"'};
  const auto method = take_option(options, "sign-method");
  const auto private_file = take_option(options, "priv-key");
  const auto public_file = take_option(options, "pub-key");
  const auto ttl = parse_ttl(take_option(options, "ttl"));
  if (!options.empty())
    log::warn("unknown JWT options",
              {{"keys", std::ranges::to<std::vector>(std::views::keys(options))}});
  return std::make_shared<const jwt_codec>(
    std::make_shared<const jwt_key>(method, private_file, public_file), ttl);
}

} // namespace troupe::auth
