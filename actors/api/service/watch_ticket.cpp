#include "actors/api/service/watch_ticket.hpp"

#include "actors/auth/password.hpp"
#include "messages/ensure.hpp"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

namespace troupe::service {

std::string make_watch_ticket(const auth::auth_state& state, std::string_view name) {
  const auto* owner = state.find_user(name);
  // A hash that was imported from etcd may be any text, and so be guessable.
  constexpr std::uint32_t any_cost = 31;
  std::string key;
  for (const auto* signer : {owner, state.find_user(auth::root_user)})
    if (key.empty() && signer != nullptr && auth::is_bcrypt_hash(signer->password_hash, any_cost))
      key = signer->password_hash;
  // Also computed for an unknown user, so that the response time does not reveal user names.
  const auto text = "watch ticket 1 " + std::to_string(state.disabled_revision) + ' '
                    + std::to_string(owner != nullptr ? owner->password_revision : 0) + ' '
                    + std::string{name};
  std::string ticket(SHA256_DIGEST_LENGTH, '\0');
  ensure(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
              reinterpret_cast<const unsigned char*>(text.data()), text.size(),
              reinterpret_cast<unsigned char*>(ticket.data()), nullptr)
           != nullptr,
         "HMAC-SHA256 is available");
  ticket += name;
  return owner == nullptr || key.empty() ? std::string{} : ticket;
}

std::string user_of_watch_ticket(const auth::auth_state& state, std::string_view ticket) {
  if (ticket.size() <= SHA256_DIGEST_LENGTH)
    return {};
  const auto name = ticket.substr(SHA256_DIGEST_LENGTH);
  const auto valid = make_watch_ticket(state, name);
  return !valid.empty() && CRYPTO_memcmp(valid.data(), ticket.data(), SHA256_DIGEST_LENGTH) == 0
           ? std::string{name}
           : std::string{};
}

} // namespace troupe::service
