#include "actors/cli/progress_bar.hpp"

#include <gmock/gmock.h>
#include <sstream>

namespace troupe::cli {
namespace {

TEST(progress_line, shows_share_and_rate) {
  EXPECT_EQ(progress_line(50, 100, 10), "[###############               ]  50 %  50 of 100  5.0/s");
  EXPECT_EQ(progress_line(500, 1000, 5, 0),
            "[###############               ]  50 %  500 of 1000  100/s");
  EXPECT_THAT(progress_line(0, 0, 0, 0), testing::HasSubstr("0 %  0 of 0  0/s"));
  EXPECT_THAT(progress_line(7, 5, 1), testing::HasSubstr("100 %  7 of 5"));
}

TEST(progress_bar, draws_only_if_visible_and_erases_its_line) {
  for (const bool visible : {false, true}) {
    std::ostringstream out;
    progress_bar{out, visible}.show("text");
    EXPECT_EQ(out.str(), visible ? "\rtext\x1b[K\r\x1b[K" : "");
  }
}

} // namespace
} // namespace troupe::cli
