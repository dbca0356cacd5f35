#include "test/actors/lab/run/ticker.hpp"

#include <atomic>
#include <gmock/gmock.h>
#include <memory>

namespace troupe::lab::run_test {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using ::testing::Not;
using ::testing::StartsWith;
using ::testing::ThrowsMessage;

using lab_run = with_files;

const std::string cut_script = "120 partition nodes=n1 lasts=200";

std::string text_of(const report& result) {
  std::ostringstream text;
  text << result;
  return text.str();
}

bool never(const world&) {
  return false;
}

TEST_F(lab_run, prints_one_line_if_all_seeds_pass) {
  const auto result = make_tickers().run({.last_seed = 20});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_THAT(text_of(result),
              MatchesRegex("PASSED tickers: 20 runs, [1-9][0-9]+ faults, [1-9][0-9]+ messages, "
                           "[1-9][0-9]+ steps\n"));
}

TEST_F(lab_run, reports_the_lowest_failing_seed) {
  const auto tickers = make_tickers();
  std::uint64_t passing = 1;
  while (
    !tickers.run({.first_seed = passing, .last_seed = passing, .switches = {"strict"}}).passed())
    ASSERT_LT(++passing, 100U);
  const auto result = tickers.run({.first_seed = passing, .switches = {"strict"}});
  ASSERT_FALSE(result.passed());
  const auto seed = result.failure->seed;
  EXPECT_EQ(result.runs, seed - passing + 1);
  EXPECT_TRUE(
    tickers.run({.first_seed = passing, .last_seed = seed - 1, .switches = {"strict"}}).passed());
}

TEST_F(lab_run, result_does_not_depend_on_jobs) {
  const auto tickers = make_tickers();
  for (const auto& switches : {std::set<std::string>{}, std::set<std::string>{"strict"}}) {
    const auto serial = text_of(tickers.run({.last_seed = 40, .jobs = 1, .switches = switches}));
    for (const unsigned jobs : {2U, 7U})
      EXPECT_EQ(text_of(tickers.run({.last_seed = 40, .jobs = jobs, .switches = switches})),
                serial);
  }
}

TEST_F(lab_run, shrinks_to_the_fault_that_matters) {
  run_options options{.switches = {"strict"},
                      .script =
                        "10 pause nodes=n2 lasts=20;" + cut_script + "; 900 pause nodes=n1"};
  const auto result = make_tickers().run(options);
  ASSERT_FALSE(result.passed());
  EXPECT_THAT(result.failure->faults, ElementsAre(HasSubstr("partition")));
  EXPECT_THAT(text_of(result), HasSubstr("Faults (shrunk from 3):\n"));
  options.shrink = false;
  EXPECT_EQ(make_tickers().run(options).failure.value().faults.size(), 3U);
}

TEST_F(lab_run, shrinking_keeps_the_failed_property) {
  auto tickers = make_tickers();
  tickers.eventually("fails without any fault", never);
  const auto found = tickers.run({.switches = {"strict"}, .script = cut_script}).failure.value();
  EXPECT_EQ(found.property, "no gap");
  EXPECT_EQ(found.faults.size(), 1U);
}

TEST_F(lab_run, failure_shows_events_states_and_options_to_paste) {
  const auto result =
    make_tickers().run({.switches = {"strict"}, .script = cut_script, .shrink = false});
  ASSERT_FALSE(result.passed());
  const auto& found = *result.failure;
  EXPECT_THAT(found.events,
              ElementsAre(StartsWith("0.120 s  fault: partition"), EndsWith("n2: expected 3")));
  EXPECT_THAT(found.states, ElementsAre("n1: last=7, gap=false", "n2: last=7, gap=true"));
  EXPECT_EQ(found.replay, R"(run({.first_seed = 1, .last_seed = 1, .switches = {"strict"}, )"
                          R"(.script = "120 partition nodes=n1 lasts=200", .shrink = false}))");
  EXPECT_THAT(text_of(result),
              AllOf(StartsWith("FAILED tickers: \"no gap\" with seed 1 at 0.35"),
                    HasSubstr("Faults:\n  " + cut_script), HasSubstr(found.events.back()),
                    HasSubstr(found.states.back()), EndsWith("Replay:\n  " + found.replay + "\n")));
}

TEST_F(lab_run, states_show_crashed_and_paused_nodes) {
  auto tickers = make_tickers();
  tickers.always("early", [](const world& w) { return w.now() < 500ms; });
  const auto states = [&](const char* script) {
    return tickers.run({.script = script, .shrink = false}).failure.value().states;
  };
  EXPECT_THAT(states("10 crash nodes=n2"), Contains("n2: down"));
  EXPECT_THAT(states("10 pause nodes=n2"), Contains("n2: last=0, gap=false (paused)"));
  EXPECT_THAT(states("10 crash nodes=n2 lasts=20"), Contains("n2: last=9, gap=false"));
}

TEST_F(lab_run, report_escapes_control_characters) {
  auto tickers = make_tickers();
  tickers.always("a\x1b[2J\nReplay:", never);
  EXPECT_THAT(text_of(tickers.run()), HasSubstr("\"a\\x1b[2J\n  Replay:\""));
}

TEST_F(lab_run, same_seed_writes_the_same_files) {
  const auto files_of = [&](std::uint64_t seed) {
    make_tickers().run({.first_seed = seed,
                        .last_seed = seed,
                        .trace = path("trace"),
                        .timelines = {path("a.svg"), path("a.html")}});
    return std::vector{contents_of(path("trace")), contents_of(path("a.svg")),
                       contents_of(path("a.html"))};
  };
  const auto first = files_of(5);
  EXPECT_THAT(first, ElementsAre(HasSubstr("n1 -> n2"), HasSubstr("tickers, seed 5"),
                                 HasSubstr("tickers, seed 5")));
  EXPECT_NE(files_of(6)[0], first[0]);
  EXPECT_EQ(files_of(5), first);
}

TEST_F(lab_run, reports_a_run_that_is_not_deterministic) {
  auto shared = std::make_shared<std::atomic<int>>(0);
  const auto result =
    make_tickers([shared](int n) { return n == 3 ? 100 + ++*shared : n; }).run({.script = ""});
  ASSERT_FALSE(result.passed());
  const auto& found = *result.failure;
  EXPECT_EQ(found.property, "the run is not deterministic");
  EXPECT_EQ(found.seed, 1U);
  EXPECT_THAT(found.explanation,
              AllOf(HasSubstr("rand()"), HasSubstr("wall clock"),
                    MatchesRegex(".*first differ in line [0-9]+:\n.*n1 -> n2 .*\n.*n1 -> n2 .*")));
  EXPECT_GT(found.at, 150ms);
  EXPECT_LT(found.at, 160ms);
}

TEST_F(lab_run, failure_that_does_not_repeat_is_not_deterministic) {
  // The 20th run is outside the sample that is repeated anyway.
  auto runs = std::make_shared<int>(0);
  const auto result = make_tickers([runs](int n) {
                        return n == 1 && ++*runs == 20 ? 2 : n;
                      }).run({.jobs = 1, .switches = {"strict"}, .script = ""});
  ASSERT_FALSE(result.passed());
  EXPECT_EQ(result.failure->property, "the run is not deterministic");
  EXPECT_THAT(result.failure->explanation, HasSubstr("more runs were equal"));
}

TEST_F(lab_run, sometimes_needs_only_one_run) {
  auto tickers = make_tickers();
  tickers.sometimes("n2 falls behind", [](const world& w) {
    const auto states = w.states<ticker_state>();
    return states.at(0).state.last > states.at(1).state.last + 2;
  });
  const auto result = tickers.run({.last_seed = 50});
  EXPECT_TRUE(result.passed()) << result;
  tickers.sometimes("impossible", never);
  const auto healthy = tickers.run({.last_seed = 5, .faults = std::vector<std::string>{}});
  ASSERT_FALSE(healthy.passed());
  EXPECT_TRUE(healthy.failure->unreached);
  EXPECT_THAT(text_of(healthy),
              AllOf(StartsWith("FAILED tickers: \"n2 falls behind\" in 5 runs\n  No run reached"),
                    HasSubstr("\"impossible\" either"), Not(HasSubstr("Faults")),
                    HasSubstr(".last_seed = 5, .faults = std::vector<std::string>{}})")));
}

TEST_F(lab_run, sometimes_is_not_judged_for_one_seed_or_a_script) {
  auto tickers = make_tickers();
  tickers.sometimes("impossible", never);
  for (const auto& options :
       {run_options{.last_seed = 1}, run_options{.last_seed = 3, .script = cut_script}}) {
    const auto result = tickers.run(options);
    EXPECT_TRUE(result.passed()) << result;
    EXPECT_THAT(text_of(result), EndsWith("not judged: \"impossible\"\n"));
  }
}

TEST_F(lab_run, a_pass_counts_the_runs_that_reached_each_sometimes) {
  auto tickers = make_tickers();
  tickers.sometimes("starts", [](const world&) { return true; });
  tickers.sometimes("lags",
                    [](const world& w) { return w.values(&ticker_state::last) == std::set{5, 7}; });
  std::uint64_t lagging = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed)
    lagging += tickers.run({.first_seed = seed, .last_seed = seed}).not_judged.empty() ? 1 : 0;
  EXPECT_LT(lagging, 30U);
  EXPECT_THAT(text_of(tickers.run({.last_seed = 30})),
              HasSubstr("steps\n  reached \"starts\" in 30 runs\n  reached \"lags\" in "
                        + std::to_string(lagging) + " run"));
}

TEST_F(lab_run, a_time_limit_ends_the_search_without_failing_a_sometimes) {
  auto tickers = make_tickers();
  tickers.sometimes("impossible", never);
  const auto result =
    tickers.run({.last_seed = ~0ULL, .jobs = 3, .timelines = {path("a.svg")}, .time = 5ms});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_THAT(result.not_judged, ElementsAre("impossible"));
  EXPECT_EQ(result.steps, tickers.run({.last_seed = result.runs}).steps);
  EXPECT_THAT(contents_of(path("a.svg")), HasSubstr("seed " + std::to_string(result.runs)));
  EXPECT_FALSE(tickers.run({.last_seed = 3, .time = 1h}).passed());
}

TEST_F(lab_run, rejects_bad_options_before_any_run) {
  auto sent = std::make_shared<std::atomic<int>>(0);
  const auto tickers = make_tickers([sent](int) { return ++*sent; });
  const std::vector<std::pair<run_options, std::string>> cases{
    {{.first_seed = 5, .last_seed = 4}, "lower than the first"},
    {{.switches = {"lax"}}, "unknown switch 'lax'; the switches are: strict"},
    {{.faults = std::vector<std::string>{"rain"}}, "rain"},
    {{.faults = std::vector<std::string>{"loss"}, .script = ""}, "either"},
    {{.script = "10 crash nodes=n9"}, "n9"},
    {{.trace = path("trace"), .timelines = {path("a.png")}}, "must end in .svg or .html"},
    {{.trace = path("a.svg"), .timelines = {path("a.svg")}}, "the same path"}};
  for (const auto& each : cases)
    EXPECT_THAT([&] { tickers.run(each.first); },
                ThrowsMessage<std::invalid_argument>(HasSubstr(each.second)));
  EXPECT_TRUE(std::filesystem::is_empty(path("")));
  for (const auto& options :
       {run_options{.trace = path("no/trace")}, run_options{.timelines = {path("no/a.svg")}}})
    EXPECT_THAT([&] { tickers.run(options); },
                ThrowsMessage<std::runtime_error>(HasSubstr("No such file or directory")));
  EXPECT_EQ(*sent, 0);
  EXPECT_THAT([] { experiment{"empty"}.run(); },
              ThrowsMessage<std::invalid_argument>(HasSubstr("no nodes")));
}

TEST_F(lab_run, reports_a_full_disk) {
  EXPECT_THAT([] { make_tickers().run({.last_seed = 1, .trace = "/dev/full"}); },
              ThrowsMessage<std::runtime_error>(HasSubstr("cannot write /dev/full")));
}

} // namespace
} // namespace troupe::lab::run_test
