#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "test/storage/raft_log_fixture.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <unistd.h>

namespace troupe::storage {
namespace {

/// A Raft log on the real disk, whose segments take three appends each.
class removed_files : public testing::Test {
protected:
  void append(int times) {
    for (int i = 0; i < times; ++i)
      log->append(make_state(1), make_entries(++last, 1));
  }

  void remove_all_ending(std::string_view suffix) {
    for (const auto& name : disk.list(directory))
      if (name.ends_with(suffix))
        disk.remove(directory + "/" + name);
  }

  std::vector<entry> reopened() {
    log.reset();
    return raft_log::open(disk, directory, small_options()).entries;
  }

  posix_file_system disk;
  temporary_directory home{testing::TempDir(), "troupe-"};
  std::string directory = home.path() + "/log";
  std::unique_ptr<raft_log> log = raft_log::open(disk, directory, small_options()).log;
  std::uint64_t last = 0;
};

TEST_F(removed_files, an_append_restores_all_segments_before_it_returns) {
  append(7);
  remove_all_ending(".seg");
  append(1);
  EXPECT_EQ(log->take_restored(), 3U);
  EXPECT_EQ(reopened(), make_entries(1, last));
}

TEST_F(removed_files, an_idle_log_restores_an_old_segment) {
  append(7);
  remove_all_ending("1.seg");
  log->keep_files(false);
  EXPECT_EQ(reopened(), make_entries(1, last));
}

TEST_F(removed_files, a_removed_segment_counts_as_released_and_a_removed_spare_is_not_needed) {
  append(7);
  remove_all_ending("1.seg");
  log->release(id(1, 6));
  remove_all_ending(".spare");
  append(3);
  EXPECT_EQ(reopened(), make_entries(7, 4));
}

TEST_F(removed_files, a_rotated_segment_is_restored_and_a_replaced_one_is_left_alone) {
  const auto path = directory + "/" + segment_file_name({1});
  disk.rename(path, path + ".1");
  disk.open(path, open_mode::create);
  append(1);
  EXPECT_EQ(log->take_restored(), 1U);
  disk.remove(path);
  std::ofstream{path} << "other";
  EXPECT_EQ(code_of([&] { append(1); }), errc::io_error);
  EXPECT_EQ(std::filesystem::file_size(path), 5U);
}

TEST_F(removed_files, the_directory_stays_locked_without_its_lock_file) {
  remove_all_ending("LOCK");
  EXPECT_EQ(code_of([&] { lock_posix_directory(directory, false); }), errc::data_locked);
  EXPECT_EQ(code_of([&] { disk.lock_directory(directory); }), errc::data_locked);
}

TEST_F(removed_files, no_file_takes_the_place_of_a_closed_standard_stream) {
  const auto print_after_closing = [&] {
    for (const int stream : {0, 1, 2})
      ::close(stream);
    const auto opened = disk.open(directory + "/new", open_mode::create);
    for (const int stream : {0, 1, 2})
      if (::write(stream, "text", 4) != 4)
        std::_Exit(2);
    std::_Exit(opened->size() == 0 ? 0 : 1);
  };
  EXPECT_EXIT(print_after_closing(), testing::ExitedWithCode(0), "");
}

} // namespace
} // namespace troupe::storage
