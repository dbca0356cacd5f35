// Fuzzes JWT verification. An input is tried as a whole token and as a signature, which must fail.
// Its first line and the rest are then signed as header and claims, to reach the JSON parser.

#include "actors/auth/jwt.hpp"
#include "messages/ensure.hpp"
#include "test/actors/auth/jwt_fixture.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <openssl/err.h>
#include <string>
#include <vector>

namespace {

using namespace troupe;
using namespace troupe::auth;

struct codecs {
  codecs() {
    const test_keys::key_directory files;
    hmac_key = std::make_shared<const jwt_key>("HS256", files.write("secret", "secret"), "");
    hmac = jwt_codec{hmac_key, std::chrono::minutes{5}};
    all.push_back(hmac);
    for (const auto& [method, type] :
         {std::pair{"PS256", "RSA-2048"}, {"ES256", "P-256"}, {"EdDSA", "ED25519"}}) {
      files.generate(type, type);
      all.emplace_back(std::make_shared<const jwt_key>(method, files.path(type), ""),
                       std::chrono::minutes{5});
    }
  }

  std::shared_ptr<const jwt_key> hmac_key;
  jwt_codec hmac;
  std::vector<jwt_codec> all;
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const codecs fixed;
  const std::string input{data, data + size};
  const auto& codec = fixed.all[std::hash<std::string>{}(input) % fixed.all.size()];
  ensure(!codec.verify(input), "an unsigned token is rejected");
  ensure(!codec.verify("e30.e30." + test_keys::base64url(input)), "a bad signature is rejected");
  ensure(ERR_peek_error() == 0, "OpenSSL's error queue is left empty");

  const auto header = input.substr(0, input.find('\n'));
  const auto claims = fixed.hmac.verify(
    test_keys::signed_token(*fixed.hmac_key, header, input.substr(header.size())));
  if (!claims)
    return 0;
  // Escapes can make a name six times as long, and base64 adds a third.
  if (claims->user.size() < max_jwt_bytes / 10) {
    const auto again = fixed.hmac.verify(fixed.hmac.sign(claims->user, claims->revision, 0));
    ensure(again && again->user == claims->user && again->revision == claims->revision,
           "accepted claims survive a round trip");
  }
  return 0;
}
