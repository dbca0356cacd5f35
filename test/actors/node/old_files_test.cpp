#include "actors/node/data/known_members.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/data/old_files.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <cstdlib>
#include <fstream>
#include <gtest/gtest.h>
#include <unistd.h>
#include <utility>

namespace troupe {
namespace {

/// The real file system, until a number of calls that may change it have passed.
struct interrupted_disk : storage::file_system {
  struct crash {};

  storage::file_system& step() {
    if (calls_left-- == 0)
      throw crash{};
    return real;
  }

  std::unique_ptr<storage::file> open(const std::string& path, storage::open_mode mode) override {
    return step().open(path, mode);
  }

  void rename(const std::string& from, const std::string& to) override {
    step().rename(from, to);
  }

  void remove(const std::string& path) override {
    step().remove(path);
  }

  std::vector<std::string> list(const std::string& directory) const override {
    return real.list(directory);
  }

  void sync_directory(const std::string&) override {
    step();
  }

  void make_directory(const std::string& path) override {
    step();
    std::filesystem::create_directory(path);
  }

  std::unique_ptr<storage::directory_lock> lock_directory(const std::string& path) override {
    return step().lock_directory(path);
  }

  storage::posix_file_system real;
  int calls_left = -1;
};

/// A data directory whose `state/` is a symlink, to another file system where there is one.
struct old_files_test : testing::Test {
  void fill() {
    std::filesystem::remove_all(root);
    std::filesystem::remove_all(volume);
    data_directory{disk, root}.found({{1}, {2}});
    std::filesystem::create_directories(root / "log");
    std::filesystem::create_directories(volume / "incoming");
    std::filesystem::create_directory_symlink(volume, root / "state");
    for (const auto& name : names)
      write(name);
    for (const auto& name : foreign)
      write(name);
    known_members noted;
    noted.now.members[{2}].peer_urls = {"url"};
    note_members(disk, root, noted);
  }

  void write(const std::filesystem::path& name) {
    storage::write_checked_file(disk, (root / name).parent_path(), name.filename(), name.string());
  }

  old_files files() {
    return {disk, root, {}};
  }

  const std::vector<std::filesystem::path> names{"log/0000000000000001.seg", "state/CURRENT",
                                                 "state/incoming/1.sst"};
  const std::vector<std::filesystem::path> foreign{"peer.key", "log/copy.bak", "state/CURRENT.bak"};
  const temporary_directory own_root{testing::TempDir(), "troupe-"};
  const temporary_directory own_volume{
    ::access("/dev/shm", W_OK) == 0 ? "/dev/shm/" : testing::TempDir(), "troupe-"};
  const std::filesystem::path root = own_root.path();
  const std::filesystem::path volume = own_volume.path();
  const data_identity next{{1}, {3}, true};
  interrupted_disk disk;
};

TEST_F(old_files_test, a_crash_at_any_step_loses_no_file_and_leaves_no_partial_member) {
  bool crashed = true;
  for (int calls = 0; std::exchange(crashed, false); ++calls) {
    SCOPED_TRACE(calls);
    fill();
    disk.calls_left = calls;
    try {
      files().set_aside(next);
    } catch (const interrupted_disk::crash&) {
      crashed = true;
    }
    disk.calls_left = -1;
    EXPECT_EQ(files().member_lists().size(), 1U);
    const bool would_start = !exists(root / "disowned");
    if (!would_start || files().owner() != next) {
      for (const auto& name : names)
        EXPECT_TRUE(!would_start || exists(root / name));
      ASSERT_TRUE(files().can_set_aside());
      files().prepare();
      files().set_aside(next);
    }
    const auto kept = root / "set-aside-1";
    EXPECT_EQ(data_directory(disk, root).identity(), next);
    EXPECT_EQ(data_directory(disk, kept).identity(), (data_identity{{1}, {2}}));
    for (const auto& name : names)
      EXPECT_EQ(storage::read_checked_file(disk, (kept / name).parent_path(), name.filename()),
                name.string());
    EXPECT_TRUE(is_symlink(root / "state"));
    for (const auto& name : foreign)
      EXPECT_TRUE(exists(root / name)) << name;
  }
}

TEST_F(old_files_test, leaves_a_running_member_and_an_incomplete_restore_alone) {
  fill();
  const auto lock = disk.lock_directory(root / "log");
  EXPECT_THROW(files().set_aside(next), storage::storage_error);
  EXPECT_TRUE(data_directory(disk, root).identity());
  data_directory{disk, root}.begin_restore();
  EXPECT_FALSE(files().can_set_aside());
}

using member_directory_test = old_files_test;

TEST_F(member_directory_test, a_crash_during_the_first_or_a_later_stamp_leaves_it_valid) {
  bool crashed = true;
  for (int calls = 0; std::exchange(crashed, false); ++calls) {
    fill();
    disk.calls_left = calls;
    try {
      stamp_member_directory(disk, root);
      stamp_member_directory(disk, root);
    } catch (const interrupted_disk::crash&) {
      crashed = true;
    }
    disk.calls_left = -1;
    EXPECT_NO_THROW(check_member_directory(root)) << calls;
    stamp_member_directory(disk, root);
    EXPECT_NO_THROW(check_member_directory(root)) << calls;
    remove_all(root / "member");
    EXPECT_THROW(check_member_directory(root), storage::storage_error) << calls;
  }
}

TEST_F(member_directory_test, reads_stamps_of_format_1) {
  fill();
  create_directory(root / "member");
  const auto check = [&](const char* guard) {
    std::ofstream{root / "member/snap"} << guard;
    check_member_directory(root);
  };
  EXPECT_NO_THROW(check("a guard without a stamp"));
  std::ofstream{root / "member-stamp"} << "troupe-member-stamp-1 18446744073709551615 10\n";
  EXPECT_NO_THROW(check("troupe-member-stamp-1 18446744073709551615 10\nnote"));
  for (const auto* other :
       {"troupe-member-stamp-1 18446744073709551615 9\n", "troupe-member-stamp-1 1 10\n"})
    EXPECT_THROW(check(other), storage::storage_error) << other;
}

TEST_F(member_directory_test, tells_a_damaged_stamp_of_format_2_from_another_one) {
  fill();
  create_directory(root / "member");
  const auto check = [&](const char* guard) {
    std::ofstream{root / "member/snap"} << guard;
    check_member_directory(root);
  };
  std::ofstream{root / "member-stamp"} << "troupe-member-stamp-2 96 10 106\n";
  for (const auto* same_or_damaged :
       {"troupe-member-stamp-2 96 10 106\nnote", "troupe-member-stamp-2 97 10 106\n",
        "troupe-member-stamp-2 96 1", ""})
    EXPECT_NO_THROW(check(same_or_damaged)) << same_or_damaged;
  for (const auto* other :
       {"troupe-member-stamp-2 96 9 105\n", "troupe-member-stamp-2 97 10 107\n"})
    EXPECT_THROW(check(other), storage::storage_error) << other;
}

} // namespace
} // namespace troupe
