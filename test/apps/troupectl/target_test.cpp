#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/s3_settings.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <map>

namespace troupe::ctl {
namespace {

/// Runs on a directory. s3_test.py runs it again on MinIO, with TROUPE_TEST_BUCKET.
class backup_target_test : public testing::Test {
protected:
  void SetUp() override {
    root = home + "/backup";
    const char* bucket = std::getenv("TROUPE_TEST_BUCKET");
    ASSERT_TRUE(bucket == nullptr || std::getenv("AWS_ENDPOINT_URL_S3") != nullptr);
    target = open_target(bucket == nullptr ? root.string() : bucket + home.substr(home.rfind('/')));
  }

  bool create(const std::string& name, std::string_view bytes) const {
    const auto writer = target->create(name);
    writer->write(bytes);
    return writer->commit();
  }

  using entries = std::vector<target_entry>;

  temporary_directory temporary{testing::TempDir(), "target-"};
  std::string home = temporary.path();
  std::filesystem::path root;
  std::unique_ptr<backup_target> target;
};

TEST_F(backup_target_test, ReadsRangesAndTellsEmptyFromMissing) {
  EXPECT_EQ(target->read("a", 0, 9), std::nullopt);
  ASSERT_TRUE(create("a", "<Error>"));
  EXPECT_EQ(target->read("a", 0, 9), "<Error>");
  EXPECT_EQ(target->read("a", 1, 3), "Err");
  EXPECT_EQ(target->read("a", 7, 3), "");
  target->overwrite("a", "");
  EXPECT_EQ(target->read("a", 0, 9), "");
}

TEST_F(backup_target_test, FirstCommitWinsForSmallAndMultipartFiles) {
  for (const std::size_t size : {1, 17 << 20}) {
    const auto name = std::to_string(size), bytes = std::string(size, 'x') + "first";
    const auto late = target->create(name);
    late->write(bytes + " and late");
    EXPECT_EQ(target->read(name, 0, 1), std::nullopt);
    EXPECT_TRUE(create(name, bytes));
    EXPECT_FALSE(late->commit());
    EXPECT_TRUE(target->read(name, 0, size + 100) == bytes);
  }
}

TEST_F(backup_target_test, ListsOneLevelAndRemovesEmptyFolders) {
  for (const auto* name : {"z", "d/2", "d/1"})
    ASSERT_TRUE(create(name, name));
  target->create("discarded")->write("x");
  EXPECT_EQ(target->list(""), (entries{{"d/", 0}, {"z", 1}}));
  EXPECT_EQ(target->list("d/"), (entries{{"1", 3}, {"2", 3}}));
  for (const auto* name : {"d/1", "d/2", "d/2"})
    target->remove(name);
  EXPECT_EQ(target->list("d/"), entries{});
  EXPECT_EQ(target->list(""), (entries{{"z", 1}}));
}

TEST_F(backup_target_test, ListsSeveralPages) {
  // A directory has no pages, and would need an fsync for each file.
  const int count = std::getenv("TROUPE_TEST_BUCKET") == nullptr ? 3 : 1003;
  entries expected;
  for (int number = 1000; number < 1000 + count; ++number) {
    expected.push_back({std::to_string(number), 1});
    ASSERT_TRUE(create("d/" + expected.back().name, "x"));
  }
  EXPECT_EQ(target->list("d/"), expected);
}

using directory_target_test = backup_target_test;

TEST_F(directory_target_test, CreatesPrivateFilesAndNothingForAReader) {
  EXPECT_EQ(target->list(""), entries{});
  EXPECT_FALSE(std::filesystem::exists(root));
  ASSERT_TRUE(create("a", "x"));
  EXPECT_EQ(static_cast<int>(std::filesystem::status(root).permissions()), 0700);
  EXPECT_EQ(static_cast<int>(std::filesystem::status(root / "a").permissions()), 0600);
}

TEST_F(directory_target_test, RemovesOnlyThePartialFilesOfDeadWriters) {
  const auto running = target->create("a");
  running->write("x");
  std::ofstream{root / ".troupe-partial-killed"} << "x";
  open_target(root)->overwrite("b", "x");
  EXPECT_FALSE(std::filesystem::exists(root / ".troupe-partial-killed"));
  EXPECT_TRUE(running->commit());
}

TEST_F(directory_target_test, FailsWhileItsDirectoryIsGone) {
  const auto running = target->create("d/a");
  std::filesystem::rename(root, home + "/away");
  EXPECT_THROW(running->commit(), target_error);
  EXPECT_THROW(create("b", "x"), target_error);
  EXPECT_THROW(target->list(""), target_error);
  EXPECT_THROW(target->read("b", 0, 1), target_error);
  std::filesystem::rename(home + "/away", root);
  EXPECT_TRUE(create("b", "x"));
}

std::string s3_url_of(const char* location, std::map<std::string, std::string> variables = {}) {
  variables.insert({{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "hunter2"}});
  try {
    const auto settings =
      parse_s3_settings(location, [&](const char* name) { return variables[name].c_str(); });
    return settings.bucket_url + settings.prefix;
  } catch (const command_failed& error) {
    EXPECT_THAT(error.what(), testing::Not(testing::HasSubstr("hunter2")));
    return "refused";
  }
}

TEST(S3Settings, BuildsTheUrlFromTheRegionOrTheEndpoint) {
  EXPECT_EQ(s3_url_of("s3://b"), "https://b.s3.us-east-1.amazonaws.com/");
  EXPECT_EQ(s3_url_of("s3://a.b/p/", {{"AWS_DEFAULT_REGION", "r"}}),
            "https://s3.r.amazonaws.com/a.b/p/");
  EXPECT_EQ(s3_url_of("s3://b/p/q", {{"AWS_ENDPOINT_URL", "http://h:9/"}}), "http://h:9/b/p/q/");
}

TEST(S3Settings, RefusesBadValuesWithoutQuotingThem) {
  for (const auto* location : {"s3://", "s3:///p", "s3://b//p", "s3://b/../c", "s3://id:hunter2@b"})
    EXPECT_EQ(s3_url_of(location), "refused") << location;
  for (const auto* url : {"h:9", "ftp://h", "http://", "http://id:hunter2@h"})
    EXPECT_EQ(s3_url_of("s3://b", {{"AWS_ENDPOINT_URL", url}}), "refused") << url;
  EXPECT_EQ(s3_url_of("s3://b", {{"AWS_SESSION_TOKEN", "hunter2\n"}}), "refused");
  EXPECT_EQ(s3_url_of("s3://b", {{"AWS_REGION", "r/"}}), "refused");
  EXPECT_EQ(s3_url_of("s3://b", {{"AWS_ACCESS_KEY_ID", ""}}), "refused");
}

} // namespace
} // namespace troupe::ctl
