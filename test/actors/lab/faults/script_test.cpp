#include "actors/sim/cluster/fault_script.hpp"
#include "test/actors/lab/faults/sample_experiment.hpp"

#include <gmock/gmock.h>
#include <stdexcept>

namespace troupe::lab::test {
namespace {

/// Returns the script as it is printed after parsing, or the error.
std::string reprinted(std::string_view text) {
  const auto e = idle_nodes();
  try {
    return script_text(e, detail::parse_script(e.definition(), text));
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
}

TEST(lab_script, names_nodes) {
  const auto e = idle_nodes();
  EXPECT_THAT(detail::parse_script(e.definition(), "1250 partition nodes=n4,client lasts=800"),
              testing::ElementsAre(fault{1250ms, "partition", {4, 6}, 800ms}));
}

TEST(lab_script, shares_the_names_of_its_kinds_with_the_cluster_simulator) {
  const auto e = idle_nodes();
  std::vector<std::string> only_in_lab;
  for (const auto& kind : e.definition().fault_kinds) {
    try {
      sim::parse_fault_kind(kind.name);
    } catch (const sim::fault_text_error&) {
      only_in_lab.push_back(kind.name);
    }
  }
  EXPECT_THAT(only_in_lab, testing::ElementsAre("partition", "crash_stop", "hold"));
}

TEST(lab_script, accepts_any_line_ends_comments_and_field_order) {
  for (const auto* text :
       {"9 pause nodes=n1 lasts=2;5 loss lasts=1 amount=30;",
        "\xef\xbb\xbf# a; b\r\n\r\n5 loss amount=30 lasts=1\r\n9 pause nodes=n1 lasts=2",
        " 5\tloss  lasts=1 amount=30 # c\r9\xc2\xa0pause lasts=2 nodes=n1\n"})
    EXPECT_EQ(reprinted(text), "5 loss lasts=1 amount=30; 9 pause nodes=n1 lasts=2") << text;
  EXPECT_EQ(reprinted(" \n# nothing"), "");
}

TEST(lab_script, ends_a_fault_with_the_fault_period_unless_it_lasts_forever) {
  EXPECT_EQ(reprinted("1000 crash nodes=n1"), "1000 crash nodes=n1 lasts=4000");
  EXPECT_EQ(reprinted("1000 crash nodes=n1 lasts=99999"), "1000 crash nodes=n1 lasts=4000");
  EXPECT_EQ(reprinted("0 pause nodes=n1 lasts=forever"), "0 pause nodes=n1 lasts=forever");
  EXPECT_EQ(reprinted("7 crash_stop nodes=n1"), "7 crash_stop nodes=n1 lasts=forever");
}

TEST(lab_script, names_the_line_and_says_what_would_be_right) {
  const std::vector<std::pair<const char*, const char*>> cases{
    {"\r\n\r# x\n5", "line 4: expected MILLISECONDS KIND [FIELD=VALUE ...]"},
    {"1 crash nodes=n1; 2 rain", "line 1, fault 2: unknown fault 'rain'; expected one of loss, "},
    {"1.5s crash", "milliseconds must be an integer from 0 to 1000000000000, not '1.5s'"},
    {"5000 crash nodes=n1", "crash must start within the fault period of 5000 ms, not at 5000"},
    {"-1 crash nodes=n1", "the time in milliseconds must be an integer from 0"},
    {"1 crash", "crash needs nodes=NAME,..."},
    {"1 crash nodes=4", "unknown node '4'; expected one of n1, n2, n3, n4, n5, client"},
    {"1 crash nodes=n1, n2", "unknown node ''; expected one of n1, "},
    {"1 crash nodes=n1,n1", "crash names n1 twice"},
    {"1 crash nodes=n1 nodes=n2", "nodes= is given twice"},
    {"1 crash node=n1", "unexpected 'node=n1'; crash takes FIELD=VALUE with the fields nodes, "},
    {"1 crash nodes=n1 lasts=0", "crash must last at least 1 ms"},
    {"1 crash nodes=n1 lasts=99999999999999999999", "lasts must be forever or an integer"},
    {"1 crash nodes=n1 amount=3", "crash takes no amount"},
    {"1 crash_stop nodes=n1 lasts=5", "crash_stop always lasts forever"},
    {"1 partition nodes=n1,n2,n3,n4,n5,client", "at least one, and not all"},
    {"1 loss", "loss needs amount=N, from 1 to 100 (percent of the messages)"},
    {"1 clock_drift nodes=n1 amount=2", "from 10 to 500 (percent of the true rate)"},
    {"1 \x1b[2J", "unknown fault '?[2J'"}};
  for (const auto& [text, error] : cases)
    EXPECT_THAT(reprinted(text), testing::HasSubstr(error));
  EXPECT_THAT(reprinted({"\xff\xfe\x31\0", 4}), testing::HasSubstr("save it as UTF-8"));
}

} // namespace
} // namespace troupe::lab::test
