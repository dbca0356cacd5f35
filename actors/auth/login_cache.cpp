#include "actors/auth/login_cache.hpp"

#include "actors/auth/authenticator.hpp"

namespace troupe::auth {

// Each token has 91 random bits.
login_cache::login_cache() : key_(make_simple_token(0) + make_simple_token(0)) {}

std::string login_cache::digest_of(std::string_view name, std::string_view password) const {
  return fingerprint_of((key_ + fingerprint_of(name)).append(password));
}

void login_cache::look_up(password_job& login, time_point now, std::int64_t unix_seconds) const {
  const auto found = entries_.find(login.digest);
  if (found == entries_.end() || !login.account)
    return;
  const auto& known = found->second;
  login.verified = now < known.expires && known.account.lock() == login.account;
  if (login.verified && known.auth_revision == login.command.login().auth_revision()
      && known.signed_unix_seconds >= unix_seconds)
    login.token = known.jwt;
}

void login_cache::add(const password_job& login, time_point now) {
  if (!login.verified && entries_.size() < max_entries)
    entries_[login.digest] = {login.account, now + lifetime};
  const auto found = entries_.find(login.digest);
  if (found == entries_.end() || !login.command.login().token_fingerprint().empty())
    return;
  found->second.jwt = login.token;
  found->second.auth_revision = login.command.login().auth_revision();
  found->second.signed_unix_seconds = login.signed_unix_seconds;
}

void login_cache::on_tick(time_point now) {
  if (now < next_sweep_)
    return;
  next_sweep_ = now + std::chrono::seconds{10};
  std::erase_if(entries_, [now](const auto& each) {
    return each.second.expires <= now || each.second.account.expired();
  });
}

} // namespace troupe::auth
