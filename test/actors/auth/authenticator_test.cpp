#include "actors/auth/authenticator.hpp"

#include <gtest/gtest.h>

namespace troupe::auth::authenticator_tests {

using namespace std::chrono_literals;

TEST(authenticator, a_full_table_drops_one_token_for_each_new_one) {
  authenticator tokens{{.idle_lifetime = 30s, .max_tokens = 3}};
  for (int i = 0; i < 20; ++i) {
    tokens.add({fingerprint_of(std::to_string(i)), "user"}, {});
    ASSERT_EQ(tokens.time_to_live(std::to_string(i)), 30s);
  }
  int known = 0;
  for (int i = 0; i < 20; ++i)
    known += tokens.time_to_live(std::to_string(i)) > 0s ? 1 : 0;
  EXPECT_EQ(known, 3);
}

} // namespace troupe::auth::authenticator_tests
