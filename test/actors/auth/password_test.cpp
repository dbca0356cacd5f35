#include "actors/auth/password.hpp"

#include <gtest/gtest.h>
#include <stdexcept>
#include <string>

namespace troupe::auth {

namespace {

using namespace std::string_literals;

TEST(password, verifies_only_the_hashed_password) {
  for (const auto& password : {""s, "secret"s, "pässwörd"s, std::string(72, 'x')}) {
    const auto hash = hash_password(password, 4);
    EXPECT_TRUE(verify_password(password, hash)) << password;
    EXPECT_FALSE(verify_password("y" + password, hash)) << password;
  }
}

TEST(password, salts_each_hash) {
  EXPECT_NE(hash_password("secret", 4), hash_password("secret", 4));
}

TEST(password, hashes_at_the_given_cost) {
  EXPECT_TRUE(hash_password("secret", 5).starts_with("$2b$05$"));
  for (const std::uint32_t cost : {0U, 3U, 32U})
    EXPECT_THROW(hash_password("secret", cost), std::invalid_argument) << cost;
}

TEST(password, refuses_to_set_more_than_72_bytes) {
  EXPECT_EQ(password_problem(""), "");
  EXPECT_EQ(password_problem(std::string(72, 'x')), "");
  EXPECT_EQ(password_problem(std::string(73, 'x')), "bcrypt: password length exceeds 72 bytes");
  EXPECT_THROW(hash_password(std::string(73, 'x'), 4), std::invalid_argument);
}

TEST(password, ignores_bytes_after_the_72nd_at_login) {
  const auto hash = hash_password(std::string(72, 'x'), 4);
  EXPECT_TRUE(verify_password(std::string(72, 'x') + std::string(100'000, 'y'), hash));
  EXPECT_FALSE(verify_password(std::string(71, 'x'), hash));
}

TEST(password, refuses_a_zero_byte) {
  EXPECT_EQ(password_problem("secret\0more"s), "bcrypt: password contains a zero byte");
  EXPECT_THROW(hash_password("secret\0more"s, 4), std::invalid_argument);
  EXPECT_FALSE(verify_password("secret\0more"s, hash_password("secret", 4)));
}

TEST(password, treats_all_bcrypt_prefixes_alike) {
  // libxcrypt's own $2a$ gives another digest for this password.
  const std::string password = "\xff\xff\xff";
  auto hash = hash_password(password, 4);
  for (const char variant : {'a', 'b', 'y'}) {
    hash[2] = variant;
    EXPECT_TRUE(verify_password(password, hash)) << variant;
  }
}

TEST(password, never_matches_a_malformed_hash) {
  const auto good = hash_password("secret", 4);
  const auto rest = good.substr(7);
  // The last three are a DES hash, an MD5 hash and libxcrypt's failure token.
  for (const auto& hash : {""s, good.substr(0, 29), good.substr(0, 59), good + ".",
                           good.substr(0, 59) + "!", good.substr(0, 59) + '\0', "$2x$04$" + rest,
                           "$2b$03$" + rest, "$2b$32$" + rest, "$2b$+4$" + rest, "$2b$04." + rest,
                           "abNANd1rDfiNc"s, "$1$ab$dslkcXxVH.x8LwW1W/oAB/"s, "*0"s}) {
    EXPECT_FALSE(is_bcrypt_hash(hash, 99)) << hash;
    EXPECT_FALSE(verify_password("secret", hash)) << hash;
  }
}

TEST(password, bounds_the_cost_of_a_given_hash) {
  const auto hash = "$2a$12$" + hash_password("secret", 4).substr(7);
  EXPECT_TRUE(is_bcrypt_hash(hash, 12));
  EXPECT_FALSE(is_bcrypt_hash(hash, 11));
}

} // namespace

} // namespace troupe::auth
