#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/log_recovery.hpp"
#include "actors/node/data/member_scrub.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "storage/fs/whole_file.hpp"

#include <gtest/gtest.h>
#include <set>
#include <string>

namespace troupe {
namespace {

TEST(damage_files, reads_scrub_progress_of_format_1) {
  sim::simulated_disk disk{1};
  disk.make_directory("/data");
  storage::write_checked_file(disk, "/data", "scrub",
                              "troupe-scrub-1 200 100\n/data/state/7.sst\n/data/a b\n/data/c");
  const storage::scrub_progress expected{200, 100, "/data/state/7.sst", {"/data/a b", "/data/c"}};
  EXPECT_EQ(read_scrub(disk, "/data"), expected);
}

TEST(damage_files, reads_a_lost_tail_of_format_1) {
  sim::simulated_disk disk{1};
  data_directory{disk, "/data"}.found({{11}, {7}});
  storage::write_checked_file(disk, "/data", "lost-tail", "troupe-lost-tail-1 3 40 1 4 7 9\n");
  const auto opened = recover_log(disk, "/data", {.cluster = {11}, .member = {7}});
  EXPECT_EQ(opened.lost.last, (entry_id{{3}, {40}}));
  EXPECT_TRUE(opened.lost.was_synced);
  EXPECT_EQ(opened.found.state.term, term_t{4});
  EXPECT_EQ(opened.found.state.voted_for, member_id{7});
  EXPECT_EQ(opened.found.state.boot.value, 9U);
}

} // namespace
} // namespace troupe
