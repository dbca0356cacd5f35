#include "apps/troupe-bench/options/flag_table.hpp"
#include "apps/troupe-bench/options/settings.hpp"

#include <gmock/gmock.h>
#include <sstream>

namespace troupe::bench {

namespace {

using testing::ElementsAre;
using testing::HasSubstr;

settings read(const std::string& line) {
  std::istringstream words{line};
  const std::vector<std::string> arguments{std::istream_iterator<std::string>{words}, {}};
  return read_settings(arguments);
}

/// The text of the refusal, or "accepted".
std::string refusal(const std::string& line) {
  try {
    read(line);
    return "accepted";
  } catch (const usage_error& error) {
    return error.what();
  }
}

TEST(Settings, EachCommandHasItsPresets) {
  const auto put = read("put");
  EXPECT_EQ(put.wanted, command::put);
  EXPECT_EQ(put.connections, 20u);
  EXPECT_EQ(put.streams, 1000u);
  EXPECT_EQ(put.total, 100'000u);
  EXPECT_EQ(put.value_size, 256u);
  EXPECT_THAT(put.endpoints, ElementsAre(endpoint{"127.0.0.1", "2379"}));
  const auto watch = read("watch-create");
  EXPECT_EQ(watch.wanted, command::watch_create);
  EXPECT_EQ(watch.connections, 50u);
  EXPECT_EQ(watch.watchers, 100'000u);
  EXPECT_EQ(read("lease-expire").prefix, "leased/");
}

TEST(Settings, WhatIsGivenCounts) {
  const auto range = read("range --total=5 --rate 2.5 --serializable --key-space 7 --prefix x/ "
                          "--output json --server-pid 12");
  EXPECT_EQ(range.total, 5u);
  EXPECT_EQ(range.rate, 2.5);
  EXPECT_TRUE(range.serializable);
  EXPECT_EQ(range.keys, 7u);
  EXPECT_EQ(range.prefix, "x/");
  EXPECT_EQ(range.output, "json");
  EXPECT_EQ(range.server_pid, 12u);
}

TEST(Settings, ADurationAloneLiftsTheTotal) {
  EXPECT_EQ(read("put --duration 3").total, 0u);
  EXPECT_EQ(read("put --duration 3 --total 9").total, 9u);
  EXPECT_EQ(refusal("put --total 0"), "--total 0 needs a --duration");
}

TEST(Settings, Endpoints) {
  EXPECT_THAT(read("put --endpoints a:1,http://b:22,[::1]:3").endpoints,
              ElementsAre(endpoint{"a", "1"}, endpoint{"b", "22"}, endpoint{"::1", "3"}));
  EXPECT_THAT(read("put --endpoints :1,HTTP://b:2,::1:3").endpoints,
              ElementsAre(endpoint{"localhost", "1"}, endpoint{"b", "2"}, endpoint{"::1", "3"}));
  for (const auto* wrong : {"a", "a:", "a:x", "a:0", "a:70000", "a:1,", "a:1:3", ","})
    EXPECT_THAT(refusal(std::string{"put --endpoints "} + wrong), HasSubstr("expected host:port"))
      << wrong;
}

TEST(Settings, SchemesAndTlsFlagsSelectTls) {
  const auto tls = [](const std::string& flags) {
    std::vector<bool> result;
    for (const auto& each : read("put --endpoints " + flags).endpoints)
      result.push_back(each.tls);
    return result;
  };
  EXPECT_THAT(tls("a:1,unix:/s,https://b:1,unixs:/s"), ElementsAre(false, false, true, true));
  EXPECT_THAT(tls("a:1,unix:/s,http://b:1 --cacert ca"), ElementsAre(true, true, false));
  EXPECT_THAT(tls("a:1 --insecure-skip-tls-verify"), ElementsAre(true));
}

TEST(Settings, UserMayIncludeThePassword) {
  const auto joined = read("put --user root:a:b");
  EXPECT_EQ(joined.user, "root");
  EXPECT_EQ(joined.password, "a:b");
  EXPECT_EQ(read("put --user a:b --password c").user, "a:b");
  EXPECT_THAT(refusal("put --user root"), HasSubstr("name:password"));
  EXPECT_EQ(refusal("put --password c"), "--password requires --user");
}

TEST(Settings, ErrorsDoNotRepeatAPassword) {
  EXPECT_EQ(refusal("put --pasword=hunter2"), "unknown flag --pasword; did you mean --password?");
  EXPECT_THAT(refusal("--user=root:hunter2 put"), testing::Not(HasSubstr("hunter2")));
}

TEST(Settings, ARefusalSaysWhatIsRight) {
  EXPECT_EQ(refusal("putt"), "unknown command 'putt'; did you mean 'put'?");
  EXPECT_EQ(refusal("xyzzy"), "unknown command 'xyzzy'; 'troupe-bench --help' lists them");
  EXPECT_EQ(refusal("put --totl 5"), "unknown flag --totl; did you mean --total?");
  EXPECT_EQ(refusal("put --xyzzy"), "unknown flag --xyzzy; 'troupe-bench put --help' lists them");
  EXPECT_EQ(refusal("put --stall 1"), "--stall is a flag of watch-fanout, not of put");
  EXPECT_EQ(refusal("put --total"), "--total needs a value");
  EXPECT_EQ(refusal("put --total 1 --total 2"), "--total is given twice");
  EXPECT_THAT(refusal("put stray"), HasSubstr("put takes only flags"));
  EXPECT_THAT(refusal("--total 5"), HasSubstr("the command must come before its flags"));
}

TEST(Settings, NumbersAreChecked) {
  EXPECT_EQ(refusal("put --total -5"), "--total must be an integer of at least 0, not '-5'");
  EXPECT_EQ(refusal("put --connections 0"),
            "--connections must be an integer of at least 1, not '0'");
  EXPECT_EQ(refusal("put --total 5k"), "--total must be an integer of at least 0, not '5k'");
  EXPECT_EQ(refusal("put --total 99999999999999999999"),
            "--total must be an integer of at least 0, not '99999999999999999999'");
  for (const auto* wrong : {"-1", "x", "nan", "inf", "1s"})
    EXPECT_EQ(refusal(std::string{"put --rate "} + wrong),
              std::string{"--rate must be a non-negative number, not '"} + wrong + "'");
}

TEST(Settings, WhatDoesNotFitTogetherIsRefused) {
  EXPECT_THAT(refusal("put --streams 3"), HasSubstr("must be at least --connections (20), not 3"));
  EXPECT_THAT(refusal("put --threads 21"), HasSubstr("at most --connections (20), not 21"));
  EXPECT_EQ(refusal("put --threads 2 --handshake"), "--handshake requires --threads 1");
  EXPECT_THAT(refusal("put --key-size 2"), HasSubstr("--key-size 2 allows 256 keys"));
  EXPECT_THAT(refusal("put --output xml"), HasSubstr("text or json"));
  EXPECT_THAT(refusal("put --timeout 0"), HasSubstr("greater than 0"));
  EXPECT_THAT(refusal("watch-fanout --watchers 5 --on-key 6"), HasSubstr("at most --watchers (5)"));
  EXPECT_THAT(refusal("watch-fanout --stall 1"), HasSubstr("requires --steady"));
  EXPECT_THAT(refusal("watch-fanout --rate 1"), HasSubstr("requires --steady"));
  EXPECT_THAT(refusal("watch-fanout --steady --on-key 3 --stall 3"), HasSubstr("at most 2"));
  EXPECT_THAT(refusal("watch-fanout --steady --duration 0"), HasSubstr("needs a --duration"));
  for (const std::string name : {"--duration", "--renewal-rate", "--page-rate"})
    EXPECT_EQ(refusal("kubernetes " + name + " 0"), name + " must be greater than 0");
  EXPECT_EQ(refusal("kubernetes-scale --churn 0"), "--churn must be from 0.001 to 100");
  EXPECT_EQ(refusal("kubernetes-scale --speed 0"), "--speed must be from 0.001 to 10000");
  EXPECT_EQ(refusal("kubernetes-nodes --duration 0"), "--duration must be greater than 0");
  EXPECT_EQ(refusal("range --from-prefix"), "--prefix must not be empty");
  EXPECT_THAT(refusal("range --from-prefix --prefix a --verify 2"), HasSubstr("--key-space 1"));
}

TEST(Settings, HelpNamesEveryFlagAndHasExamples) {
  const auto general = read("--help").help_text;
  EXPECT_THAT(general, HasSubstr("lease-keepalive"));
  EXPECT_THAT(general, HasSubstr("Exit status"));
  EXPECT_EQ(read("").help_text, general);
  const auto put = read("put --rate 5 --help");
  EXPECT_EQ(put.wanted, command::help);
  EXPECT_THAT(put.help_text, HasSubstr("--rate PER_SECOND (=0)"));
  EXPECT_THAT(put.help_text, HasSubstr("troupe-bench put --total 1000000"));
}

TEST(Settings, EveryExampleIsAccepted) {
  for (const auto& each : commands()) {
    std::istringstream lines{std::string{each.examples}};
    for (std::string line; std::getline(lines, line);) {
      const std::string pid = "$(pidof troupe)";
      if (const auto at = line.find(pid); at != std::string::npos)
        line.replace(at, pid.size(), "1");
      EXPECT_EQ(refusal(line.substr(line.find(each.name))), "accepted") << line;
    }
  }
}

} // namespace

} // namespace troupe::bench
