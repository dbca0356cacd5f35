#include "apps/troupectl/backup/background_job.hpp"
#include "apps/troupectl/backup/backup_files.hpp"
#include "apps/troupectl/backup/encrypted_file.hpp"
#include "apps/troupectl/backup/segment_names.hpp"
#include "apps/troupectl/encryption/age_primitives.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <atomic>
#include <fstream>
#include <gtest/gtest.h>

namespace troupe::ctl {
namespace {

class backup_location_test : public testing::Test {
protected:
  static age::identity new_identity() {
    const auto key = age::random_bytes(age::key_bytes);
    return {key, {age::x25519_public_key(key)}};
  }

  /// Its only change has the revision `number`.
  static troupepb::BackupSegment segment(std::uint64_t number, const std::string& value = "") {
    troupepb::BackupSegment made;
    made.mutable_header()->set_number(number);
    made.mutable_header()->mutable_base()->set_first_segment(1);
    auto& change = *made.add_changes();
    change.set_revision(static_cast<std::int64_t>(number));
    change.add_events()->mutable_kv()->set_value(value);
    return made;
  }

  backup_files open(const age::keyring& keys = {}) const {
    return {directory.path(), {}, keys};
  }

  std::filesystem::path path(const std::string& name) const {
    return directory.path() + "/" + name;
  }

  /// Does not fsync, unlike `append`.
  void store(std::uint64_t first, std::uint64_t last, const std::string& value = "") const {
    for (auto number = first; number <= last; ++number) {
      const auto name = segment_name(number);
      std::filesystem::create_directories(path(name).parent_path());
      std::ofstream{path(name)} << pack_bytes(name, segment(number, value).SerializeAsString());
    }
  }

  static void expect_segments(backup_files& from, std::uint64_t first, std::uint64_t last) {
    from.read_ahead(first, last);
    for (auto number = first; number <= last; ++number)
      ASSERT_EQ(from.read_segment(number).SerializeAsString(), segment(number).SerializeAsString());
  }

  std::string damage_at(std::uint64_t number) try {
    files.read_segment(number);
    return "";
  } catch (const backup_damaged& error) {
    return error.what();
  }

  std::string names_in(const std::string& folder) {
    std::string names;
    for (const auto& entry : files.target().list(folder))
      names += std::to_string(number_in_name(entry.name.substr(0, 12))) + " ";
    return names;
  }

  temporary_directory directory{testing::TempDir(), "backup-"};
  backup_files files = open();
};

using merged_segments = backup_location_test;
using encrypted_backup = backup_location_test;

TEST_F(merged_segments, replace_complete_folders_but_not_the_newest) {
  store(1, 1499);
  store(1501, 2999);
  files.merge_segments();
  EXPECT_EQ(names_in("merged/"), "0 ");
  EXPECT_EQ(names_in("changes/"), "1000 2000 ");
  expect_segments(files, 990, 1499);
  EXPECT_EQ(files.read_header(1).number(), 1U);
  EXPECT_TRUE(files.has_segment(999));
  EXPECT_FALSE(files.has_segment(1500));
  EXPECT_EQ(files.last_segment_before(1), 0U);
  EXPECT_EQ(files.last_segment_before(500), 499U);
  EXPECT_EQ(files.last_segment_before(1000), 999U);
  EXPECT_EQ(files.last_segment_before(), 2999U);

  troupepb::BackupBase oldest;
  oldest.set_replay_from(999);
  EXPECT_EQ(files.remove_before(oldest).segments, 0U);
  oldest.set_replay_from(1002);
  EXPECT_EQ(files.remove_before(oldest).segments, 3U);
  EXPECT_EQ(names_in("merged/"), "");
}

TEST_F(merged_segments, do_not_give_their_numbers_to_a_suspended_writer) {
  store(1, 499);
  auto suspended = open();
  ASSERT_TRUE(suspended.append(segment(500)));
  store(501, 1000);
  files.merge_segments();
  EXPECT_FALSE(suspended.append(segment(501, "another history")));
  EXPECT_EQ(files.read_segment(501).SerializeAsString(), segment(501).SerializeAsString());
  expect_segments(files, 1, 1000);
  files.merge_segments();
  EXPECT_EQ(names_in("changes/"), "1000 ");
}

TEST_F(merged_segments, stay_readable_during_two_concurrent_merges) {
  store(1, 2000);
  // Has listed the folders before the merges, and fetched only some segments.
  auto slow = open();
  slow.read_ahead(1, 2000);
  slow.read_segment(1);
  const auto merge = [this](std::stop_token) { open().merge_segments(); };
  background_job<void> first{merge};
  background_job<void> second{merge};
  while (!first.is_done() || !second.is_done()) {
    EXPECT_EQ(files.last_segment_before(2000), 1999U);
    expect_segments(files, 900, 1100);
  }
  first.take();
  second.take();
  EXPECT_EQ(names_in("merged/") + names_in("changes/"), "0 1000 2000 ");
  for (std::uint64_t number = 2; number <= 2000; ++number)
    ASSERT_EQ(slow.read_header(number).number(), number);
}

TEST_F(merged_segments, survive_an_interruption_at_any_stage) {
  store(1, 1000);
  // Two stops fall into the copying. Once the merged file exists, 1500 falls into the removal.
  for (const int calls : {1, 500, 1500, 1500}) {
    std::atomic<int> left = calls;
    backup_files{directory.path(), [&] { return --left < 0; }}.merge_segments();
    EXPECT_EQ(names_in("merged/"), calls == 1500 ? "0 " : "");
    EXPECT_EQ(names_in("changes/"), "0 1000 ");
    expect_segments(files, 1, 1000);
  }
  files.merge_segments();
  EXPECT_EQ(names_in("changes/"), "1000 ");
}

TEST_F(merged_segments, report_damage_only_at_the_segments_that_have_it) {
  store(1, 1000);
  files.merge_segments();
  const auto merged = path(merged_name(0));
  std::filesystem::resize_file(merged, std::filesystem::file_size(merged) - 2048);
  files.read_ahead(998, 1000);
  EXPECT_EQ(damage_at(998), "");
  EXPECT_TRUE(damage_at(999).ends_with("checksum mismatch (in merged/000000000000)"));
  EXPECT_EQ(damage_at(1000), "");

  store(999, 999);
  EXPECT_THROW(files.merge_segments(), backup_damaged);
  EXPECT_TRUE(std::filesystem::exists(path(segment_name(999))));
  std::filesystem::resize_file(merged, 520);
  files.read_ahead(5, 1000);
  EXPECT_EQ(damage_at(5), "backup file merged/000000000000 is corrupt: checksum mismatch");
}

TEST_F(merged_segments, do_not_replace_an_intact_segment_by_a_damaged_copy) {
  store(1, 1000);
  std::fstream{path(segment_name(500))}.put('x');
  files.merge_segments();
  EXPECT_EQ(names_in("changes/"), "1000 ");
  store(499, 501);
  EXPECT_THROW(files.merge_segments(), backup_damaged);
  EXPECT_EQ(names_in(segment_folder(500)), "499 500 501 ");
}

TEST_F(merged_segments, may_be_larger_than_a_request) {
  const auto value = age::random_bytes(read_step_bytes + 1);
  store(1, 1000);
  store(7, 8, value);
  for (int pass = 0; pass < 2; ++pass) {
    files.read_ahead(6, 9);
    for (std::uint64_t number = 6; number <= 9; ++number)
      EXPECT_TRUE(files.read_segment(number).changes(0).events(0).kv().value()
                  == (number == 7 || number == 8 ? value : ""));
    files.merge_segments();
  }
  EXPECT_EQ(names_in("merged/"), "0 ");
}

TEST_F(encrypted_backup, detects_every_truncation_and_flipped_byte_and_a_renamed_segment) {
  const auto key = new_identity();
  const auto file = encrypt_segment("file", "metadata", "content", {key.as_recipient});
  EXPECT_EQ(segment_metadata("file", file), "metadata");
  EXPECT_EQ(decrypt_segment("file", file, {new_identity(), key}), "content");
  EXPECT_THROW(decrypt_segment("file", file, {new_identity()}), backup_refused);
  EXPECT_THROW(segment_metadata("other", file), backup_damaged);
  const auto mac = file.find("\n--- ") + 5;
  for (std::size_t at = 0; at < file.size(); ++at) {
    auto flipped = file;
    flipped[at] = static_cast<char>(flipped[at] ^ (1 << at % 8));
    EXPECT_THROW(decrypt_segment("file", flipped, {key}), backup_damaged) << at;
    EXPECT_THROW(segment_metadata("file", file.substr(0, at)), backup_damaged) << at;
    // Only the key can verify the MAC.
    if (at < mac || at >= mac + 43) {
      EXPECT_THROW(segment_metadata("file", flipped), backup_damaged) << at;
    }
  }
}

TEST_F(encrypted_backup, streams_a_large_base_and_knows_its_recipients) {
  const auto key = new_identity();
  const auto content = age::random_bytes(read_step_bytes + 100'000);
  std::ofstream{path("snapshot")} << content;
  auto writer = open({{key.as_recipient}, {}});
  troupepb::BackupBase base;
  std::uint64_t progress = 0;
  writer.upload_base(path("snapshot"), base, [&](std::uint64_t bytes) { progress = bytes; });
  EXPECT_EQ(progress, content.size());
  EXPECT_TRUE(writer.has_current_recipients(base));
  EXPECT_FALSE(open({{new_identity().as_recipient}, {}}).has_current_recipients(base));
  EXPECT_THROW(files.upload_base(path("snapshot"), base), backup_refused);

  auto reader = open({{}, {key}});
  std::string restored;
  reader.read_base(base, [&](std::string_view bytes) { restored += bytes; });
  EXPECT_TRUE(restored == content);
  std::filesystem::resize_file(path(base.file()), content.size());
  EXPECT_THROW(reader.check(base.file()), backup_damaged);
}

TEST_F(encrypted_backup, refuses_a_standby_without_keys_before_its_first_base) {
  ASSERT_TRUE(files.append(segment(1)));
  ASSERT_TRUE(open({{new_identity().as_recipient}, {}}).append(segment(2)));
  EXPECT_FALSE(files.append(segment(2)));
  EXPECT_THROW(files.append(segment(3)), backup_refused);
  EXPECT_EQ(files.last_segment_before(), 2U);
}

} // namespace
} // namespace troupe::ctl
