#include "test/apps/troupe/options_fixture.hpp"

#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <unistd.h>

namespace troupe::options {
namespace {

using testing::HasSubstr;
using namespace std::chrono_literals;

class config_file : public testing::Test {
protected:
  config_file()
      : path_{std::filesystem::temp_directory_path()
              / ("troupe-config-" + std::to_string(getpid()) + ".yaml")} {}

  ~config_file() override {
    std::filesystem::remove(path_);
  }

  outcome read_file(const std::string& content, std::vector<std::string> more = {},
                    const environment& variables = {}) {
    std::ofstream{path_} << content;
    more.push_back("--config-file=" + path_.string());
    return read(more, variables);
  }

  std::filesystem::path path_;
};

TEST_F(config_file, has_the_names_of_flags_as_keys) {
  auto end = read_file(R"(
# a comment
name: m1
data-dir: /data
heartbeat-interval: 200
election-timeout: 2000
quota-backend-bytes: -1
strict-reconfig-check: false
listen-client-urls: http://127.0.0.1:1379,http://127.0.0.1:2379
advertise-client-urls: http://h:2379
log-outputs: [stderr, /tmp/x.log]
auto-compaction-mode: revision
auto-compaction-retention: 1000
wal-dir:
)");
  ASSERT_EQ(end.exit_code, 0) << end.error;
  const auto& server = end.result.server;
  EXPECT_EQ(server.node.name, "m1");
  EXPECT_EQ(server.node.data_dir, "/data");
  EXPECT_EQ(server.node.heartbeat_interval_ms, 200U);
  EXPECT_EQ(server.node.quota_bytes, -1);
  EXPECT_EQ(server.node.listen_client,
            (std::vector<listen_address>{{"127.0.0.1", 1379}, {"127.0.0.1", 2379}}));
  EXPECT_EQ(server.log.outputs, (std::vector<std::string>{"stderr", "/tmp/x.log"}));
  EXPECT_EQ(server.node.auto_compaction.revisions, 1000);
}

TEST_F(config_file, may_be_json) {
  auto end = read_file(R"({"name": "m1", "max-txn-ops": 5, "client-transport-security": {}})");
  ASSERT_EQ(end.exit_code, 0) << end.error;
  EXPECT_EQ(end.result.server.node.max_txn_ops, 5U);
}

TEST_F(config_file, takes_durations_in_nanoseconds_or_with_a_unit) {
  auto end = read_file("grpc-keepalive-interval: 600000000000\n");
  ASSERT_EQ(end.exit_code, 0) << end.error;
  EXPECT_EQ(end.result.server.node.keepalive.interval, 10min);
  for (const std::string form : {"10m", "6e+11"})
    EXPECT_EQ(read_file("grpc-keepalive-interval: " + form).result.server.node.keepalive.interval,
              10min);
}

TEST_F(config_file, silences_flags_and_variables) {
  auto end = read_file("name: file\n", {"--name=flag", "--data-dir=/d"},
                       {{"ETCD_NAME", "variable"}, {"ETCD_HEARTBEAT_INTERVAL", "abc"}});
  ASSERT_EQ(end.exit_code, 0) << end.error;
  EXPECT_EQ(end.result.server.node.name, "file");
  EXPECT_EQ(
    noted(end.result.server, "these flags are ignored because --config-file is set", "flags"),
    (std::vector<std::string>{"data-dir", "name"}));
}

TEST_F(config_file, refuses_to_drop_a_security_flag_or_variable) {
  const std::string refusal = "--trusted-ca-file is set as a flag or variable";
  EXPECT_TRUE(read_file("name: a\n", {"--trusted-ca-file=a"}).error.contains(refusal));
  EXPECT_TRUE(read_file("name: a\n", {}, {{"ETCD_TRUSTED_CA_FILE", "a"}}).error.contains(refusal));
  EXPECT_EQ(read_file("name: a\n", {}, {{"ETCD_CLIENT_CERT_AUTH", "false"}}).error, "");
  EXPECT_EQ(
    read_file("client-transport-security: {trusted-ca-file: b}\n", {"--trusted-ca-file=a"}).error,
    "");
}

TEST_F(config_file, can_be_named_by_a_variable) {
  std::ofstream{path_} << "name: file\n";
  EXPECT_EQ(accept({}, {{"ETCD_CONFIG_FILE", path_.string()}}).node.name, "file");
  EXPECT_EQ(accept({}, {{"TROUPE_CONFIG_FILE", path_.string()}}).node.name, "file");
}

TEST_F(config_file, configures_tls_in_a_section_for_each_port) {
  const auto end = read_file(R"(
listen-client-urls: https://127.0.0.1:1
listen-peer-urls: https://127.0.0.1:2
cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]
client-transport-security:
  cert-file: c
  key-file: k
  trusted-ca-file: a
  client-cert-auth: true
  allowed-cn: [x, y]
peer-transport-security:
  auto-tls: true
)");
  ASSERT_EQ(end.exit_code, 0) << end.error;
  const auto& node = end.result.server.node;
  EXPECT_TRUE(node.client_cert_auth);
  EXPECT_EQ(node.client_tls->ca, "a");
  EXPECT_THAT(node.client_tls->allowed_common_names, testing::ElementsAre("x", "y"));
  EXPECT_TRUE(node.client_tls->allowed_hosts.empty());
  EXPECT_TRUE(node.peer_tls->self_signed);
  EXPECT_EQ(node.peer_tls->cipher_suites.size(), 1U);
}

TEST_F(config_file, what_is_said_of_clients_does_not_open_the_peer_port) {
  const std::string peers = "listen-peer-urls: https://127.0.0.1:1\n"
                            "initial-advertise-peer-urls: https://127.0.0.1:1\n"
                            "initial-cluster: default=https://127.0.0.1:1\n"
                            "peer-transport-security:\n"
                            "  cert-file: c\n  key-file: k\n  trusted-ca-file: a\n";
  const std::string skip = "skip-client-san-verification: true\n";
  std::ofstream{path_} << peers << "client-transport-security:\n  " << skip;
  EXPECT_TRUE(accept({"--config-file", path_.string()}).node.peer_tls->clients_at_home);
  std::ofstream{path_} << peers << "  " << skip;
  EXPECT_FALSE(accept({"--config-file", path_.string()}).node.peer_tls->clients_at_home);
}

TEST_F(config_file, refuses_what_cannot_be_read) {
  EXPECT_THAT(read_file("name: [\n").error, HasSubstr("configuration file"));
  EXPECT_THAT(read_file("- a\n- b\n").error, HasSubstr("expected a mapping"));
  EXPECT_THAT(read_file("name: {a: b}\n").error, HasSubstr("must be a single value"));
  EXPECT_THAT(read_file("heartbeat-interval: x\n").error,
              HasSubstr("invalid value \"x\" for \"heartbeat-interval\": parse error"));
  auto absent = read({"--config-file", "/nonexistent/x.yaml"});
  EXPECT_EQ(absent.exit_code, 1);
  EXPECT_THAT(absent.error, HasSubstr("/nonexistent/x.yaml"));
}

TEST_F(config_file, needs_no_advertised_urls_beside_listeners) {
  // etcd asks for them on the command line only.
  EXPECT_EQ(read_file("listen-client-urls: http://127.0.0.1:1\n").exit_code, 0);
}

} // namespace
} // namespace troupe::options
