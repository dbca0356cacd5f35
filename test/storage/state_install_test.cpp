// Replacing a store that is a symlink, or on another file system, and keeping the replaced one.
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/storage_error.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <map>
#include <sstream>
#include <string>

namespace troupe::storage {
namespace {

namespace fs = std::filesystem;

using file_map = std::map<std::string, std::string>;

const file_map old_store{{"000001.sst", "old"}, {"000002.sst", "only old"}, {"CURRENT", "a"}};
const file_map new_store{{"000001.sst", "new"}, {"000003.sst", ""}, {"CURRENT", "b"}};

/// The real disk, until a number of changes have been made.
class failing_disk final : public file_system {
public:
  explicit failing_disk(int changes) : left_(changes) {}

  std::unique_ptr<file> open(const std::string& path, open_mode mode) override {
    auto opened = disk_.open(path, mode);
    count();
    return opened;
  }
  void rename(const std::string& from, const std::string& to) override {
    count();
    disk_.rename(from, to);
  }
  void remove(const std::string& path) override {
    count();
    disk_.remove(path);
  }
  std::vector<std::string> list(const std::string& directory) const override {
    return disk_.list(directory);
  }
  void sync_directory(const std::string&) override {
    count();
  }
  void make_directory(const std::string& path) override {
    count();
    fs::create_directory(path);
  }
  std::unique_ptr<directory_lock> lock_directory(const std::string& directory) override {
    return disk_.lock_directory(directory);
  }

private:
  void count() {
    if (left_-- <= 0)
      throw storage_error{errc::io_error, "injected"};
  }

  posix_file_system disk_;
  int left_;
};

void write_files(const fs::path& directory, const file_map& files) {
  fs::create_directories(directory);
  for (const auto& [name, content] : files)
    std::ofstream{directory / name} << content;
}

file_map files_in(const fs::path& directory) {
  file_map result;
  for (const auto& entry : fs::directory_iterator{directory})
    if (entry.is_regular_file()) {
      std::ostringstream content;
      content << std::ifstream{entry.path()}.rdbuf();
      result[entry.path().filename().string()] = content.str();
    }
  return result;
}

/// A data directory whose state/ links to a volume in `volume_parent`.
struct linked_state {
  explicit linked_state(const fs::path& volume_parent)
      : own_volume(volume_parent, "troupe-install-") {
    write_files(volume, old_store);
    fs::create_directory(volume / "lost+found");
    fs::create_directory_symlink(volume, state);
  }

  temporary_directory own_root{fs::temp_directory_path(), "troupe-install-"};
  temporary_directory own_volume;
  fs::path root = own_root.path();
  fs::path volume = own_volume.path();
  std::string state = (root / "state").string();
  std::string incoming = (root / incoming_name).string();
};

const fs::path volume_parents[] = {fs::temp_directory_path(), "/dev/shm"};

/// Returns whether `operation` completed before the disk failed.
template <class Operation>
bool completes(int changes, Operation operation) try {
  failing_disk disk{changes};
  directory_state_files states{disk, 0};
  operation(states);
  return true;
} catch (const storage_error&) {
  return false;
}

TEST(state_install, can_be_interrupted_at_every_step) {
  posix_file_system disk;
  directory_state_files states{disk};
  for (const auto& parent : volume_parents)
    for (const bool staged_inside : {false, true}) {
      int changes = 0;
      for (bool done = false; !done; ++changes) {
        const linked_state data{parent};
        write_files(staged_inside ? data.volume / incoming_name : fs::path{data.incoming},
                    new_store);
        done = completes(changes, [&](auto& first) { first.install(data.incoming, data.state); });
        states.install(data.incoming, data.state);
        states.prepare_staging(data.state);
        EXPECT_EQ(files_in(data.volume), new_store) << parent << changes;
        EXPECT_TRUE(fs::is_symlink(data.state));
        EXPECT_EQ(disk.list(data.root.string()), std::vector<std::string>{"state"});
        EXPECT_EQ(disk.list(data.state).size(), new_store.size() + 1) << "and lost+found";
      }
      EXPECT_GT(changes, 6);
    }
}

TEST(state_install, keeps_only_the_last_replaced_store_and_can_be_interrupted) {
  posix_file_system disk;
  directory_state_files states{disk, 0};
  for (const auto& parent : volume_parents) {
    bool done = false;
    for (int changes = 0; !done; ++changes) {
      const linked_state data{parent};
      const fs::path staging = states.prepare_staging(data.state);
      write_files(staging / replaced_name, {{"000009.sst", "older"}});
      write_files(staging / incoming_name, new_store);
      done = completes(changes, [&](auto& first) { first.keep_replaced(data.state); });
      EXPECT_EQ(states.keep_replaced(data.state), (staging / replaced_name).string());
      states.install(data.incoming, data.state);
      states.prepare_staging(data.state);
      EXPECT_EQ(files_in(staging / replaced_name), old_store);
      EXPECT_EQ(files_in(data.state), new_store);
    }
  }
}

TEST(state_install, leaves_the_files_of_other_programs_in_place_at_every_step) {
  posix_file_system disk;
  directory_state_files states{disk};
  const file_map foreign{{"snapshot.db", "x"}, {"CURRENT.bak", "x"}, {"20270106.log", "x"}};
  bool done = false;
  for (int changes = 0; !done; ++changes) {
    const linked_state data{fs::temp_directory_path()};
    for (const auto& directory :
         {data.volume, data.root / incoming_name, data.root / outgoing_name})
      write_files(directory, foreign);
    write_files(data.incoming, new_store);
    write_files(data.root / outgoing_name, old_store);
    done = completes(changes, [&](auto& first) { first.install(data.incoming, data.state); });
    states.install(data.incoming, data.state);
    states.prepare_staging(data.state);
    auto expected = new_store;
    expected.insert(foreign.begin(), foreign.end());
    EXPECT_EQ(files_in(data.volume), expected) << changes;
    EXPECT_EQ(files_in(data.incoming), foreign) << changes;
    EXPECT_EQ(files_in(data.root / outgoing_name), foreign) << changes;
  }
}

TEST(state_install, keeps_nothing_when_disk_space_is_low) {
  posix_file_system disk;
  const linked_state data{fs::temp_directory_path()};
  directory_state_files states{disk, fs::space(data.root).capacity};
  EXPECT_FALSE(states.keep_replaced(data.state));
  EXPECT_FALSE(fs::exists(data.root / replaced_name));
  EXPECT_EQ(files_in(data.state), old_store);
}

} // namespace
} // namespace troupe::storage
