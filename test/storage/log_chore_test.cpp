#include "storage/raft_log/log_chore.hpp"
#include "test/storage/raft_log_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::storage {
namespace {

/// A log with segments of 64 blocks, of which each append takes one.
class LogChores : public RaftLog {
protected:
  LogChores() {
    options.segment_bytes = 64 * block_bytes;
    options.fill_bytes = 6 * block_bytes;
    log = open().log;
    log->leave_chores();
  }

  void append(int times) {
    for (int i = 0; i < times; ++i)
      log->append(make_state(1), make_entries(++last, 1));
  }

  void do_chores() {
    while (auto chore = log->next_chore()) {
      chore->run();
      log->take_back(std::move(*chore));
    }
  }

  std::uint64_t blocks_of(std::uint64_t segment) {
    return disk.open(path_of(segment), open_mode::existing)->size() / block_bytes;
  }

  void expect_to_go_on_without_the_next_file() {
    EXPECT_TRUE(disk.failed_call());
    append(5);
    do_chores();
    EXPECT_EQ(files().size(), 1u);
    append(63);
    EXPECT_TRUE(log->next_chore()) << "it never asked again";
    expect_all_entries();
  }

  void expect_all_entries() {
    EXPECT_EQ(reopen(log).entries, make_entries(1, last));
  }

  std::unique_ptr<raft_log> log;
  std::uint64_t last = 0;
};

TEST_F(LogChores, TheNextFileKeepsStepWithThePresentOne) {
  append(30);
  EXPECT_FALSE(log->next_chore());
  std::vector<std::uint64_t> blocks;
  for (int appends : {1, 1, 1, 8, 10, 5}) {
    append(appends);
    do_chores();
    blocks.push_back(blocks_of(2));
  }
  EXPECT_THAT(blocks, testing::ElementsAre(6, 6, 12, 36, 64, 64));
}

TEST_F(LogChores, AnErasureLeavesNoFileThatHeldAnOldEntry) {
  for (int round = 0; round < 5; ++round) {
    append(45);
    log->release(id(1, last - 40));
    do_chores();
  }
  auto running = (append(63), log->release(id(1, last)), log->next_chore());
  ASSERT_TRUE(running);
  log->begin_erasure();
  running->run();
  log->take_back(std::move(*running));
  EXPECT_EQ(log->erasure_end().value, last);
  const log_retention kept{.most_bytes = UINT64_MAX, .newest_bytes = UINT64_MAX};
  EXPECT_FALSE(log->release_oldest(id(1, last), {1}, kept)) << "a follower needs it";
  while (log->release_oldest(id(1, last), {last}, kept)) {
  }
  do_chores();
  EXPECT_FALSE(log->has_files_to_remove());
  ASSERT_EQ(files().size(), 1U);
  EXPECT_EQ(disk.contents(log_directory + "/" + files().front()).find("of term"),
            std::string::npos);
  append(1);
  EXPECT_EQ(reopen(log).entries, make_entries(last, 1));
}

TEST_F(LogChores, KeepsTheOldSuffixUntilItIsAskedToRename) {
  log.reset();
  disk.rename(path_of(1), log_directory + "/" + segment_file_name({1}, old_segment_suffix));
  log = open().log;
  log->leave_chores();
  append(100);
  do_chores();
  log->keep_files(false);
  EXPECT_THAT(files(),
              testing::AllOf(testing::SizeIs(3), testing::Each(testing::EndsWith(".log"))));
  log->keep_files(true);
  append(100);
  EXPECT_THAT(files(), testing::Each(testing::EndsWith(".seg")));
  expect_all_entries();
}

TEST_F(LogChores, AFileThatIsOnlyBegunIsWrittenAllTheSame) {
  append(31);
  do_chores();
  append(50);
  do_chores();
  EXPECT_EQ(blocks_of(1), 64u);
  expect_all_entries();
}

TEST_F(LogChores, AFullSegmentWaitsForOneShortChoreAtMost) {
  append(60);
  auto slow = log->next_chore().value();
  append(10);
  slow.run();
  log->take_back(std::move(slow));
  EXPECT_EQ(blocks_of(2), 24U);
  EXPECT_FALSE(log->next_chore());
  append(10);
  EXPECT_EQ(blocks_of(1), 71U);
  expect_all_entries();
}

TEST_F(LogChores, LargeEntriesGrowTheFilesWithoutZeroFill) {
  // With its record and batch headers, each entry takes 10 blocks.
  const auto entries = make_entries(1, 8, 1, 9 * block_bytes);
  const auto append_large = [&](std::size_t first, std::size_t count) {
    for (const auto& large : std::span{entries}.subspan(first, count)) {
      log->append(make_state(1), {&large, 1});
      log->prepare_ahead();
      do_chores();
    }
  };
  append_large(0, 5);
  EXPECT_EQ(blocks_of(1), 51u);
  EXPECT_EQ(blocks_of(2), 6u) << "the next file is still created in the background";
  append_large(5, 3);
  EXPECT_EQ(blocks_of(2), 21u);
  EXPECT_EQ(reopen(log).entries, entries);
}

TEST_F(LogChores, ARestartRemovesAFileThatIsOnlyBegun) {
  append(35);
  do_chores();
  expect_all_entries();
  EXPECT_EQ(files().size(), 1u);
}

TEST_F(LogChores, ASpareThatComesLateServesTheFileAfterTheNext) {
  append(63 + 31);
  do_chores();
  log->release(id(1, 63));
  append(2);
  do_chores();
  EXPECT_EQ(blocks_of(3), 12u);
  append(61);
  do_chores();
  EXPECT_EQ(blocks_of(4), 64u);
  append(10);
  EXPECT_FALSE(log->next_chore());
}

TEST_F(LogChores, GoesOnWhereTheDiskHasNoRoomToBeginTheNextFile) {
  append(31);
  disk.fail_after(1, sim::disk_fault::disk_full);
  do_chores();
  expect_to_go_on_without_the_next_file();
}

TEST_F(LogChores, GoesOnWhereTheDiskHasNoRoomForTheRestOfTheNextFile) {
  append(31);
  do_chores();
  append(2);
  disk.fail_after(0, sim::disk_fault::disk_full);
  do_chores();
  expect_to_go_on_without_the_next_file();
}

} // namespace
} // namespace troupe::storage
