// The ways in which people and programs write a configuration file, and its errors and limits.

#include "apps/troupe/options/yaml_document.hpp"
#include "test/apps/troupe/options_fixture.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/split.hpp>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <set>
#include <unistd.h>

namespace troupe::options {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

class config_forms : public testing::Test {
protected:
  ~config_forms() override {
    std::filesystem::remove(config_path);
  }

  outcome load(const std::string& content) const {
    std::ofstream{config_path, std::ios::binary} << content;
    return read({"--config-file", config_path.string()});
  }

  server_options options_of(const std::string& content) const {
    const auto end = load(content);
    EXPECT_EQ(end.error, "") << content;
    return end.result.server;
  }

  node_config node_of(const std::string& content) const {
    return options_of(content).node;
  }

  std::vector<std::string> ignored_in(const std::string& content) const {
    return noted(options_of(content), "ignoring a key of the configuration file", "detail");
  }

  std::vector<std::string> errors_of(const std::string& content) const {
    const auto end = load(content);
    EXPECT_EQ(end.exit_code, 1);
    std::vector<std::string> result;
    boost::algorithm::split(result, end.error, [](char c) { return c == '\n'; });
    return result;
  }

  std::filesystem::path config_path =
    std::filesystem::temp_directory_path() / ("troupe-forms-" + std::to_string(getpid()) + ".yml");
};

std::string repeat_text(const std::string& text, std::size_t times) {
  std::string result;
  for (std::size_t i = 0; i < times; ++i)
    result += text;
  return result;
}

/// Encodes ASCII text in units of `width` bytes.
std::string widen_text(const std::string& text, std::size_t width, bool big_endian) {
  const std::string zeros(width - 1, '\0');
  std::string result;
  for (const char c : text)
    result += big_endian ? zeros + c : c + zeros;
  return result;
}

TEST_F(config_forms, reads_yaml_1_1_booleans) {
  for (const std::string yes : {"y", "yes", "Yes", "YES", "on", "ON", "True", "'true'"})
    EXPECT_TRUE(node_of("leader-lease-reads: " + yes).leader_lease_reads) << yes;
  for (const std::string no : {"N", "no", "No", "off", "Off", "FALSE"})
    EXPECT_FALSE(node_of("pre-vote: " + no).pre_vote) << no;
  EXPECT_THAT(load("pre-vote: nope").error, HasSubstr("expected true or false"));
}

TEST_F(config_forms, keeps_text_that_looks_like_another_type) {
  for (const std::string name : {"no", "007", "1.10", "1e3"})
    EXPECT_EQ(node_of("name: " + name).name, name);
  EXPECT_EQ(node_of("name: 'null'").name, "null");
  EXPECT_EQ(node_of("name: !!str ~").name, "~");
}

TEST_F(config_forms, reads_every_form_of_a_whole_number) {
  for (const std::string form :
       {"4294967296", "+4294967296", "4_294_967_296", "0x100000000", "040000000000",
        "0o40000000000", "4.294967296e+09", "4294967296.0", "'4294967296'", "4G", "4Gi", "4 GiB"})
    EXPECT_EQ(node_of("quota-backend-bytes: " + form).quota_bytes, 4294967296) << form;
  EXPECT_EQ(node_of("quota-backend-bytes: -1.0").quota_bytes, -1);
  EXPECT_EQ(node_of("max-txn-ops: 1e3").max_txn_ops, 1000U);
  for (const std::string bad : {"1.5", "1e30", ".inf", "nan", "-1", "1,000", "1k", "0x"})
    EXPECT_THAT(load("max-txn-ops: " + bad).error, HasSubstr("line 1: invalid value")) << bad;
}

TEST_F(config_forms, warns_of_an_octal_number) {
  const auto options = options_of("max-txn-ops: 0100\nmax-learners: 02\n");
  EXPECT_EQ(options.node.max_txn_ops, 64U);
  EXPECT_THAT(noted(options, "numbers with a leading zero are octal", "flags"),
              ElementsAre("max-txn-ops=64"));
}

TEST_F(config_forms, reads_folded_and_literal_text) {
  const auto options = options_of(R"(name: >
  m1
initial-advertise-peer-urls: |
  http://10.0.0.1:2380
initial-cluster: >
  m1=http://10.0.0.1:2380,
  m2=http://10.0.0.2:2380
host-whitelist: |
  a,
  b
)");
  EXPECT_EQ(options.node.name, "m1");
  EXPECT_EQ(options.initial_cluster, "m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380");
  EXPECT_THAT(options.node.host_whitelist, ElementsAre("a", "b"));
}

TEST_F(config_forms, gives_every_empty_value_its_default) {
  for (const std::string empty : {"", "~", "null", "''", "[]", "{}"}) {
    std::string content;
    for (const auto& section : flag_sections())
      for (const auto& one : section.flags)
        if (!std::set<std::string_view>{"name", "initial-cluster", "initial-cluster-token",
                                        "config-file", "help", "version", "check"}
               .contains(one.name))
          content += std::string{one.name} + ": " + empty + "\n";
    const auto options = options_of("name: m\n" + content);
    EXPECT_EQ(options.node.listen_client, node_config{}.listen_client) << empty;
    EXPECT_TRUE(options.node.pre_vote) << empty;
    EXPECT_TRUE(options.notices.size() == 1 && options.notices[0].at == log::level::info) << empty;
  }
}

TEST_F(config_forms, does_not_found_a_cluster_from_an_empty_template_variable) {
  EXPECT_THAT(load("name: m\ninitial-cluster: ''").error,
              HasSubstr("line 2: couldn't find local name"));
  EXPECT_THAT(errors_of("name: ''"), ElementsAre(HasSubstr("line 1: --name must not be empty")));
}

TEST_F(config_forms, accepts_zero_where_etcd_does) {
  const auto node = node_of(R"(
max-concurrent-streams: 0
max-learners: 0
compaction-batch-limit: 0
watch-progress-notify-interval: 0
grpc-keepalive-timeout: 0
self-signed-cert-validity: 0
listen-client-urls: https://127.0.0.1:1
client-transport-security: {auto-tls: true}
)");
  EXPECT_EQ(node.max_concurrent_streams, node_config{}.max_concurrent_streams);
  EXPECT_EQ(node.max_learners, 0U);
  EXPECT_EQ(node.watch_progress_notify_interval, 10min);
  EXPECT_EQ(node.keepalive.interval, 0s);
  EXPECT_TRUE(node.client_tls && node.client_tls->self_signed
              && node.client_tls->self_signed->validity_years == 1);
}

TEST_F(config_forms, reads_the_console_mode_also_as_a_yaml_boolean) {
  EXPECT_EQ(node_of("console: on").console, console_mode::on);
  EXPECT_EQ(node_of("console: true").console, console_mode::on);
  EXPECT_EQ(node_of("console: false").console, console_mode::off);
  EXPECT_EQ(node_of("console: loopback").console, console_mode::loopback);
}

TEST_F(config_forms, accepts_settings_of_features_that_are_not_in_use) {
  EXPECT_EQ(load(R"(
discovery-fallback: proxy
discovery-proxy: http://proxy.example:3128
proxy: false
tls-max-version: TLS1.3
log-rotation-config-json: not json
experimental-snapshot-catch-up-entries: 100
grpc-additional-server-options: null
discovery-config:
  token: ""
  client:
    endpoints: []
    dial-timeout: 2000000000
    max-request-bytes: 0
    secure: {cert: "", server-name: "", insecure-transport: true}
    auth: {username: "", password: ""}
)")
              .error,
            "");
}

TEST_F(config_forms, reads_any_line_ends_and_byte_order_marks) {
  const std::string text = "# member 2\nname: m2\nmax-txn-ops: 77\n";
  const auto crlf = boost::algorithm::replace_all_copy(text, "\n", "\r\n");
  for (const auto& form :
       {crlf, boost::algorithm::replace_all_copy(text, "\n", "\r"), "\xef\xbb\xbf" + crlf,
        "\xff\xfe" + widen_text(crlf, 2, false), "\xfe\xff" + widen_text(text, 2, true),
        "%YAML 1.1\n---\n" + text + "...\n", std::string{"Name:\tm2\nMAX-TXN-OPS: 77 # more"},
        std::string{"{\r\n\t\"name\":\"m2\",\r\n\t\"max-txn-ops\":77\r\n}"}}) {
    const auto node = node_of(form);
    EXPECT_EQ(node.name, "m2") << form;
    EXPECT_EQ(node.max_txn_ops, 77U) << form;
  }
  EXPECT_THAT(load("name: a\r\rpre-vote: b\r").error, HasSubstr("line 3: invalid value"));
}

TEST_F(config_forms, names_the_encoding_that_it_needs) {
  const auto at_line = [](const std::string& line) {
    return testing::AllOf(HasSubstr("configuration file, line " + line + ": "),
                          HasSubstr("save the file as UTF-8"));
  };
  for (const bool is_big_endian : {false, true}) {
    EXPECT_THAT(load(widen_text("name: a", 2, is_big_endian)).error, at_line("1"));
    EXPECT_THAT(load(widen_text("name: a", 4, is_big_endian)).error, at_line("1"));
  }
  for (const std::string start : {"\nname: a\n", "\r\nname: a\r\n", "\rname: a\r"})
    EXPECT_THAT(load(start + "# caf\xe9 au lait").error, at_line("3"));
  EXPECT_THAT(load(std::string{"name: a\r\n# \0", 12}).error, at_line("2"));
}

TEST_F(config_forms, does_not_show_a_password_that_looks_like_an_alias) {
  EXPECT_THAT(load("discovery-password: *secret\n").error,
              testing::AllOf(HasSubstr("has no anchor"), testing::Not(HasSubstr("secret"))));
}

TEST_F(config_forms, names_the_cause_of_an_unreadable_file) {
  EXPECT_THAT(load("socket-options:\n\treuse-port: true\n").error,
              testing::AllOf(HasSubstr("line 2: "), HasSubstr("a tab; indent with spaces")));
  EXPECT_THAT(
    load("```yaml\nname: a\n```\n").error,
    HasSubstr(
      "line 1: invalid YAML: found character that cannot start any token at column 1 while"));
  EXPECT_THAT(load(R"(data-dir: "d\0")").error, HasSubstr("contains a NUL"));
  EXPECT_THAT(ignored_in("{discovery-password:secret}"),
              ElementsAre("expected a colon and a space after \"discovery-password\""));
  EXPECT_THAT(load("ETCD_NAME=a\n").error, HasSubstr("\"key: value\""));
  EXPECT_THAT(ignored_in("\xc2\xa0name: a\n"),
              ElementsAre(HasSubstr(R"(unknown key "\xc2\xa0name")")));
  EXPECT_THAT(ignored_in("socket-options:\n  name: a\n"),
              ElementsAre(HasSubstr("belongs at the top level")));
  EXPECT_THAT(read({"--config-file", config_path.parent_path()}).error,
              HasSubstr("Is a directory"));
}

TEST_F(config_forms, follows_aliases_and_merge_keys) {
  const auto node = node_of(R"(
listen-client-urls: &urls [https://127.0.0.1:1]
advertise-client-urls: *urls
listen-peer-urls: https://127.0.0.1:2
client-transport-security: &tls
  cert-file: c
  key-file: k
  trusted-ca-file: a
peer-transport-security:
  <<: [{cert-file: first}, *tls]
  key-file: own
  allowed-cn: ["Example, Inc."]
)");
  EXPECT_THAT(node.advertise_client_urls, ElementsAre("https://127.0.0.1:1"));
  const auto peer = node.peer_tls.value_or(tls::tls_options{});
  EXPECT_EQ(peer.certificate, "first");
  EXPECT_EQ(peer.key, "own");
  EXPECT_EQ(peer.ca, "a");
  EXPECT_THAT(peer.allowed_common_names, ElementsAre("Example, Inc."));
}

TEST_F(config_forms, warns_of_text_that_does_not_count) {
  auto options = options_of("name: a\nname: b\n");
  EXPECT_EQ(options.node.name, "b");
  EXPECT_THAT(
    noted(options, "the configuration file repeats these keys; the last value counts", "keys"),
    ElementsAre("name (line 2)"));
  EXPECT_EQ(options_of("name: a\n---\n").notices.size(), 1U);
  EXPECT_THAT(noted(options_of("# nothing\n"), "the configuration file is empty", "path"),
              ElementsAre(config_path.string()));
}

TEST_F(config_forms, refuses_a_second_document) {
  EXPECT_THAT(errors_of("name: a\n---\nclient-transport-security: {trusted-ca-file: a}\n"),
              ElementsAre(HasSubstr("a second YAML document")));
}

TEST_F(config_forms, warns_of_keys_that_etcd_ignores) {
  EXPECT_THAT(ignored_in("election-timeuot: 5"),
              ElementsAre(R"(unknown key "election-timeuot"; did you mean "election-timeout"?)"));
  for (const auto* content :
       {"colour: [red]", "version: 3", "tls: &t {cert-file: c}\npeer-transport-security: {<<: *t}",
        "check: true", "debug: maybe", "log-package-levels: {a: b}", "proxy: on",
        "x-tls: {cert-file: c}", "tls: {enabled: no}", "cert-fiel: ''",
        "peer-transport-security: {insecure-skip-verify: true}",
        "client-transport-security: {skip-client-san-verification: true}",
        "client-transport-security: {ca-file: a, trusted-ca-file: b}"})
    EXPECT_EQ(ignored_in(content).size(), 1U) << content;
}

TEST_F(config_forms, applies_a_misplaced_security_setting_whose_meaning_is_clear) {
  const auto options = options_of(R"(
listen-client-urls: https://127.0.0.1:1
listen-peer-urls: https://127.0.0.1:2
client-transport-security: {cert-file: c, key-file: k, ca-file: a, cert-auth: true, crl-file: r}
peer-transport-security:
  cert-file: c
  key-file: k
  trusted-ca-file: right
  ca-file: wrong
  peer-client-cert-auth: true
  peer_cert_allowed_cn: member
  tls-min-version: TLS1.3
  skip-client-san-verification: false
peer-skip-client-san-verification: true
peer-trusted-ca-file: ""
)");
  const auto client = options.node.client_tls.value_or(tls::tls_options{});
  const auto peer = options.node.peer_tls.value_or(tls::tls_options{});
  EXPECT_TRUE(options.node.client_cert_auth);
  EXPECT_EQ(client.ca, "a");
  EXPECT_EQ(client.crl, "r");
  EXPECT_TRUE(peer.clients_at_home);
  EXPECT_EQ(peer.crl, "");
  EXPECT_EQ(peer.ca, "right");
  EXPECT_EQ(peer.min_version, tls::version::tls1_3);
  EXPECT_THAT(peer.allowed_common_names, ElementsAre("member"));
  EXPECT_THAT(
    noted(options, "applying a key of the configuration file that etcd ignores", "detail"),
    testing::Contains(R"("ca-file" is read as "client-transport-security.trusted-ca-file")"));
}

TEST_F(config_forms, refuses_an_unclear_security_setting) {
  EXPECT_THAT(load("peer-transport-security:\n  cert-fiel: x\n").error,
              HasSubstr(R"(line 2: unknown key "cert-fiel"; did you mean "cert-file"?)"));
  for (const auto* content :
       {"client-transport-securty: {auto-tls: true}", "allowed-cn: [a]", "authentication: true",
        "etcd: {peer: {trusted-ca-file: a}}", "client-ca-file: a", "cypher-suites: [a]",
        "{client-cert-auth:true}", "client-transport-security: {ca: a}",
        "client-transport-security: {peer-crl-file: r}", "ClientTLSInfo: {CRLFile: r}"})
    EXPECT_THAT(load(content).error, HasSubstr("a security setting is never ignored")) << content;
}

TEST_F(config_forms, reports_all_errors_with_their_lines) {
  EXPECT_THAT(errors_of(R"(log-level: loud
auth-tokn: d
max-txn-ops: many
heartbeat-interval: 900
peer-transport-security:
  auto-tls: perhaps
discovery: http://d
listen-client-urls: https://127.0.0.1:1
experimental-compact-hash-check-time: 0
)"),
              ElementsAre(StartsWith("configuration file, line 1: unrecognized level"),
                          StartsWith("configuration file, line 2: unknown key \"auth-tokn\""),
                          StartsWith("configuration file, line 3: invalid value \"many\""),
                          StartsWith("configuration file, line 4: --election-timeout[1000ms]"),
                          StartsWith("configuration file, line 6: invalid value \"perhaps\""),
                          StartsWith("configuration file, line 7: --discovery"),
                          StartsWith("configuration file, line 8: TLS key/cert"),
                          StartsWith("configuration file, line 9: --compact-hash-check-time")));
}

TEST_F(config_forms, omits_errors_that_follow_from_another) {
  EXPECT_THAT(errors_of("name: [a]\ninitial-cluster: a=http://localhost:2380\n"
                        "heartbeat-interval: 900\nelection-timeout: 9s\n"),
              ElementsAre(HasSubstr("line 1: "), HasSubstr("line 4: ")));
}

TEST_F(config_forms, counts_the_errors_beyond_a_hundred) {
  const auto errors = errors_of(repeat_text("pre-vote: 2\n", 130));
  EXPECT_EQ(errors.size(), 101U);
  EXPECT_EQ(errors.back(), "configuration file: 30 more errors");
}

TEST_F(config_forms, limits_the_size_of_the_file) {
  const auto largest = "name: a\n#" + std::string(max_yaml_bytes - 9, 'x');
  EXPECT_EQ(load(largest).error, "");
  EXPECT_THAT(load(largest + "x").error, HasSubstr("larger than 1 MiB"));
  EXPECT_THAT(read({"--config-file=/dev/zero"}).error, HasSubstr("larger than 1 MiB"));
}

TEST_F(config_forms, limits_alias_expansion_and_nesting) {
  const auto expanded = HasSubstr("with its aliases expanded, the file exceeds the limit");
  EXPECT_THAT(
    load("cors: [&a " + std::string(100'000, 'x') + repeat_text(", *a", 20'000) + "]").error,
    expanded);
  std::string doubling = "a0: &a0 {}\n";
  for (int i = 1; i < 80; ++i) {
    const auto previous = "*a" + std::to_string(i - 1);
    doubling += "a: &a" + std::to_string(i) + " {<<: [" + previous + ", " + previous + "]}\n";
  }
  EXPECT_THAT(load(doubling).error, expanded);
  EXPECT_THAT(load("cors: &a [*a]").error, HasSubstr("has no anchor before it"));
  EXPECT_THAT(load("cors: " + std::string(500'000, '[')).error, HasSubstr("limit of 32 levels"));
}

} // namespace
} // namespace troupe::options
