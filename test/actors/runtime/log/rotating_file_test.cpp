#include "actors/runtime/log/rotating_file.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <iterator>
#include <memory>
#include <thread>
#include <unistd.h>

namespace troupe::log {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
namespace fs = std::filesystem;

class log_rotation : public testing::Test {
protected:
  log_rotation() {
    fs::create_directories(directory);
  }

  ~log_rotation() override {
    fs::remove_all(directory);
  }

  /// Destroying the file waits for its background work.
  std::unique_ptr<rotating_file> open(const rotation_settings& settings) {
    return std::make_unique<rotating_file>(
      log_path, settings, [this](const std::string& error) { errors.push_back(error); });
  }

  /// Backups in order of age, then the current file.
  std::vector<fs::path> files() const {
    std::vector<fs::path> result{fs::directory_iterator{directory}, {}};
    std::ranges::sort(result);
    return result;
  }

  std::vector<std::string> contents() const {
    std::vector<std::string> result;
    for (const auto& path : files()) {
      std::ifstream file{path};
      result.emplace_back(std::istreambuf_iterator<char>{file}, std::istreambuf_iterator<char>{});
    }
    return result;
  }

  fs::path directory = fs::temp_directory_path() / ("troupe-rotation-" + std::to_string(getpid()));
  fs::path log_path = directory / "m.log";
  std::vector<std::string> errors;
};

TEST_F(log_rotation, rotates_before_a_line_would_exceed_the_size) {
  std::ofstream{log_path} << "old\n";
  const auto file = open({.max_bytes = 8});
  for (const auto* line : {"one\n", "two\n", "longer than a file\n", "three\n"})
    file->write(line);
  EXPECT_THAT(contents(), ElementsAre("old\none\n", "two\n", "longer than a file\n", "three\n"));
}

TEST_F(log_rotation, loses_no_line_of_concurrent_writers) {
  const auto file = open({.max_bytes = 100});
  {
    std::vector<std::jthread> writers;
    for (const auto* line : {"aaaaaa\n", "bbbbbb\n", "cccccc\n"})
      writers.emplace_back([&file, line] {
        for (int i = 0; i < 300; ++i)
          file->write(line);
      });
  }
  std::size_t bytes = 0;
  for (const auto& content : contents()) {
    EXPECT_THAT(content, testing::MatchesRegex("((a{6}|b{6}|c{6})\n){1,14}"));
    bytes += content.size();
  }
  EXPECT_EQ(bytes, 3U * 300 * 7);
}

TEST_F(log_rotation, keeps_the_newest_backups_and_foreign_files) {
  std::ofstream{directory / "m-2001-01-01T00-00-00.000.log.saved"} << "foreign";
  std::ofstream{directory / "m-2001-01-02T00-00-00.000.log.gz"} << "old";
  auto file = open({.max_bytes = 1, .max_backups = 2});
  for (const auto* line : {"1\n", "2\n", "3\n", "4\n", "5\n"})
    file->write(line);
  file.reset();
  EXPECT_THAT(contents(), ElementsAre("foreign", "3\n", "4\n", "5\n"));
}

TEST_F(log_rotation, deletes_backups_by_the_time_in_their_name) {
  const backup_time now = std::chrono::sys_days{2030y / 3 / 10};
  EXPECT_EQ(backup_path(log_path, now + 13h + 5ms, false),
            directory / "m-2030-03-10T13-00-00.005.log");
  for (const bool local_time : {false, true}) {
    std::ofstream{backup_path(log_path, now - 49h, local_time)} << "expired";
    std::ofstream{backup_path(log_path, now - 47h, local_time)} << "recent";
    EXPECT_THAT(
      clean_up_backups(log_path, {.max_age = std::chrono::days{2}, .local_time = local_time}, now),
      ElementsAre());
    EXPECT_THAT(contents(), ElementsAre("recent"));
    fs::remove(files().at(0));
  }
}

TEST_F(log_rotation, keeps_the_permissions_in_new_and_compressed_files) {
  const auto mode = fs::perms::owner_read | fs::perms::owner_write | fs::perms::group_write;
  std::ofstream{log_path} << "1\n";
  fs::permissions(log_path, mode);
  open({.max_bytes = 1, .compress = true})->write("2\n");
  ASSERT_EQ(files().size(), 2U);
  EXPECT_EQ(files()[0].extension(), ".gz");
  for (const auto& path : files())
    EXPECT_EQ(fs::status(path).permissions(), mode) << path;
}

TEST_F(log_rotation, finishes_an_interrupted_compression_at_the_start) {
  const auto backup = (directory / "m-2001-01-01T00-00-00.000.log").string();
  std::ofstream{backup} << "whole\n";
  std::ofstream{backup + ".gz.tmp"} << "torn";
  open({.compress = true});
  EXPECT_THAT(files(), ElementsAre(backup + ".gz", log_path));
}

TEST_F(log_rotation, keeps_writing_and_reports_once_when_rotation_fails) {
  // The name of a backup exceeds NAME_MAX.
  log_path = directory / std::string(250, 'x');
  auto file = open({.max_bytes = 1});
  for (const auto* line : {"1\n", "2\n", "3\n"})
    file->write(line);
  file.reset();
  EXPECT_THAT(contents(), ElementsAre("1\n2\n3\n"));
  EXPECT_THAT(errors, ElementsAre(HasSubstr("File name too long")));
}

TEST_F(log_rotation, recreates_a_deleted_file_at_the_next_rotation) {
  const auto file = open({.max_bytes = 1});
  file->write("1\n");
  fs::remove(log_path);
  file->write("2\n");
  EXPECT_THAT(contents(), ElementsAre("2\n"));
}

TEST_F(log_rotation, refuses_what_is_not_a_regular_file) {
  ASSERT_EQ(::mkfifo(log_path.c_str(), 0600), 0);
  EXPECT_THROW(open({}), std::runtime_error);
}

} // namespace
} // namespace troupe::log
