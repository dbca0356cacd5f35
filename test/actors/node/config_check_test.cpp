#include "actors/node/config/config_check.hpp"
#include "actors/node/launch_error.hpp"

#include <functional>
#include <gmock/gmock.h>

namespace troupe {
namespace {

using testing::HasSubstr;

/// Returns why the default configuration is refused after `change`; empty if it is not.
std::string refusal_after(const std::function<void(node_config&)>& change) try {
  node_config config;
  change(config);
  check_config(config);
  return {};
} catch (const launch_error& error) {
  return error.what();
}

TEST(config_check, accepts_the_defaults) {
  EXPECT_EQ(refusal_after([](node_config&) {}), "");
}

// GHSA-pm3m-32r3-7mfh
TEST(config_check, refuses_negative_compaction_retention) {
  EXPECT_THAT(refusal_after([](auto& x) { x.auto_compaction.period = std::chrono::hours{-1}; }),
              HasSubstr("auto_compaction must not be negative"));
  EXPECT_THAT(refusal_after([](auto& x) { x.auto_compaction.revisions = -1; }),
              HasSubstr("auto_compaction must not be negative"));
}

// CVE-2022-34038
TEST(config_check, refuses_buffer_sizes_of_zero) {
  for (const auto size : {&node_config::log_segment_bytes, &node_config::memory_budget_bytes,
                          &node_config::snapshot_bytes_per_second})
    EXPECT_THAT(refusal_after([&](auto& x) { x.*size = 0; }), HasSubstr("greater than 0"));
  for (const auto size : {&node_config::max_request_bytes, &node_config::max_response_bytes,
                          &node_config::max_concurrent_streams, &node_config::snapshot_chunk_bytes})
    EXPECT_THAT(refusal_after([&](auto& x) { x.*size = 0; }), HasSubstr("greater than 0"));
}

TEST(config_check, refuses_client_certificates_that_no_listener_uses) {
  EXPECT_THAT(refusal_after([](auto& x) { x.client_tls.emplace(); }), HasSubstr("no listener"));
}

TEST(config_check, refuses_a_bcrypt_cost_that_bcrypt_refuses) {
  for (const std::uint32_t cost : {3U, 32U})
    EXPECT_THAT(refusal_after([&](auto& x) { x.bcrypt_cost = cost; }), HasSubstr("bcrypt_cost"));
}

TEST(config_check, refuses_a_tls_peer_listener_without_certificates) {
  EXPECT_THAT(refusal_after([](auto& x) { x.listen_peer.front().tls = true; }),
              HasSubstr("needs node_config::peer_tls"));
}

} // namespace
} // namespace troupe
