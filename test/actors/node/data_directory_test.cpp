#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/data_directory.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "messages/proto/record.pb.h"
#include "storage/storage_error.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

constexpr data_identity ours{{11}, {7}};

errc code_of(const std::function<void()>& operation) {
  try {
    operation();
  } catch (const storage::storage_error& failure) {
    return failure.code();
  }
  return errc::none;
}

TEST(data_directory, identity_is_what_was_founded) {
  sim::simulated_disk disk{1};
  data_directory fresh{disk, "/data"};
  EXPECT_FALSE(fresh.identity());
  fresh.found(ours);
  EXPECT_EQ(data_directory(disk, "/data").identity(), ours);
}

TEST(data_directory, founding_is_whole_or_not_at_all_after_a_crash) {
  int founded = 0;
  for (std::uint64_t calls = 0; calls < 12; ++calls)
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      sim::simulated_disk disk{seed};
      data_directory fresh{disk, "/data"};
      disk.fail_after(calls);
      bool done = code_of([&] { fresh.found(ours); }) == errc::none;
      disk.fail_after(std::nullopt);
      disk.crash();
      data_directory again{disk, "/data"};
      auto found = again.identity();
      if (done) {
        EXPECT_EQ(found, ours) << "what was reported is kept";
      }
      if (!found) {
        again.found(ours);
        EXPECT_EQ(again.identity(), ours) << "a half-made founding is no obstacle";
      } else {
        EXPECT_EQ(found, ours);
        founded += 1;
      }
    }
  EXPECT_GT(founded, 0);
}

TEST(data_directory, one_that_was_disowned_is_refused_for_good) {
  sim::simulated_disk disk{1};
  data_directory directory{disk, "/data"};
  directory.found(ours);
  directory.disown("an old copy");
  disk.crash();
  EXPECT_EQ(code_of([&] { data_directory(disk, "/data").identity(); }), errc::data_outdated);
}

TEST(data_directory, records_the_log_path_in_a_form_that_older_releases_refuse) {
  sim::simulated_disk disk{1};
  data_directory directory{disk, "/data"};
  directory.found(ours);
  const auto plain = disk.contents("/data/identity");
  directory.record_log_path("/wal");
  disk.crash();
  EXPECT_EQ(directory.log_path(), "/wal");
  EXPECT_EQ(directory.identity(), ours);
  EXPECT_FALSE(record::Identity{}.ParseFromString(disk.contents("/data/identity")));
  directory.record_log_path("/data/log");
  EXPECT_EQ(disk.contents("/data/identity"), plain);
}

TEST(data_directory, damaged_identity_is_refused) {
  sim::simulated_disk disk{1};
  data_directory directory{disk, "/data"};
  directory.found(ours);
  disk.set_contents("/data/identity", "\xff\xff\xff");
  EXPECT_EQ(code_of([&] { directory.identity(); }), errc::data_damaged);
  disk.set_contents("/data/identity", "");
  EXPECT_EQ(code_of([&] { directory.identity(); }), errc::data_damaged);
}

TEST(data_directory, data_without_identity_is_refused) {
  sim::simulated_disk disk{1};
  data_directory directory{disk, "/data"};
  disk.set_contents(directory.log_path(), "something");
  EXPECT_EQ(code_of([&] { directory.identity(); }), errc::data_foreign);
}

TEST(data_directory, bootstrap_id_is_written_only_if_it_differs) {
  sim::simulated_disk disk{1};
  data_directory{disk, "/data"}.found(ours);
  write_bootstrap_id(disk, "/data", {5});
  const auto syncs = disk.syncs();
  write_bootstrap_id(disk, "/data", {5});
  EXPECT_EQ(disk.syncs(), syncs);
  write_bootstrap_id(disk, "/data", {6});
  EXPECT_EQ(read_bootstrap_id(disk, "/data"), bootstrap_id{6});
}

} // namespace
} // namespace troupe
