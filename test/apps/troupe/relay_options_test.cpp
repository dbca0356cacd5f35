#include "apps/troupe/flags/relay_flags.hpp"
#include "apps/troupe/options/relay_options.hpp"

#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sstream>
#include <unistd.h>

namespace troupe::options {
namespace {

using argument_list = std::vector<std::string>;

TEST(relay_options, defaults_are_those_of_relay_config) {
  const auto read = read_relay_command(argument_list{"--endpoints=a:1"}, {});
  const relay_config defaults;
  EXPECT_THAT(read.notices, testing::IsEmpty());
  EXPECT_THAT(read.relay.listen_client, testing::ElementsAre(listen_address{"127.0.0.1", 23790}));
  EXPECT_EQ(read.relay.memory_budget_bytes, defaults.memory_budget_bytes);
  EXPECT_EQ(read.relay.max_catch_ups, defaults.max_catch_ups);
  EXPECT_EQ(read.relay.max_remote_subscriptions, defaults.max_remote_subscriptions);
  EXPECT_EQ(read.relay.max_request_bytes, defaults.max_request_bytes);
  EXPECT_EQ(read.relay.upstream_keepalive_time, defaults.upstream_keepalive_time);
  EXPECT_EQ(read.relay.upstream_keepalive_timeout, defaults.upstream_keepalive_timeout);
}

TEST(relay_options, reads_its_own_variables_and_not_those_of_a_member) {
  const auto read = read_relay_command(
    argument_list{"--endpoints", "a:1", "--endpoints=b:2,c:3", "--user=u", "--prefixes=x/,y/"},
    {{"TROUPE_RELAY_PASSWORD", "p"}, {"ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379"}});
  EXPECT_THAT(read.relay.endpoints, testing::ElementsAre("a:1", "b:2", "c:3"));
  EXPECT_THAT(read.relay.prefixes, testing::ElementsAre("x/", "y/"));
  EXPECT_EQ(read.relay.password, "p");
  EXPECT_EQ(read.relay.listen_client.at(0).port, 23790);
}

TEST(relay_options, shared_flags_take_the_values_that_a_member_would_use) {
  const argument_list arguments{"--endpoints=a:1",
                                "--max-remote-subscriptions=7",
                                "--max-request-bytes=8G",
                                "--max-concurrent-streams=9",
                                "--grpc-keepalive-timeout=0s",
                                "--watch-progress-notify-interval=3s",
                                "--enable-grpc-gateway=false",
                                "--cors=http://A:1",
                                "--host-whitelist=b",
                                "--client-io-threads=3"};
  const auto config = read_relay_command(arguments, {}).relay;
  EXPECT_EQ(config.max_remote_subscriptions, 7U);
  EXPECT_EQ(config.max_request_bytes, 128U << 20);
  EXPECT_EQ(config.max_concurrent_streams, 9U);
  EXPECT_EQ(config.keepalive.interval.count(), 0);
  EXPECT_EQ(config.watch_progress_notify_interval, std::chrono::seconds{3});
  EXPECT_FALSE(config.json_gateway);
  EXPECT_THAT(config.cors, testing::ElementsAre("http://a:1"));
  EXPECT_THAT(config.host_whitelist, testing::ElementsAre("b"));
  EXPECT_EQ(config.client_io_threads, 3U);
}

TEST(relay_options, explains_wrong_flags) {
  const std::pair<argument_list, std::string> cases[] = {
    {{}, "--endpoints is required"},
    {{"--endpoint=a:1"}, "did you mean --endpoints?"},
    {{"--endpoints=a:1", "--data-dir=d"}, "flag provided but not defined: -data-dir"},
    {{"--endpoints=a:1", "--cert-file=c"}, "must be set together"},
    {{"--endpoints=a:1", "--user=u"}, "--user requires"},
    {{"--endpoints=a:1", "--password=p"}, "requires --user"},
    {{"--endpoints=a:1", "--user=u", "--password-file=/"}, "cannot be read"},
    {{"--endpoints=http://u:p@a:1"}, "must not contain a user or password"},
    {{"--endpoints=a:1", "--trusted-ca-file=ca"}, "no client is verified"},
    {{"--endpoints=a:1", "--advertise-client-urls=relay"}, "--advertise-client-urls: "},
    {{"--endpoints=a:1", "--max-catch-ups=0"}, "--max-catch-ups must be between 1"},
    {{"--endpoints=a:1", "--memory-budget-bytes=1M"}, "at least 16M"},
    {{"--endpoints=a:1", "--listen-client-urls=https://127.0.0.1:1"}, "--cert-file"},
    {{"--endpoints=a:1", "--listen-subscription-urls=http://0.0.0.0:1"}, "only loopback"}};
  for (const auto& [arguments, text] : cases)
    EXPECT_THAT([&arguments = arguments] { read_relay_command(arguments, {}); },
                testing::ThrowsMessage<option_error>(testing::HasSubstr(text)));
}

class password_file : public testing::Test {
protected:
  ~password_file() override {
    std::filesystem::remove(path_);
  }

  /// Returns the password that a file with `content` gives, or the error.
  std::string read(const std::string& content) const try {
    std::ofstream{path_} << content;
    const argument_list arguments{"--endpoints=a:1", "--user=u", "--password-file=" + path_};
    return read_relay_command(arguments, {}).relay.password;
  } catch (const option_error& error) {
    return error.what();
  }

private:
  std::string path_ = testing::TempDir() + "troupe-password-" + std::to_string(::getpid());
};

TEST_F(password_file, ignores_a_byte_order_mark_and_any_line_ending) {
  for (const std::string mark : {"", "\xef\xbb\xbf"})
    for (const std::string ending : {"", "\n", "\r\n", "\r", "\nsecond\n", "\rsecond\r"})
      EXPECT_EQ(read(mark + " p w " + ending), " p w ");
}

TEST_F(password_file, explains_utf16_and_an_empty_first_line) {
  EXPECT_THAT(read({"\xff\xfep\0\n\0", 6}), testing::HasSubstr("save it as UTF-8"));
  EXPECT_THAT(read("\r\npassword\r\n"), testing::HasSubstr("the first line is empty"));
}

TEST(grpc_proxy_options, errors_name_the_flags_of_etcd) {
  for (const std::string given : {"--max-send-bytes=0", "--listen-cipher-suites=none"})
    EXPECT_THAT(
      ([&] { read_grpc_proxy_command(argument_list{"start", given}, {}); }),
      testing::ThrowsMessage<option_error>(testing::HasSubstr(given.substr(0, given.find('=')))));
}

TEST(grpc_proxy_options, flags_may_precede_start) {
  const auto read = read_grpc_proxy_command(
    argument_list{"--debug", "--endpoints", "start", "--cacert=ca", "start", "--max-send-bytes=9"},
    {});
  EXPECT_THAT(read.relay.endpoints, testing::ElementsAre("start"));
  EXPECT_EQ(read.relay.upstream_tls.ca, "ca");
  EXPECT_EQ(read.relay.max_request_bytes, 9U);
  for (const auto& refused : {argument_list{"--endpoints", "start"}, argument_list{"--", "start"},
                              argument_list{"start", "start"}, argument_list{"--endpoints"}})
    EXPECT_THROW(read_grpc_proxy_command(refused, {}), option_error) << refused.front();
}

TEST(grpc_proxy_options, translates_the_flags_of_etcd) {
  const auto read = read_grpc_proxy_command(
    argument_list{"start", "--listen-addr=:7", "--cert-file=c", "--key-file=k", "--cacert=ca",
                  "--metrics-addr=http://127.0.0.1:8", "--max-send-bytes=9", "--debug",
                  "--advertise-client-url=relay:7", "--namespace="},
    {});
  EXPECT_THAT(read.relay.endpoints, testing::ElementsAre("127.0.0.1:2379"));
  EXPECT_THAT(read.relay.listen_client, testing::ElementsAre(listen_address{"0.0.0.0", 7, true}));
  EXPECT_THAT(read.relay.listen_metrics, testing::ElementsAre(listen_address{"127.0.0.1", 8}));
  EXPECT_THAT(read.relay.advertise_client_urls, testing::ElementsAre("relay:7"));
  EXPECT_EQ(read.relay.client_tls.value().certificate, "c");
  EXPECT_EQ(read.relay.upstream_tls.ca, "ca");
  EXPECT_EQ(read.relay.max_request_bytes, 9U);
  EXPECT_EQ(read.log.least, log::level::debug);
}

TEST(grpc_proxy_options, refuses_flags_whose_behaviour_a_relay_lacks) {
  for (const std::string given : {"--namespace=a/", "--resolver-prefix=p", "--auto-tls=true",
                                  "--experimental-leasing-prefix=l"})
    EXPECT_THAT(([&] { read_grpc_proxy_command(argument_list{"start", given}, {}); }),
                testing::ThrowsMessage<option_error>(
                  testing::StartsWith(given.substr(0, given.find('=')) + " is not supported: ")));
}

TEST(configuration_page, names_every_flag_of_the_relay_commands) {
  std::stringstream page;
  page << std::ifstream{CONFIGURATION_PAGE}.rdbuf();
  const auto text = page.str().substr(page.str().find("\n## troupe relay\n"));
  for (const auto* flags : {&relay_flags(), &grpc_proxy_flags()})
    for (const auto& section : flags->sections)
      for (const auto& one : section.flags)
        EXPECT_NE(text.find("`--" + std::string{one.name} + "`"), text.npos) << one.name;
}

} // namespace
} // namespace troupe::options
