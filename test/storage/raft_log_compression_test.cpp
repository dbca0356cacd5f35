// Compressed entries in the Raft log. The crash and damage tests cover them too.
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/repair/file_check.hpp"
#include "storage/repair/log_salvage.hpp"
#include "test/storage/raft_log_fixture.hpp"

#include <array>
#include <boost/algorithm/hex.hpp>
#include <fstream>
#include <gmock/gmock.h>
#include <ranges>

namespace troupe::storage::compression_tests {

/// Entries of 8 KB that shrink to a twentieth. Nine of them fill a run.
std::vector<entry> objects(std::uint64_t first, std::uint64_t count, std::uint64_t term = 1) {
  return make_entries(first, count, term, 300, 7700);
}

struct raft_log_compression : RaftLog {
  raft_log_compression() {
    options.segment_bytes = 256 * block_bytes;
  }

  std::uint32_t format_of(std::uint64_t segment) {
    const auto path = path_of(segment);
    return read_segment_header(*disk.open(path, open_mode::existing), path, {segment})
      .value()
      .format;
  }
};

TEST_F(raft_log_compression, compresses_the_groups_of_a_batch_together) {
  const auto log = open().log;
  const auto value = test::incompressible(3000);
  std::vector<entry> entries;
  for (std::uint64_t index = 1; index <= 10; ++index)
    entries.push_back(make_entry(index, 1, value));
  std::vector<log_group> groups;
  groups.reserve(entries.size());
  for (const auto& each : entries)
    groups.push_back({std::nullopt, {&each, 1}});
  log->append(groups);
  EXPECT_EQ(log->bytes_since({0}), block_bytes);
  EXPECT_EQ(log->read({1}, {11}, UINT64_MAX), entries);
}

TEST_F(raft_log_compression, stores_random_values_and_small_entries_plain) {
  const auto log = open().log;
  log->append(std::nullopt, make_entries(1, 100, 1, 20, 400));
  log->append(std::nullopt, make_entries(101, 4, 1, 8000));
  const auto bytes = disk.contents(path_of(1));
  for (const auto& each : log->read({1}, {105}, UINT64_MAX))
    EXPECT_TRUE(bytes.contains(each.payload.view())) << each.id.index.value;
}

TEST_F(raft_log_compression, a_read_starts_anywhere_and_counts_plain_bytes) {
  options.return_entries = false;
  auto log = open().log;
  log->append(make_state(1), objects(1, 30));
  EXPECT_LE(log->bytes_since({0}), 4 * block_bytes);
  log = reopen(log).log;
  for (std::uint64_t first = 1; first <= 28; ++first)
    EXPECT_EQ(log->read({first}, {31}, 24'000), objects(first, 3));
}

TEST_F(raft_log_compression, truncates_inside_a_record) {
  auto log = open().log;
  const auto first = objects(1, 6);
  const auto second = objects(5, 4, 2);
  log->append(std::array{log_group{{}, first}, log_group{{}, second}});
  log->append(std::nullopt, objects(7, 2, 3));
  auto expected = objects(1, 4);
  expected.append_range(objects(5, 2, 2));
  expected.append_range(objects(7, 2, 3));
  EXPECT_EQ(log->read({1}, {9}, UINT64_MAX), expected);
  const auto found = reopen(log);
  EXPECT_EQ(found.entries, expected);
  EXPECT_EQ(found.log->read({1}, {9}, UINT64_MAX), expected);
}

TEST_F(raft_log_compression, begins_with_the_first_segment_after_the_renaming) {
  options.suffix = old_segment_suffix;
  auto log = open().log;
  log->append(make_state(1), objects(1, 5));
  EXPECT_EQ(log->bytes_since({0}), 10 * block_bytes);
  log->keep_files(true);
  log = reopen(log).log;
  log->append(std::nullopt, objects(6, 5));
  EXPECT_EQ(log->bytes_since({5}), 10 * block_bytes);
  log->begin_erasure();
  log->append(std::nullopt, objects(11, 5));
  EXPECT_EQ(log->bytes_since({10}), block_bytes);
  EXPECT_EQ(format_of(1), 1U);
  EXPECT_EQ(format_of(2), 2U);
  EXPECT_EQ(reopen(log).entries, objects(1, 15));
}

TEST_F(raft_log_compression, skips_damage_if_the_state_ends_inside_a_later_record) {
  auto log = open().log;
  log->append(make_state(1), objects(1, 4));
  log->append(make_state(2), objects(5, 12, 2));
  log.reset();
  disk.corrupt(path_of(1), block_bytes + 500, 1);
  options.held = id(1, 3);
  EXPECT_EQ(code_of([&] { open(); }), errc::data_damaged);
  for (std::uint64_t held = 4; held < 16; ++held) {
    options.held = id(held == 4 ? 1 : 2, held);
    const auto found = open();
    EXPECT_EQ(found.before_first, held < 13 ? id(1, 4) : id(2, 13));
    EXPECT_EQ(found.log->read({held + 1}, {17}, UINT64_MAX), objects(held + 1, 16 - held, 2));
  }
}

TEST_F(raft_log_compression, a_tail_without_its_batch_record_names_its_last_entry) {
  open().log->append(make_state(1), objects(1, 4));
  disk.corrupt(path_of(1), block_bytes + 10, 1);
  entry_id last;
  options.accept = [&](const raft_log_index&, const lost_tail& lost) { last = lost.last; };
  EXPECT_TRUE(open().torn_tail);
  EXPECT_EQ(last, id(1, 4));
}

TEST_F(raft_log_compression, a_read_of_a_damaged_record_fails) {
  const auto log = open().log;
  log->append(make_state(1), objects(1, 12));
  disk.corrupt(path_of(1), block_bytes + 500, 1);
  EXPECT_EQ(code_of([&] { log->read({9}, {10}, 1); }), errc::data_damaged);
  EXPECT_EQ(log->read({10}, {11}, 1), objects(10, 1));
}

TEST_F(raft_log_compression, a_record_with_false_fields_decodes_to_nothing) {
  open().log->append(std::nullopt, objects(1, 4));
  const record_stamp stamp{options.cluster, options.member, record_seed({1}, options.salt)};
  auto bytes = disk.contents(path_of(1)).substr(block_bytes + batch_record_bytes);
  auto record = decode_record(std::as_bytes(std::span{bytes}), stamp.seed).value();
  ASSERT_EQ(decompress_entries(record, stamp), objects(1, 4));
  // The preceding index and the plain size. The record is a view, so no checksum is in the way.
  for (auto at = record_header_bytes + 8; at < compressed_record_bytes + 4; ++at) {
    for (const char mask : {'\x01', '\xff'}) {
      bytes[at] = static_cast<char>(bytes[at] ^ mask);
      EXPECT_THAT(decompress_entries(record, stamp), testing::IsEmpty()) << at;
      bytes[at] = static_cast<char>(bytes[at] ^ mask);
    }
  }
  record.id.index = {UINT64_MAX};
  EXPECT_THAT(decompress_entries(record, stamp), testing::IsEmpty());
}

TEST_F(raft_log_compression, a_valid_record_with_the_wrong_entries_is_damage) {
  open().log->append(std::nullopt, objects(1, 4));
  const record_stamp stamp{options.cluster, options.member, record_seed({1}, options.salt)};
  const auto start = disk.contents(path_of(1)).substr(0, block_bytes);
  const auto open_with = [&](const std::vector<entry>& entries, entry_id before) {
    const std::array run{&entries.front(), &entries.back()};
    std::string bytes(8 * block_bytes, '\0');
    batch_writer writer{std::as_writable_bytes(std::span{bytes}), stamp, {2}};
    batch_compressor compressor;
    EXPECT_TRUE(writer.add(run, before, &compressor));
    bytes.resize(writer.finish({1}, entries.back().id).size());
    disk.set_contents(path_of(1), start + bytes);
    return code_of([&] { open(); });
  };
  EXPECT_EQ(open_with(objects(1, 2), {}), errc::none);
  EXPECT_EQ(open_with(objects(2, 2), id(1, 1)), errc::data_damaged);
  EXPECT_EQ(open_with(objects(1, 3), {}), errc::data_damaged);
}

TEST_F(raft_log_compression, the_scrub_finds_a_damaged_record_and_salvage_loses_only_its_entries) {
  const temporary_directory owner{std::filesystem::temp_directory_path(), "troupe-log-"};
  const auto directory = std::filesystem::path{owner.path()} / "log";
  posix_file_system real_disk;
  const auto log = raft_log::open(real_disk, directory, options).log;
  log->append(make_state(1), objects(1, 20));
  log->close_batch();
  const stored_file segment{segment_path(directory, {1})};
  check_file(segment);
  EXPECT_EQ(read_salvageable(directory, {}).reach_from({0}), log_index{20});

  std::fstream{segment.path, std::ios::in | std::ios::out}.seekp(block_bytes + 500) << "damage";
  EXPECT_EQ(code_of([&] { check_file(segment); }), errc::data_damaged);
  const auto found = read_salvageable(directory, {});
  EXPECT_EQ(found.entries | std::views::values | std::ranges::to<std::vector>(), objects(10, 11));
}

TEST_F(raft_log_compression, opens_a_segment_of_format_2) {
  const auto block_of = [](const std::string& hex) {
    auto bytes = boost::algorithm::unhex(hex);
    bytes.resize(block_bytes);
    return bytes;
  };
  const auto header = block_of(
    "74726f7570656c6702000000302e372e300000000000000000000000ae1257fe489b0fb910000000010000000000"
    "0000c1000000000000000700000000000000000000000000000000000000000000000100000000000000175a0000"
    "0000000000000000000000006a8e4617100000000100000000000000c10000000000000007000000000000000000"
    "0000000000000000000000000000030000000000000000000000000000000000000000000000");
  const auto batch = block_of(
    "5a0e66b1180000000200000000000000c10000000000000007000000000000000100000000000000020000000000"
    "000002000000000000000100000000000000430100000000000002000000f74f831c10c871947300000002000000"
    "00000000c10000000000000007000000000000000100000000000000020000000000000006000000000000000000"
    "000000000000000000000000000010180000a2dfe3bcbdd00b00000200010012c1070023000708001b0108001304"
    "2900042000030f000528001f610100ffffffffffffffffffffffaf4f967beaaf080c1104f00b0f080c050420001f"
    "620100ffffffffffffffffffffffaa50626262626260d7a91f100000000200000000000000c10000000000000007"
    "00000000000000010000000000000000000000000000000300000000000000000000000000000001000000000000"
    "00");
  disk.make_directory(log_directory);
  disk.set_contents(path_of(1), header + batch);
  const auto found = open();
  EXPECT_EQ(found.state, make_state(1));
  EXPECT_THAT(found.entries, testing::ElementsAre(make_entry(1, 1, std::string(3000, 'a')),
                                                  make_entry(2, 1, std::string(3000, 'b'))));
}

} // namespace troupe::storage::compression_tests
