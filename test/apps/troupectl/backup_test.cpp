#include "apps/troupectl/backup/backup_moment.hpp"
#include "apps/troupectl/backup/time_text.hpp"
#include "apps/troupectl/commands/restoring.hpp"
#include "storage/backup/sha256.hpp"

#include <cstdlib>
#include <ctime>
#include <fstream>
#include <gtest/gtest.h>

namespace troupe::ctl {

namespace {

class backup_time : public testing::Test {
protected:
  backup_time() {
    ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    ::tzset();
  }

  ~backup_time() override {
    ::unsetenv("TZ");
    ::tzset();
  }

  /// Parses `text` on 2026-03-01 at 13:00 local time.
  static std::string understood(const std::string& text) {
    return time_text(parse_time(text, 1'772'366'400'000));
  }
};

TEST_F(backup_time, parses_relative_local_and_rfc_3339_times) {
  EXPECT_EQ(understood("10m ago"), "2026-03-01T12:50:00.000+01:00");
  EXPECT_EQ(understood("1 day 1.5 hours ago"), "2026-02-28T11:30:00.000+01:00");
  EXPECT_EQ(understood("9:05"), "2026-03-01T09:05:00.000+01:00");
  EXPECT_EQ(understood("yesterday 23:59:58"), "2026-02-28T23:59:58.000+01:00");
  EXPECT_EQ(understood("2026-07-01 14:05"), "2026-07-01T14:05:00.000+02:00");
  EXPECT_EQ(understood("2026-07-01 14:05 UTC"), "2026-07-01T16:05:00.000+02:00");
  EXPECT_EQ(understood("2026-01-02T03:04:05.678901Z"), "2026-01-02T04:04:05.678+01:00");
  EXPECT_EQ(understood("2026-01-02T03:04:05.5-03:30"), "2026-01-02T07:34:05.500+01:00");
}

TEST_F(backup_time, rejects_malformed_skipped_and_repeated_times) {
  for (const auto* text :
       {"", " ago", "10m", "10 ago", "-5m ago", "2 months ago", "999999w ago", "25:00", "2:05 pm",
        "2026-03-01", "2026-02-30 10:00", "2026-03-29 02:30", "2026-10-25 02:30"})
    EXPECT_THROW(understood(text), command_failed) << text;
}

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
  ~backup_directory() override {
    std::filesystem::remove_all(path);
  }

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

  std::string path = testing::TempDir() + "backup-XXXXXX";
  backup_files files{::mkdtemp(path.data()), {}};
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
  const std::string bytes{"troupecb\2\0\0\0", 12};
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

TEST(restored_store, needs_a_quota_flag_from_80_percent_of_the_default) {
  EXPECT_EQ(quota_flag_for(1600ULL << 20), "");
  EXPECT_EQ(quota_flag_for(1700ULL << 20), " --quota-backend-bytes=4294967296");
  EXPECT_EQ(quota_flag_for(3ULL << 30), " --quota-backend-bytes=8589934592");
}

} // namespace

} // namespace troupe::ctl
