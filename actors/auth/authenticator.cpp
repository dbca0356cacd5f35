#include "actors/auth/authenticator.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <charconv>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <utility>

namespace troupe::auth {

namespace {

constexpr std::size_t token_letters = 16;
constexpr std::chrono::seconds sweep_interval{10};

} // namespace

std::string fingerprint_of(std::string_view token) {
  // Fetching the algorithm costs more than hashing a token.
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  ensure(EVP_Digest(token.data(), token.size(), reinterpret_cast<unsigned char*>(digest.data()),
                    nullptr, sha256, nullptr)
           == 1,
         "SHA-256 is available");
  return digest;
}

std::string make_simple_token(std::uint64_t index, std::int64_t unix_seconds) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  std::string token;
  while (token.size() < token_letters) {
    unsigned char byte = 0;
    ensure(RAND_priv_bytes(&byte, 1) == 1, "the system has a random generator");
    // Rejection sampling keeps the letters uniform.
    if (const auto letter = byte % 64U; letter < letters.size())
      token.push_back(letters[letter]);
  }
  return token + '.' + std::to_string(index) + '-' + std::to_string(unix_seconds);
}

std::uint64_t index_of_simple_token(std::string_view token) {
  std::uint64_t index = 0;
  if (token.size() > token_letters && token[token_letters] == '.')
    std::from_chars(token.data() + token_letters + 1, token.data() + token.size(), index);
  return index;
}

caller_ptr authenticator::identify(const std::shared_ptr<const call_metadata>& metadata,
                                   time_point now) {
  if (!metadata || (metadata->token.empty() && metadata->common_name.empty() && !metadata->trusted))
    return nullptr;
  if (metadata == last_metadata_ && now == last_time_)
    return last_caller_;
  caller found;
  if (metadata->trusted)
    found.proven_by = caller::proof::trusted;
  else if (!metadata->token.empty())
    found = identify_token(metadata->token, now);
  else if (!metadata->from_gateway)
    found = {.proven_by = caller::proof::certificate, .user = metadata->common_name};
  found.remote = metadata->remote;
  metadata->user.set(found.user);
  last_metadata_ = metadata;
  last_time_ = now;
  last_caller_ = std::make_shared<const caller>(std::move(found));
  return last_caller_;
}

caller authenticator::identify_token(std::string_view token, time_point now) {
  auto fingerprint = fingerprint_of(token);
  known_token* known = nullptr;
  if (const auto found = tokens_.find(fingerprint); found != tokens_.end())
    known = &found->second;
  else if (auto claims = verify(token, fingerprint))
    known = &insert(std::move(fingerprint), {std::move(*claims), now});
  if (known == nullptr
      || (settings_.jwt ? !known->claims.valid_at(unix_seconds_)
                        : is_idle(*known, now) || is_stale(*known, token)))
    return {.proven_by = caller::proof::invalid_token};
  known->last_used = now;
  known->was_used = true;
  return {.proven_by = settings_.jwt ? caller::proof::jwt : caller::proof::simple_token,
          .user = known->claims.user,
          .token_revision = known->claims.revision};
}

std::optional<jwt_claims> authenticator::verify(std::string_view token,
                                                const std::string& fingerprint) {
  if (!settings_.jwt || failures_in_tick_ >= settings_.max_failures_per_tick
      || forged_.contains(fingerprint))
    return std::nullopt;
  auto claims = settings_.jwt->verify(token);
  if (!claims) {
    ++failures_in_tick_;
    forged_.insert(fingerprint);
  }
  return claims;
}

std::chrono::seconds authenticator::time_to_live(std::string_view token) const {
  const auto found = tokens_.find(fingerprint_of(token));
  if (found == tokens_.end())
    return {};
  const auto& expires = found->second.claims.expires;
  if (!expires)
    return settings_.idle_lifetime;
  // `unix_seconds_` is rounded down, and up to a tick old.
  return std::chrono::seconds{std::max<std::int64_t>(*expires - unix_seconds_ - 2, 0)};
}

void authenticator::add(const issued_token& token, time_point now, bool is_replayed) {
  // A member that uses JWTs would accept it for good.
  if (settings_.jwt)
    return;
  insert(token.fingerprint,
         {{.user = token.user, .revision = token.auth_revision}, now, is_replayed});
  last_metadata_.reset();
}

authenticator::known_token& authenticator::insert(std::string fingerprint, known_token token) {
  if (tokens_.size() >= settings_.max_tokens && !tokens_.empty()) {
    const auto next = tokens_.lower_bound(fingerprint);
    tokens_.erase(next == tokens_.end() ? tokens_.begin() : next);
  }
  return tokens_.insert_or_assign(std::move(fingerprint), std::move(token)).first->second;
}

bool authenticator::is_idle(const known_token& token, time_point now) const {
  return std::chrono::floor<std::chrono::seconds>(now - token.last_used) >= settings_.idle_lifetime;
}

// A member that is new, was down or was cut off applies a login long after it happened.
bool authenticator::is_stale(const known_token& known, std::string_view token) const {
  if (known.was_used)
    return false;
  const auto dash = token.find('-');
  if (dash == std::string_view::npos) // Members of version 0.6 and earlier add no time.
    return known.is_replayed;
  std::int64_t issued = 0;
  std::from_chars(token.data() + dash + 1, token.data() + token.size(), issued);
  return unix_seconds_ - issued > settings_.idle_lifetime.count();
}

void authenticator::on_tick(time_point now) {
  failures_in_tick_ = 0;
  if (now < next_sweep_)
    return;
  forged_.clear();
  next_sweep_ = now + sweep_interval;
  std::erase_if(tokens_, [&](const auto& entry) { return is_idle(entry.second, now); });
}

} // namespace troupe::auth
