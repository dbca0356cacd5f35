#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/backup/backup_expiry.hpp"
#include "apps/troupectl/backup/backup_moment.hpp"
#include "apps/troupectl/backup/time_selection.hpp"
#include "apps/troupectl/migrate/markers.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "storage/backup/sha256.hpp"
#include "storage/etcd/migration_fence.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <cstdlib>
#include <fstream>
#include <gtest/gtest.h>

namespace troupe::ctl {

namespace {

/// Revision N has the time 10 N.
backup_span span_with_bases(std::uint64_t timeline, const std::vector<std::int64_t>& revisions,
                            std::int64_t last) {
  backup_span span;
  for (const auto revision : revisions) {
    auto& base = span.bases.emplace_back();
    base.set_timeline(timeline);
    base.set_first_revision(revision);
    base.set_first_time_ms(10 * revision);
  }
  *span.end.mutable_base() = span.bases.back();
  span.end.mutable_position()->set_revision(last);
  span.end.set_time_ms(10 * last);
  return span;
}

TEST(backup_spans, expiry_keeps_the_base_of_the_oldest_kept_moment) {
  const std::vector spans{span_with_bases(1, {1, 5}, 9), span_with_bases(1, {20, 30}, 40)};
  for (const auto& [since_ms, base] :
       {std::pair{0, 1}, {49, 1}, {50, 5}, {90, 5}, {91, 20}, {299, 20}, {9999, 30}})
    EXPECT_EQ(oldest_needed_base(spans, since_ms).first_revision(), base) << since_ms;
}

TEST(backup_spans, a_backup_without_a_stored_retention_keeps_all_its_bases) {
  using std::chrono::days;
  constexpr std::int64_t day_ms = 86'400'000;
  std::vector spans{span_with_bases(1, {1, 5}, 9)};
  auto& last = spans[0].end;
  *last.mutable_oldest_base() = spans[0].bases[0];
  EXPECT_EQ(stored_retention(last, day_ms), days{7});
  const auto keep = stored_retention(last, 20 * day_ms);
  EXPECT_EQ(keep, days{20});
  EXPECT_EQ(oldest_needed_base(spans, 20 * day_ms - keep.count()).first_revision(), 1);
  last.set_keep_ms(day_ms);
  EXPECT_EQ(stored_retention(last, 20 * day_ms), days{1});
}

TEST(backup_spans, gap_or_damaged_end_never_selects_an_older_span) {
  backup_catalog catalog;
  catalog.spans = {span_with_bases(1, {1}, 9), span_with_bases(2, {20}, 40)};
  EXPECT_EQ(find_span(catalog, {}).timeline(), 2U);
  EXPECT_EQ(find_span(catalog, {.time_ms = 90}).timeline(), 1U);
  EXPECT_THROW(find_span(catalog, {.time_ms = 91}), command_failed);
  EXPECT_THROW(find_span(catalog, {.revision = 19}), command_failed);
  catalog.spans.back().damage = "missing";
  EXPECT_THROW(find_span(catalog, {}), backup_damaged);
  EXPECT_THROW(find_span(catalog, {.revision = 41}), backup_damaged);
  EXPECT_EQ(find_span(catalog, {.revision = 40}).timeline(), 2U);
}

class backup_directory : public testing::Test {
protected:
  std::string unpacked(const std::string& bytes) {
    std::filesystem::remove(path + "/file");
    std::ofstream{path + "/file"} << bytes;
    std::string content;
    unpack_file(files.target(), "file", [&](std::string_view piece) { content += piece; });
    return content;
  }

  /// Segment N has revision N and the time 10 N. The base starts at segment 997.
  bool append(std::int64_t number) {
    troupepb::BackupSegment segment;
    auto& header = *segment.mutable_header() = span_with_bases(1, {997}, number).end;
    header.set_number(static_cast<std::uint64_t>(number));
    header.mutable_base()->set_first_segment(997);
    *header.mutable_oldest_base() = header.base();
    return files.append(segment);
  }

  std::int64_t revision_at(std::int64_t time_ms) {
    return find_moment(files, read_catalog(files).spans.at(0), {.time_ms = time_ms}).revision;
  }

  temporary_directory temporary{testing::TempDir(), "backup-"};
  std::string path = temporary.path();
  backup_files files{path, {}};
};

TEST_F(backup_directory, detects_every_truncation_and_flipped_bit_and_a_renamed_file) {
  const std::string content(300'000, 'x');
  const auto packed = pack_bytes("file", content);
  ASSERT_LT(packed.size(), 200U);
  EXPECT_EQ(unpacked(packed), content);
  for (std::size_t size = 0; size < packed.size(); ++size)
    EXPECT_THROW(unpacked(packed.substr(0, size)), backup_damaged) << size;
  for (std::size_t bit = 0; bit < 8 * packed.size(); ++bit) {
    auto flipped = packed;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_THROW(unpacked(flipped), backup_damaged) << bit;
  }
  EXPECT_THROW(unpacked(pack_bytes("other", content)), backup_damaged);
}

TEST_F(backup_directory, refuses_a_newer_format) {
  const std::string bytes{"troupecb\3\0\0\0", 12};
  backup::sha256 hash;
  hash.add("file" + bytes);
  EXPECT_THROW(unpacked(bytes + hash.digest()), backup_refused);
}

TEST_F(backup_directory, time_selects_the_last_segment_unless_its_successor_is_missing) {
  for (int number = 997; number <= 1003; ++number)
    ASSERT_TRUE(append(number));
  EXPECT_FALSE(append(1003));
  EXPECT_EQ(files.last_segment_before(), 1003U);
  for (int time_ms = 9970; time_ms <= 10030; time_ms += 5)
    EXPECT_EQ(revision_at(time_ms), time_ms / 10);
  files.target().remove("changes/000000001000/000000001000");
  EXPECT_EQ(files.last_segment_before(1001), 999U);
  EXPECT_EQ(revision_at(9985), 998);
  EXPECT_EQ(revision_at(9990), 999);
  EXPECT_THROW(revision_at(9991), backup_damaged);
}

constexpr std::int64_t year_ms = 365LL * 86'400'000;

/// Writes headers as `backup run` does, with clocks that the test sets. Segment N has revision N.
class backup_with_clock : public backup_directory {
protected:
  /// Stores one segment a second.
  void record(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      pass(1000);
      update_clock(*last.mutable_clock(), last.time_ms(), now);
      last.set_number(last.number() + 1);
      last.mutable_position()->set_revision(static_cast<std::int64_t>(last.number()));
      last.set_unchanged_until_ms(last.complete_until_ms());
      last.set_time_ms(last.clock().boot_ms() + now.uptime_ms);
      last.set_complete_until_ms(last.time_ms());
      last.set_interval_ms(1000);
      if (last.number() == 1) {
        last.mutable_base()->set_first_segment(1);
        last.mutable_base()->set_first_time_ms(last.time_ms());
        *last.mutable_oldest_base() = last.base();
      }
      troupepb::BackupSegment segment;
      *segment.mutable_header() = last;
      ASSERT_TRUE(files.append(segment));
    }
  }

  void pass(std::int64_t time_ms) {
    now.wall_ms += time_ms;
    now.uptime_ms += time_ms;
  }

  /// Returns the revision half a second after `second`, or 0 for a refusal.
  std::int64_t selected(int second, bool accept_nearby = false) try {
    const auto wall_ms = start_ms + 1000 * second + 500;
    return select_time(files, read_catalog(files), wall_ms, 0, accept_nearby).revision;
  } catch (const command_failed&) {
    return 0;
  }

  static constexpr std::int64_t start_ms = 50 * year_ms;
  clock_reading now{start_ms, 7000, "first boot"};
  troupepb::SegmentHeader last;
};

TEST_F(backup_with_clock, reverted_steps_change_no_time) {
  for (const std::int64_t step_ms : {year_ms, -year_ms, std::int64_t{-2000}}) {
    record(2);
    now.wall_ms += step_ms;
    record(2);
    now.wall_ms -= step_ms;
  }
  record(2);
  for (int second = 1; second < 14; ++second)
    EXPECT_EQ(selected(second), second);
}

TEST_F(backup_with_clock, times_before_a_lasting_step_are_ambiguous) {
  now.wall_ms -= 2000;
  record(6);
  now.wall_ms += 2000;
  record(3);
  EXPECT_EQ(selected(2), 0);
  EXPECT_EQ(selected(2, true), 2);
  EXPECT_EQ(selected(7), 7);
}

TEST_F(backup_with_clock, a_reboot_with_a_wrong_clock_ages_no_base_and_moves_no_time) {
  record(3);
  now = {now.wall_ms + year_ms, 0, "second boot"};
  record(2);
  now.wall_ms -= year_ms;
  record(3);
  EXPECT_EQ(selected(2), 2);
  EXPECT_EQ(selected(7), 7);
  const std::vector spans{span_with_bases(1, {1, 5}, 9)};
  EXPECT_EQ(oldest_needed_base(spans, year_ms, last.clock().unmeasured_ms()).first_revision(), 1);
}

TEST_F(backup_with_clock, a_pause_and_the_times_outside_need_consent) {
  record(2);
  pass(10'000);
  record(2);
  EXPECT_EQ(selected(2), 2);
  for (const auto& [second, nearby] : {std::pair{-5, 1}, {3, 2}, {12, 2}, {20, 4}}) {
    EXPECT_EQ(selected(second), 0) << second;
    EXPECT_EQ(selected(second, true), nearby) << second;
  }
}

TEST(migration_fence, is_told_from_the_alarm_of_a_member) {
  restore_order order;
  order.name = "a";
  order.initial_cluster = {{.name = "a", .peer_urls = {"http://a:2380"}}};
  const migration_markers markers{order};
  const auto fenced = markers.own(migration_markers::stage::fenced);
  const auto vote = markers.own(migration_markers::stage::verified, "state");
  EXPECT_TRUE(etcd::is_migration_fence({vote, fenced}));
  EXPECT_FALSE(etcd::is_migration_fence({fenced, 0x8e9e05c52164694d}));
  EXPECT_FALSE(etcd::is_migration_fence({0}));
}

TEST(restored_store, needs_a_quota_flag_from_80_percent_of_the_default) {
  EXPECT_EQ(quota_flag_for(1600ULL << 20), "");
  EXPECT_EQ(quota_flag_for(1700ULL << 20), " --quota-backend-bytes=4294967296");
  EXPECT_EQ(quota_flag_for(3ULL << 30), " --quota-backend-bytes=8589934592");
}

} // namespace

} // namespace troupe::ctl
