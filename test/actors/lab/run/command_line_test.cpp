#include "test/actors/lab/run/ticker.hpp"

#include <gmock/gmock.h>
#include <wordexp.h>

namespace troupe::lab::run_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using lab_main = with_files;

struct command_result {
  int status = 0;
  std::string out;
  std::string err;
};

/// Splits `command` as a shell would, and passes it to `experiment::main`.
command_result run_main(const std::string& command, const experiment& tested = make_tickers()) {
  wordexp_t words{};
  if (wordexp(command.c_str(), &words, WRDE_NOCMD) != 0)
    throw std::invalid_argument{"not a simple shell command: " + command};
  ::testing::internal::CaptureStdout();
  ::testing::internal::CaptureStderr();
  const int status = tested.main(static_cast<int>(words.we_wordc), words.we_wordv);
  wordfree(&words);
  return {status, ::testing::internal::GetCapturedStdout(),
          ::testing::internal::GetCapturedStderr()};
}

std::string replay_in(const std::string& output) {
  const std::string heading = "\nReplay:\n  ";
  const auto begin = output.rfind(heading) + heading.size();
  return output.substr(begin, output.find('\n', begin) - begin);
}

std::string first_line(const std::string& text) {
  return text.substr(0, text.find('\n'));
}

TEST_F(lab_main, runs_1000_seeds_without_flags) {
  const auto result = run_main("tickers");
  EXPECT_EQ(result.status, 0);
  EXPECT_THAT(result.out, StartsWith("PASSED tickers: 1000 runs"));
  EXPECT_EQ(result.err, "") << "the progress bar is for terminals";
}

TEST_F(lab_main, replay_command_gives_the_same_violation_and_trace) {
  for (const std::string seeds : {"1-99", "100-199", "200-299"}) {
    const auto found = run_main(R"sh("./it's a \$(test)" --strict --seeds )sh" + seeds + " --trace "
                                + path("found"));
    ASSERT_EQ(found.status, 1) << found.err;
    const auto replay = replay_in(found.out);
    EXPECT_THAT(replay, StartsWith(R"('./it'\''s a $(test)' --strict --seed )"));
    const auto again = run_main(replay + " --trace " + path("again"));
    EXPECT_EQ(again.status, 1) << again.err;
    EXPECT_EQ(first_line(again.out), first_line(found.out));
    EXPECT_EQ(replay_in(again.out), replay);
    EXPECT_THAT(contents_of(path("found")), HasSubstr("violated: no gap"));
    EXPECT_EQ(contents_of(path("again")), contents_of(path("found")));
  }
}

TEST_F(lab_main, replays_a_failure_that_needs_no_fault) {
  const auto tickers = make_tickers([](int n) { return 2 * n; });
  const auto found = run_main("t --strict", tickers);
  EXPECT_THAT(found.out, HasSubstr(":\n  none\n"));
  EXPECT_EQ(replay_in(found.out), "t --strict --seed 1 --faults none");
  EXPECT_EQ(first_line(run_main(replay_in(found.out), tickers).out), first_line(found.out));
}

TEST_F(lab_main, time_runs_until_the_limit_a_failure_or_the_last_seed) {
  EXPECT_THAT(run_main("t --time 10ms").out, StartsWith("PASSED"));
  EXPECT_EQ(run_main("t --time 1h --strict").out, run_main("t --strict").out);
  EXPECT_THAT(run_main("t --time 1h --seeds 1-3 --step-timeout 0").out, HasSubstr(": 3 runs"));
}

TEST_F(lab_main, a_switch_may_be_called_time) {
  auto tickers = make_tickers();
  tickers.add_switch("time", "");
  EXPECT_EQ(run_main("t --time --seed 1", tickers).status, 0);
}

TEST_F(lab_main, draws_only_the_chosen_faults) {
  EXPECT_THAT(run_main("t --strict --seeds 1-5 --faults none").out, HasSubstr("5 runs, 0 faults"));
  EXPECT_EQ(run_main("t --strict --seeds 1-20 --faults delay,pause").status, 0);
  EXPECT_THAT(run_main("t --strict --faults delay,duplication").out, HasSubstr(" duplication "));
}

TEST_F(lab_main, reads_a_script_file_and_writes_each_timeline) {
  std::ofstream{path("script")} << "# two faults\n120 partition nodes=n1 lasts=200\n"
                                   "900 pause nodes=n1 lasts=10\n";
  const auto result = run_main("t --strict --no-shrink --jobs 1 --script-file " + path("script")
                               + " --timeline " + path("a.svg") + " --timeline " + path("a.html"));
  EXPECT_EQ(result.status, 1);
  EXPECT_EQ(replay_in(result.out), "t --strict --seed 1 --script '120 partition nodes=n1 lasts=200;"
                                   " 900 pause nodes=n1 lasts=10' --no-shrink");
  EXPECT_THAT(contents_of(path("a.svg")), HasSubstr("no gap"));
  EXPECT_THAT(contents_of(path("a.html")), HasSubstr("no gap"));
}

TEST_F(lab_main, help_describes_the_experiment) {
  const auto help = run_main("bin/t --help");
  EXPECT_EQ(help.status, 0);
  for (const char* part :
       {"Usage: t [flags]", "--strict", "Report gaps.", "--serve NODE", "2   n2 (reliable)",
        "always      no gap", "* partition", "  crash_stop"})
    EXPECT_THAT(help.out, HasSubstr(part));
  EXPECT_EQ(run_main("bin/t -h").out, help.out);
  const std::string example = "t --seed 7 --script '100 crash nodes=n1 lasts=500'";
  EXPECT_THAT(help.out, HasSubstr(example));
  EXPECT_EQ(run_main(example).status, 0);
}

TEST_F(lab_main, usage_and_io_errors_exit_with_2) {
  const std::vector<std::pair<std::string, std::string>> cases{
    {"--strikt", "unknown flag --strikt; did you mean --strict?"},
    {"--zzzzzzzz", "'t --help' lists them"},
    {"run", "takes only flags"},
    {"--strict=yes", "does not take any arguments"},
    {"--seeds", "--seeds needs a value"},
    {"--seeds 9-5", "FIRST <= LAST"},
    {"--seed 1-2", "--seed must be an integer"},
    {"--seed 1 --seed 2", "--seed is given twice"},
    {"--seed 1 --seeds 1-2", "--seed cannot be used with --seeds"},
    {"--jobs -1", "--jobs must be an integer from 0 to 256"},
    {"--time 60", "--time must be a positive duration with a unit"},
    {"--time 0s", "--time must be a positive duration"},
    {"--step-timeout=-1s", "--step-timeout must be a positive duration"},
    {"--faults rain", "rain"},
    {"--bounds depth=9", "--bounds needs --exhaustive"},
    {"--safety-only", "--safety-only needs --exhaustive"},
    {"--exhaustive --seed 1", "--exhaustive cannot be used with --seed"},
    {"--exhaustive --bounds rain=1", "unexpected 'rain=1'; --bounds takes FIELD=VALUE"},
    {"--exhaustive --bounds depth", "unexpected 'depth'"},
    {"--exhaustive --bounds depth=1", "one step to start each node"},
    {"--exhaustive --bounds timers=64", "must be 0 to 63"},
    {"--schedule 'n1 start'", "must start every node"},
    {"--schedule 'n9 start'", "unknown node 'n9'"},
    {"--schedule 'n1 stop'", "unknown step 'stop'; expected one of start, "},
    {"--schedule 'n1 start; n1 receive from=n2'", "is not possible"},
    {"--faults loss,", "without empty items"},
    {"--faults loss --script ''", "--faults cannot be used with --script"},
    {"--script 'soon crash'", "line 1"},
    {"--script-file " + path("missing"), "cannot read " + path("missing")},
    {"--script-file " + path(""), "Is a directory"},
    {"--script-file /dev/zero", "larger than 1 MiB"},
    {"--trace ''", "--trace needs a value"},
    {"--trace " + path("no/trace"), "cannot write " + path("no/trace")},
    {"--timeline " + path("a.png"), ".svg or .html"},
    {"--peers 127.0.0.1:1", "--peers needs --serve"},
    {"--serve n1 --seed 3", "--seed cannot be used with --serve"},
    {"--serve n9", "n9"}};
  for (const auto& [flags, message] : cases) {
    const auto result = run_main("bin/t " + flags);
    EXPECT_EQ(result.status, 2) << flags;
    EXPECT_EQ(result.out, "") << flags;
    EXPECT_THAT(result.err, AllOf(StartsWith("t: "), HasSubstr(message))) << flags;
  }
}

TEST_F(lab_main, exhaustive_search_replays_and_has_a_status_for_each_verdict) {
  EXPECT_EQ(run_main("t --strict --exhaustive").status, 0);
  EXPECT_EQ(run_main("t --strict --exhaustive --bounds states=3").status, 3);
  const auto found =
    run_main("t --strict --exhaustive --bounds losses=any --timeline " + path("found.svg"));
  ASSERT_EQ(found.status, 1) << found.err;
  const auto again = run_main(replay_in(found.out) + " --timeline " + path("again.svg"));
  EXPECT_EQ(first_line(again.out), "FAILED tickers: \"no gap\" after 6 steps");
  EXPECT_THAT(contents_of(path("found.svg")), HasSubstr("no gap"));
  EXPECT_EQ(contents_of(path("found.svg")), contents_of(path("again.svg")));
}

TEST_F(lab_main, switches_take_precedence_over_the_flags_of_the_exhaustive_search) {
  auto tickers = make_tickers();
  for (const char* name : {"exhaustive", "bounds", "schedule"})
    tickers.add_switch(name, "");
  EXPECT_THAT(run_main("t --exhaustive --bounds --schedule --seed 1", tickers).out,
              StartsWith("PASSED tickers: 1 run,"));
}

TEST_F(lab_main, rejects_a_switch_that_clashes_with_a_flag) {
  for (const std::string name : {"seed", "serve", "help"}) {
    auto tickers = make_tickers();
    tickers.add_switch(name, "");
    const auto result = run_main("t", tickers);
    EXPECT_EQ(result.status, 2);
    EXPECT_THAT(result.err, HasSubstr("'" + name + "' clashes with a built-in flag"));
  }
}

} // namespace
} // namespace troupe::lab::run_test
