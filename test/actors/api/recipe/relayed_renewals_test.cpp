#include "actors/api/recipe/relayed_renewals.hpp"
#include "messages/proto/relay.pb.h"

#include <gtest/gtest.h>

namespace troupe::recipe {
namespace {

TEST(relayed_renewals, limits_unanswered_renewals_even_after_their_streams_are_canceled) {
  using what = call_event::what;
  troupepb::RenewalRequest request;
  request.set_token(std::string(1'000'000, 't'));
  const blob body{request.SerializeAsString()};
  relayed_renewals renewals;
  std::int32_t streams = 0;
  std::int32_t started = 0;
  // Sends ten renewals on a new stream, cancels it, and returns how many were accepted.
  const auto burst = [&] {
    const call_id call{.stream = ++streams};
    recipe_output out;
    renewals.on({.kind = what::open, .call = call}, {}, out);
    for (int i = 0; i < 10; ++i)
      renewals.on({.kind = what::message, .call = call, .body = body}, {.stream = ++started}, out);
    renewals.on({.kind = what::cancel, .call = call}, {}, out);
    for (const auto& answer : out.answers)
      EXPECT_TRUE(!answer.ends && answer.message.view().ends_with("too many requests"));
    return 10 - std::ssize(out.answers);
  };
  for (int i = 0; i < 8; ++i)
    EXPECT_EQ(burst(), 8);
  EXPECT_EQ(burst(), 3);
  EXPECT_EQ(burst(), 0);
  recipe_output out;
  renewals.on(refuse_with({.stream = 1}, errc::timeout), out);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(burst(), 1);
}

} // namespace
} // namespace troupe::recipe
