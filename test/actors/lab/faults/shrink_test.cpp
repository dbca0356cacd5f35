#include "actors/lab/faults/shrink.hpp"
#include "test/actors/lab/faults/sample_experiment.hpp"

#include <algorithm>
#include <gmock/gmock.h>

namespace troupe::lab::test {
namespace {

class lab_shrink : public testing::Test {
protected:
  lab_shrink() {
    experiment_.add_fault(
      {.name = "unchecked", .apply = [](const fault& /*active*/, conditions& /*all*/) {}});
  }

  std::string shrunk(std::string_view text, const detail::script_predicate& fails,
                     std::size_t max_attempts = 400) {
    const auto& definition = experiment_.definition();
    const auto checked = [&](const std::vector<fault>& script) {
      EXPECT_EQ(detail::parse_script(definition, script_text(experiment_, script)), script);
      return fails(script);
    };
    return script_text(experiment_,
                       detail::shrink_faults(definition, detail::parse_script(definition, text),
                                             checked, max_attempts));
  }

  static bool has(const std::vector<fault>& script, std::string_view kind) {
    return std::ranges::count(script, kind, &fault::kind) > 0;
  }

private:
  experiment experiment_ = idle_nodes();
};

TEST_F(lab_shrink, keeps_only_the_faults_nodes_and_time_that_matter) {
  const auto crashes_n4_at_3050 = [](const fault& x) {
    return x.kind == "crash" && std::ranges::count(x.nodes, 4) > 0 && x.at <= 3s
           && x.lasts >= 3050ms - x.at;
  };
  const auto loses_much = [](const fault& x) { return x.amount >= 35 && x.lasts >= 150ms; };
  EXPECT_EQ(shrunk("13 pause nodes=n1; 117 crash nodes=n2,n4,n5 lasts=2983; 900 partition nodes=n1;"
                   "1234 loss amount=47 lasts=1777; 4000 delay amount=5",
                   [&](const auto& script) {
                     return std::ranges::any_of(script, crashes_n4_at_3050)
                            && std::ranges::any_of(script, loses_much);
                   }),
            "1000 loss lasts=200 amount=40; 3000 crash nodes=n4 lasts=50");
}

TEST_F(lab_shrink, drops_a_fault_that_a_later_drop_makes_unnecessary) {
  const auto fails = [](const auto& script) {
    return has(script, "loss") && (has(script, "crash") || !has(script, "pause"));
  };
  EXPECT_EQ(shrunk("0 crash nodes=n1; 0 pause nodes=n1; 0 loss amount=10", fails),
            "0 loss lasts=1 amount=10");
}

TEST_F(lab_shrink, drops_all_faults_if_the_run_fails_without_them) {
  EXPECT_EQ(shrunk("1 crash nodes=n1; 2 pause nodes=n2", [](const auto&) { return true; }), "");
}

TEST_F(lab_shrink, leaves_what_a_kind_may_depend_on) {
  const auto has_two = [](const auto& script) { return script.size() == 2; };
  EXPECT_EQ(shrunk("7 unchecked nodes=n3,n1 amount=17; 1234 crash_stop nodes=n1,n2", has_two),
            "0 unchecked nodes=n3,n1 lasts=1 amount=17; 1000 crash_stop nodes=n1 lasts=forever");
}

TEST_F(lab_shrink, stops_after_the_last_attempt) {
  int attempts = 0;
  const auto* text = "1 crash nodes=n1,n2 lasts=777; 2 pause nodes=n2 lasts=333";
  const auto never = [&](const auto&) { return ++attempts < 0; };
  EXPECT_EQ(shrunk(text, never, 5), text);
  EXPECT_EQ(attempts, 5);
}

} // namespace
} // namespace troupe::lab::test
