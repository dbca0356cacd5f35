#include "actors/node/wiring/core_settings.hpp"
#include "storage/auth/auth_commands.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(core_settings, prioritizes_only_lease_revocations_and_only_on_request) {
  node_config config;
  opened_data data;
  data.quarantine.emplace(); // A quarantined member needs no store.
  EXPECT_EQ(member_config_of(config, data).core.has_priority, nullptr);
  config.prioritize_revocations = true;
  const auto has_priority = member_config_of(config, data).core.has_priority;
  ASSERT_NE(has_priority, nullptr);
  for (const auto kind : {command_kind::lease_revoke, command_kind::lease_grant}) {
    const bool revokes = kind == command_kind::lease_revoke;
    EXPECT_EQ(has_priority(encode_command(kind, "")), revokes);
    EXPECT_EQ(has_priority(auth::encode_with_caller({}, kind, "")), revokes);
  }
}

} // namespace
} // namespace troupe
