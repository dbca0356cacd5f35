// Gives etcd_exchange_test.py access to the password and token code. A failed check exits with 1.
//
// usage: auth_crypto_tool hash PASSWORD | check PASSWORD HASH
//                       | sign AUTH_TOKEN_OPTION USER REVISION | verify AUTH_TOKEN_OPTION TOKEN

#include "actors/auth/jwt.hpp"
#include "actors/auth/password.hpp"

#include <ctime>
#include <iostream>
#include <string>
#include <vector>

int main(int argc, char** argv) {
  using namespace troupe::auth;
  const std::vector<std::string> arguments{argv + 1, argv + argc};
  const auto& command = arguments.at(0);
  if (command == "check")
    return verify_password(arguments.at(1), arguments.at(2)) ? 0 : 1;
  if (command == "hash") {
    std::cout << hash_password(arguments.at(1), 4);
    return 0;
  }
  const auto codec = make_jwt_codec(arguments.at(1));
  const auto now = std::time(nullptr);
  if (command == "sign") {
    std::cout << codec->sign(arguments.at(2), std::stoull(arguments.at(3)), now);
    return 0;
  }
  const auto claims = codec->verify(arguments.at(2));
  if (!claims || !claims->valid_at(now))
    return 1;
  std::cout << claims->revision << ' ' << claims->user;
}
