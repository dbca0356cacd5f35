#include "actors/relay/relay_settings.hpp"

#include <gtest/gtest.h>
#include <memory>

namespace troupe::relays {
namespace {

TEST(relay_settings, port_takes_member_settings_unless_the_relay_has_the_field) {
  const auto member = std::make_shared<node_config>();
  member->threads.inline_actors = false;
  member->max_request_bytes = 1;
  relay_config config;
  config.max_request_bytes = 2;
  config.member_settings = member;
  const auto port = port_config_of(config);
  EXPECT_FALSE(port.threads.inline_actors);
  EXPECT_EQ(port.max_request_bytes, 2U);
}

} // namespace
} // namespace troupe::relays
