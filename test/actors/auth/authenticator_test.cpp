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

bool accepts(authenticator& tokens, const std::string& token) {
  const auto metadata = std::make_shared<const call_metadata>(call_metadata{.token = token});
  return tokens.identify(metadata, {})->proven_by == caller::proof::simple_token;
}

TEST(authenticator, a_login_that_is_applied_late_expires_as_if_applied_at_once) {
  authenticator tokens{{.idle_lifetime = 30s}};
  const auto old = make_simple_token(7, 1000);
  const auto recent = make_simple_token(8, 1020);
  tokens.set_unix_seconds(1040);
  for (const auto& token : {old, recent})
    tokens.add({fingerprint_of(token), "user"}, {});
  EXPECT_FALSE(accepts(tokens, old));
  EXPECT_FALSE(accepts(tokens, old.substr(0, old.find('-')) + "-1040"));
  EXPECT_TRUE(accepts(tokens, recent));
  EXPECT_EQ(index_of_simple_token(recent), 8U);
  tokens.set_unix_seconds(2000);
  EXPECT_TRUE(accepts(tokens, recent)) << "after its first use, only idle time counts";
}

TEST(authenticator, a_token_without_a_time_is_refused_if_its_login_was_replayed) {
  authenticator tokens{{}};
  tokens.set_unix_seconds(1000);
  tokens.add({fingerprint_of("abcdefghijklmnop.7"), "user"}, {}, /*is_replayed=*/true);
  tokens.add({fingerprint_of("abcdefghijklmnop.8"), "user"}, {}, /*is_replayed=*/false);
  EXPECT_FALSE(accepts(tokens, "abcdefghijklmnop.7"));
  EXPECT_TRUE(accepts(tokens, "abcdefghijklmnop.8"));
}

} // namespace troupe::auth::authenticator_tests
