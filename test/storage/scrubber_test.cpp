#include "storage/engine/rocksdb_engine.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/repair/scrubber.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <random>
#include <sys/resource.h>

namespace troupe::storage {
namespace {

/// A store with table files and four blob files of 1 MiB.
class scrub : public testing::Test {
protected:
  static constexpr std::int64_t period = 1000;

  scrub() {
    mvcc::store store{engine};
    store.commit({{1}, {1}});
    std::mt19937 random{1};
    std::string value(std::size_t{1} << 20, '\0');
    for (std::uint64_t index = 2; index <= 5; ++index) {
      std::ranges::generate(value, [&] { return static_cast<char>(random()); });
      store.begin()->put(std::to_string(index), value, {}, false);
      store.commit({{1}, {index}});
      store.flush();
    }
  }

  scrubber make(scrub_progress progress = {}) {
    return {[this] { return engine.stored_files(); }, period, std::move(progress)};
  }

  stored_file file_ending(std::string_view suffix) const {
    const auto files = engine.stored_files();
    return *std::ranges::find_if(files,
                                 [&](const auto& file) { return file.path.ends_with(suffix); });
  }

  static void flip(const std::string& path, std::streamoff offset) {
    std::fstream file{path, std::ios::in | std::ios::out | std::ios::binary};
    const auto byte = file.seekg(offset).get();
    file.seekp(offset).put(static_cast<char>(byte ^ 1));
  }

  std::vector<std::string> run(scrubber& one, int steps) {
    std::vector<std::string> found;
    for (int i = 0; i < steps; ++i)
      std::ranges::move(one.step(++now), std::back_inserter(found));
    return found;
  }

  temporary_directory directory{std::filesystem::temp_directory_path(), "troupe_scrub_"};
  rocksdb_engine engine{directory.path(), {}};
  std::int64_t now = 1'000'000;
};

TEST_F(scrub, paces_a_pass_and_repeats_it_after_the_period) {
  auto one = make();
  EXPECT_THAT(run(one, scrubber::start_delay_steps + 2), testing::IsEmpty());
  EXPECT_EQ(one.progress().finished, 0) << "4 MiB take more than three steps";
  run(one, 10);
  const auto first = one.progress();
  EXPECT_GT(first.finished, first.started);
  run(one, period);
  EXPECT_EQ(one.progress().started, first.started + period);
}

TEST_F(scrub, continues_after_a_restart_where_it_stopped) {
  auto one = make();
  run(one, scrubber::start_delay_steps + 2);
  ASSERT_GE(one.progress().position, file_ending(".blob").path);
  flip(file_ending(".blob").path, 100);
  auto next = make(one.progress());
  EXPECT_THAT(run(next, 30), testing::IsEmpty()) << "that file was verified before";
  EXPECT_EQ(next.progress().started, one.progress().started);
  EXPECT_GT(next.progress().finished, 0);
}

TEST_F(scrub, names_a_damaged_file_once_and_forgets_it_when_it_reads_again) {
  const auto path = file_ending(".blob").path;
  flip(path, 100);
  auto one = make();
  one.request_pass("Blob CRC mismatch");
  EXPECT_THAT(run(one, 5), testing::ElementsAre(testing::HasSubstr(path)));
  EXPECT_THAT(run(one, 20), testing::IsEmpty());
  EXPECT_EQ(one.damaged_store_files(), 1);
  flip(path, 100);
  run(one, 40);
  EXPECT_EQ(one.damaged_store_files(), 0);
}

TEST_F(scrub, a_single_failed_check_is_no_damage) {
  const auto path = file_ending(".sst").path;
  flip(path, 10);
  auto one = make();
  one.request_pass(path);
  run(one, 1);
  flip(path, 10);
  EXPECT_THAT(run(one, 20), testing::IsEmpty());
}

TEST_F(scrub, skips_a_file_that_keeps_failing_for_another_reason) {
  const auto unreadable = file_ending(".blob").path;
  const auto damaged = file_ending(".sst").path;
  std::filesystem::remove(unreadable);
  std::filesystem::create_symlink(unreadable, unreadable);
  flip(damaged, 10);
  auto one = make();
  EXPECT_THAT(run(one, 60), testing::ElementsAre(testing::HasSubstr(damaged)));
  EXPECT_THAT(one.take_skipped(), testing::ElementsAre(testing::HasSubstr(unreadable)));
  EXPECT_GT(one.progress().finished, 0);
}

TEST_F(scrub, a_lack_of_descriptors_is_no_damage) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "UBSan needs a free descriptor to check a vtable pointer";
#endif
  rlimit limit{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  const rlimit none{0, limit.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  auto starved = make();
  const auto found = run(starved, 30);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_THAT(found, testing::IsEmpty());
  EXPECT_EQ(starved.progress().finished, 0);
  run(starved, 30);
  EXPECT_GT(starved.progress().finished, 0);
}

TEST_F(scrub, checks_the_files_of_older_releases_by_their_own_checksums) {
  for (auto file : engine.stored_files()) {
    file.checksum.reset();
    EXPECT_NO_THROW(check_file(file)) << file.path;
    std::vector<std::uint64_t> offsets{10};
    if (file.path.ends_with(".blob"))
      offsets = {10, 40, file.bytes / 2, file.bytes - 10};
    for (const auto offset : offsets) {
      flip(file.path, static_cast<std::streamoff>(offset));
      EXPECT_THROW(check_file(file), storage_error) << file.path << " byte " << offset;
      flip(file.path, static_cast<std::streamoff>(offset));
    }
  }
}

} // namespace
} // namespace troupe::storage
