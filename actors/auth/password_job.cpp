#include "actors/auth/password_job.hpp"

#include "actors/auth/authenticator.hpp"
#include "actors/auth/password.hpp"

#include <tuple>
#include <utility>

namespace troupe::auth {

namespace {

errc log_in(password_job& job, const std::string& password, const password_settings& settings,
            std::int64_t unix_seconds) {
  // An empty password would admit anyone who knows the user's name.
  if (!job.account || job.account->password_hash.empty() || password.empty()) {
    std::ignore = hash_password("", settings.bcrypt_cost);
    return errc::auth_failed;
  }
  if (!job.verified && !verify_password(password, job.account->password_hash))
    return errc::auth_failed;
  auto& login = *job.command.mutable_login();
  if (!settings.jwt) {
    job.token = make_simple_token(job.applied_index, unix_seconds);
    login.set_token_fingerprint(fingerprint_of(job.token));
  } else if (settings.jwt->can_sign()) {
    job.token = settings.jwt->sign(login.user(), login.auth_revision(), unix_seconds);
    job.signed_unix_seconds = unix_seconds;
  } else {
    return errc::verify_only;
  }
  return errc::none;
}

} // namespace

void run(password_job& job, const password_settings& settings, std::int64_t unix_seconds) {
  const auto password = std::exchange(job.password, {});
  if (job.command.has_login())
    job.error = log_in(job, password, settings, unix_seconds);
  else if (job.command.has_user_add())
    job.command.mutable_user_add()->set_hashedpassword(
      hash_password(password, settings.bcrypt_cost));
  else
    job.command.mutable_user_change_password()->set_hashedpassword(
      hash_password(password, settings.bcrypt_cost));
}

} // namespace troupe::auth
