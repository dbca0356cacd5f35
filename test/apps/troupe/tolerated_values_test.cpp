// Flags and variables with which etcd starts, although they are out of range or unused.

#include "storage/fs/temporary_directory.hpp"
#include "test/apps/troupe/options_fixture.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>

namespace troupe::options {
namespace {

using testing::ElementsAre;

TEST(tolerated_values, replaces_an_unusable_value_with_a_warning) {
  const auto used = [](std::vector<std::string> arguments) {
    return noted(accept(std::move(arguments)), "replaced an unusable value", "used");
  };
  for (const auto& [argument, value] : {std::pair{"--max-request-bytes=1073741824", "134217728"},
                                        {"--max-txn-ops=4294967296", "4294967295"},
                                        {"--auth-token-ttl=99999999999", "4294967295"},
                                        {"--max-learners=-1", "0"},
                                        {"--self-signed-cert-validity=3650", "1000"},
                                        {"--warning-apply-duration=-1s", "100ms"},
                                        {"--metrics=detailed", "basic"},
                                        {"--logger=capnslog", "zap"},
                                        {"--auto-compaction-retention=-5m", "0"},
                                        {"--auto-compaction-retention=99999999999", "0"}})
    EXPECT_THAT(used({argument}), ElementsAre(value)) << argument;
  EXPECT_THAT(used({"--auto-compaction-mode=revision", "--auto-compaction-retention=5m"}),
              ElementsAre("300000000000"));
  EXPECT_EQ(accept({"--max-request-bytes=1G"}).node.max_request_bytes, 128U << 20);
}

TEST(tolerated_values, reads_the_spellings_that_etcd_reads) {
  EXPECT_THAT(accept({"--cors=HTTP://a:1"}).node.cors, ElementsAre("http://a:1"));
  EXPECT_THAT(accept({"--log-outputs=file:///x.log"}).log.outputs, ElementsAre("/x.log"));
  EXPECT_EQ(accept({"--name=n", "--initial-cluster=default=http://localhost:2380"}).initial_cluster,
            "n=http://localhost:2380");
  EXPECT_THAT(
    accept({"--listen-peer-urls=http://0.0.0.0:7", "--initial-cluster=default=http://a:7"})
      .node.advertise_peer_urls,
    ElementsAre("http://a:7"));
}

TEST(tolerated_values, variable_of_a_removed_flag_may_hold_anything) {
  const auto options =
    accept({}, {{"ETCD_DEBUG", "no"}, {"ETCD_ENABLE_V2", "no"}, {"ETCD_PROXY", "on"}});
  EXPECT_THAT(noted(options, "unrecognized environment variable", "environment-variable"),
              testing::UnorderedElementsAre("ETCD_DEBUG", "ETCD_ENABLE_V2", "ETCD_PROXY"));
  EXPECT_TRUE(accept({}, {{"ETCD_ENABLE_V2", "True"}}).node.enable_v2);
  EXPECT_EQ(read({}, {{"ETCD_CLIENT_CERT_AUTH", "yes"}}).exit_code, 1);
}

TEST(tolerated_values, restart_ignores_invalid_bootstrap_flags) {
  const temporary_directory temporary{std::filesystem::temp_directory_path(), "troupe-restart-"};
  const auto& directory = temporary.path();
  std::ofstream{directory + "/identity"} << "x";
  for (const auto* unused : {"--initial-cluster=default=127.0.0.1:2380", "--initial-cluster=a",
                             "--discovery=https://discovery.example/1", "--name="}) {
    EXPECT_EQ(read({"--data-dir=" + directory + "/new", unused}).exit_code, 1) << unused;
    EXPECT_EQ(accept({"--name=n", "--data-dir=" + directory, unused}).notices.size(), 1U) << unused;
  }
  EXPECT_EQ(read({"--data-dir=" + directory, "--auto-rejoin", "--initial-cluster=a"}).exit_code, 1);
}

TEST(tolerated_values, lists_every_flag_without_effect) {
  const auto options = accept({"--debug", "--experimental-compaction-batch-limit=-1", "-v",
                               "--log-output=stdout", "--log-outputs=stderr"});
  EXPECT_THAT(noted(options, "these flags have no effect", "flags"),
              ElementsAre("debug", "experimental-compaction-batch-limit", "log-output", "v"));
}

TEST(tolerated_values, repeated_gates_add_up_and_have_an_effect_or_are_listed) {
  const auto options =
    accept({"--feature-gates=PriorityRequest=true,FastLeaseKeepAlive=false",
            "--feature-gates=SetMemberLocalAddr=true,LeaseCheckpointPersist=true",
            "--experimental-enable-lease-checkpoint",
            "--initial-advertise-peer-urls=http://10.0.0.1:2380"});
  EXPECT_TRUE(options.node.prioritize_revocations);
  EXPECT_EQ(options.node.peer_local_address, "10.0.0.1");
  EXPECT_THAT(noted(options, "these feature gates have no effect", "feature-gates"),
              ElementsAre("FastLeaseKeepAlive", "LeaseCheckpoint", "LeaseCheckpointPersist"));
}

} // namespace
} // namespace troupe::options
