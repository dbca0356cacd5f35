#include "storage/etcd/stopped_member.hpp"
#include "test/storage/etcd/etcd_image.hpp"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

namespace troupe::etcd::fixture {
namespace {

using testing::HasSubstr;

/// The database includes the entries 1 to 3, all puts.
struct stopped_member_test : testing::Test {
  static constexpr auto first_file = "0000000000000000-0000000000000000.wal";

  stopped_member_test() {
    etcd_image image;
    image.set(bucket::meta, consistent_index_key, encode_number(3));
    image.set(bucket::members, "7", "{}");
    directory.write("member/snap/db", image.build());
    for (std::uint64_t index = 1; index <= 3; ++index)
      wal.entry(index, put);
  }

  /// Writes `bytes` as a preallocated WAL file, and checks the directory.
  std::string check(const std::string& bytes, const std::string& name = first_file) const {
    directory.write("member/wal/" + name, bytes + std::string(2048, '\0'));
    return error_of([&] { stopped_member{directory.path()}; });
  }

  std::string check_with(const std::string& request, std::uint64_t type = 0) const {
    auto longer = wal;
    longer.entry(4, request, type);
    return check(longer.bytes);
  }

  const std::string put = wal_image::request(4, std::string(1500, 'v'));
  scratch directory;
  wal_image wal;
};

TEST_F(stopped_member_test, accepts_clean_stop_and_reports_the_member) {
  ASSERT_EQ(check(wal.bytes), "");
  const stopped_member member{directory.path()};
  EXPECT_EQ(member.member(), member_id{7});
  EXPECT_EQ(member.cluster(), cluster_id{9});
  EXPECT_EQ(member.consistent_index(), 3);
  EXPECT_EQ(member.cluster_size(), 1);
}

TEST_F(stopped_member_test, rejects_writes_that_the_database_lacks) {
  for (const auto field : {4U, 5U, 6U, 7U, 8U, 9U, 1000U, 1011U, 1100U, 1204U, 5000U})
    EXPECT_THAT(check_with(wal_image::request(field)), HasSubstr("the first at index 4")) << field;
}

TEST_F(stopped_member_test, accepts_entries_that_store_nothing) {
  for (const auto field : {2U, 3U, 10U, 11U, 1012U, 1013U, 1102U, 1106U, 1107U, 1202U, 1301U})
    EXPECT_EQ(check_with(wal_image::request(field)), "") << field;
  EXPECT_EQ(check_with(""), "");
  EXPECT_EQ(check_with(bytes_field(4, "member"), 1), "");
  EXPECT_EQ(check_with(bytes_field(2, "PUT") + bytes_field(4, "v2") + number_field(5, 0)), "");
}

TEST_F(stopped_member_test, finds_v2_keys_in_the_wal_since_the_raft_snapshot_and_in_that_snapshot) {
  const auto has_v2_keys = [&] { return stopped_member{directory.path()}.has_v2_keys(); };
  const auto v2_put = [](const std::string& path) {
    return bytes_field(2, "PUT") + bytes_field(3, path) + number_field(5, 0);
  };
  ASSERT_EQ(check_with(v2_put("/0/version")), "");
  EXPECT_FALSE(has_v2_keys());
  wal = {};
  wal.entry(1, v2_put("/1/key"));
  const auto first = wal.bytes;
  wal.start_file();
  wal.entry(2, put);
  wal.entry(3, put);
  check(first);
  ASSERT_EQ(check(wal.bytes, "0000000000000001-0000000000000002.wal"), "");
  EXPECT_TRUE(has_v2_keys());
  directory.write("member/snap/0000000000000001-0000000000000002.snap", R"({"Path":"/1"})");
  EXPECT_FALSE(has_v2_keys());
  directory.write("member/snap/0000000000000001-0000000000000003.snap", R"({"Path":"/1/key"})");
  EXPECT_TRUE(has_v2_keys());
}

TEST_F(stopped_member_test, ignores_writes_that_a_new_leader_replaced) {
  wal.entry(4, "");
  wal.entry(5, put);
  wal.entry(6, "");
  wal.entry(6, "");
  EXPECT_THAT(check(wal.bytes), HasSubstr("the first at index 5"));
  wal.entry(4, "");
  EXPECT_EQ(check(wal.bytes), "");
}

TEST_F(stopped_member_test, rejects_newer_snapshots) {
  directory.write("member/snap/0000000000000003.snap.db", "");
  EXPECT_EQ(check(wal.bytes), "");
  auto longer = wal;
  longer.record(5, number_field(1, 9));
  EXPECT_THAT(check(longer.bytes), HasSubstr("Raft snapshot at index 9"));
  directory.write("member/snap/000000000000000a.snap.db", "");
  EXPECT_THAT(check(wal.bytes), HasSubstr("newer one that ends at index 10"));
}

TEST_F(stopped_member_test, accepts_torn_tail_and_rejects_corrupt_record) {
  auto longer = wal;
  longer.entry(4, put);
  EXPECT_EQ(check(longer.bytes.substr(0, wal.bytes.size() + 100)), "");
  longer.bytes[wal.bytes.size() + 100] ^= 1;
  EXPECT_THAT(check(longer.bytes), HasSubstr("wrong checksum"));
}

TEST_F(stopped_member_test, follows_the_log_across_files) {
  wal.entry(4, "");
  const auto first = wal.bytes;
  wal.start_file();
  const std::string second_file = "0000000000000001-0000000000000005.wal";
  EXPECT_THAT(check(wal.bytes, second_file), HasSubstr("starts at index 5"));
  EXPECT_EQ(check(first), "");
  wal.entry(5, put);
  EXPECT_THAT(check(wal.bytes, second_file), HasSubstr("the first at index 5"));
  EXPECT_THAT(check(wal_image{}.bytes), HasSubstr("wrong checksum"));
  check(first);
  std::filesystem::remove(directory.path("member/wal/" + second_file));
  EXPECT_THAT(check(wal.bytes, "0000000000000002-0000000000000005.wal"), HasSubstr("is missing"));
}

TEST_F(stopped_member_test, rejects_wal_that_ends_before_the_database) {
  EXPECT_THAT(check(wal_image{}.bytes), HasSubstr("the WAL is incomplete"));
}

TEST_F(stopped_member_test, rejects_removed_member_unless_it_is_listed_again) {
  etcd_image image;
  image.set(bucket::meta, consistent_index_key, encode_number(3));
  image.set(bucket::members, "8", "{}");
  image.set(bucket::members_removed, "7", "removed");
  directory.write("member/snap/db", image.build());
  EXPECT_THAT(check(wal.bytes), HasSubstr("was removed from its cluster"));
  image.set(bucket::members, "7", "{}");
  directory.write("member/snap/db", image.build());
  EXPECT_EQ(check(wal.bytes), "");
}

TEST_F(stopped_member_test, finds_separate_wal_directory) {
  directory.write(std::string{"elsewhere/"} + first_file, wal.bytes);
  EXPECT_THAT(error_of([&] { stopped_member{directory.path()}; }), HasSubstr("--wal-dir"));
  EXPECT_NO_THROW((stopped_member{directory.path(), directory.path("elsewhere")}));
  EXPECT_THAT(error_of([&] { stopped_member{directory.path("elsewhere")}; }),
              HasSubstr("not an etcd data directory"));
}

TEST_F(stopped_member_test, excludes_a_running_etcd) {
  const int etcd = ::open(directory.path("member/snap/db").c_str(), O_RDWR | O_CLOEXEC);
  ASSERT_EQ(::flock(etcd, LOCK_EX | LOCK_NB), 0);
  EXPECT_THAT(check(wal.bytes), HasSubstr("still running"));
  ::flock(etcd, LOCK_UN);
  const stopped_member member{directory.path()};
  EXPECT_NE(::flock(etcd, LOCK_EX | LOCK_NB), 0);
  ::close(etcd);
}

} // namespace
} // namespace troupe::etcd::fixture
