#include "storage/engine/rocksdb_blobs.hpp"
#include "storage/engine/value_reference.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/sweep.hpp"

#include <algorithm>
#include <atomic>
#include <fstream>
#include <future>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <rocksdb/perf_context.h>
#include <set>

namespace troupe::storage {
namespace {

/// The parameter is a feature level. Up to 9 the blob files belong to `data`, and then to `blobs`.
struct blob_files : testing::TestWithParam<std::uint32_t> {
  blob_files() {
    const auto batch = store->make_batch();
    batch->put(family::meta, format_key, format_at(GetParam()));
    store->write(*batch);
  }

  static constexpr std::size_t value_bytes = std::size_t{64} << 10;

  static std::string value_of(std::int64_t revision) {
    std::string value(value_bytes, '\0');
    std::ranges::generate(value, std::minstd_rand(revision));
    return value;
  }

  /// Puts each letter as a key, at its own revision, and flushes.
  void put(std::string_view keys) {
    const auto batch = store->make_batch();
    for (const auto& key : keys) {
      ++revision;
      batch->put_version({&key, 1}, revision, value_of(revision));
    }
    store->write(*batch);
    store->flush();
  }

  bool has(std::string_view key, std::int64_t written, std::int64_t at = INT32_MAX) const {
    std::string value;
    return store->latest().get_version(key, at, value) == read_view::found::yes
           && value == value_of(written);
  }

  std::set<std::filesystem::path> files() const {
    std::set<std::filesystem::path> found;
    for (const auto& file : std::filesystem::directory_iterator{machine.path("store")})
      if (file.path().extension() == ".blob")
        found.insert(file.path());
    return found;
  }

  void compact() const {
    store->raise_floor(revision);
    store->compact(true);
  }

  rocksdb_machine machine;
  std::unique_ptr<engine> store = machine.open("store");
  std::int64_t revision = 0;
};

TEST_P(blob_files, leave_the_cache_when_they_are_deleted) {
  const auto cached_bytes = [&] {
    return dynamic_cast<rocksdb_engine&>(*store).statistics().memory_bytes;
  };
  store.reset();
  store = std::make_unique<rocksdb_engine>(machine.path("store"), rocksdb_options{});
  constexpr std::int64_t versions = 200;
  put(std::string(versions, 'a'));
  const auto cold = cached_bytes();
  for (std::int64_t at = 1; at <= versions; ++at)
    ASSERT_TRUE(has("a", at, at));
  put("b");
  EXPECT_GT(cached_bytes(), versions * value_bytes) << "the blobs of live files stay";
  compact();
  EXPECT_LT(cached_bytes(), cold + (10 * value_bytes));
  EXPECT_TRUE(has("a", versions));
}

TEST_P(blob_files, are_not_rewritten_and_stay_readable_below_the_floor_and_in_a_checkpoint) {
  put("ac");
  put("bd");
  const auto flushed = files();
  compact();
  EXPECT_EQ(files(), flushed);
  put("a");
  store->checkpoint(machine.path("copy"));
  store = machine.open("copy");
  std::string value;
  EXPECT_FALSE(store->latest().get_cached_version("a", 5, SIZE_MAX, value));
  EXPECT_TRUE(has("a", 1, 4) && has("a", 5) && has("b", 3));
  EXPECT_TRUE(store->latest().get_cached_version("a", 5, SIZE_MAX, value) && value == value_of(5));
}

TEST_P(blob_files, are_read_once_at_the_revision_of_their_write) {
  put("ab");
  store->raise_floor(1);
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableTimeExceptForMutex);
  rocksdb::get_perf_context()->Reset();
  EXPECT_TRUE(has("b", 2, 2));
  EXPECT_EQ(rocksdb::get_perf_context()->blob_read_count, 1U);
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  EXPECT_TRUE(has("a", 1, 1)) << "at the floor";
}

TEST_P(blob_files, count_towards_the_size_until_their_garbage_is_collected) {
  put("abcd");
  put("ab");
  const auto without_garbage = *files().rbegin();
  EXPECT_EQ(store->sizes().on_disk / value_bytes, 6U);
  compact();
  EXPECT_EQ(store->sizes().on_disk / value_bytes, 4U);
  EXPECT_TRUE(files().contains(without_garbage));
  EXPECT_TRUE(has("a", 5) && has("d", 4));
  const auto batch = store->make_batch();
  for (const auto* key : {"a", "b", "c", "d"})
    batch->erase_version(key, ++revision);
  store->write(*batch);
  compact();
  EXPECT_LT(store->sizes().on_disk, value_bytes);
}

TEST_P(blob_files, are_not_rewritten_once_a_collection_has_ended) {
  put("ab");
  put("a");
  compact();
  const auto collected = files();
  compact();
  EXPECT_EQ(files(), collected);
}

TEST_P(blob_files, are_collected_beside_writes_and_automatic_compactions) {
  store.reset();
  store = std::make_unique<rocksdb_engine>(machine.path("store"),
                                           rocksdb_options{.write_buffer_bytes = 16 * value_bytes});
  constexpr std::size_t keys = 50;
  std::map<std::string, std::int64_t> written;
  std::atomic<std::int64_t> last = 0;
  auto writer = std::async(std::launch::async, [&] {
    std::minstd_rand random{keys};
    for (std::int64_t at = 1; at <= 1000; last = at++) {
      const auto batch = store->make_batch();
      const auto key = std::to_string(random() % keys);
      batch->put_version(key, written[key] = at, value_of(at));
      store->write(*batch);
    }
  });
  for (bool is_done = false; !is_done;) {
    is_done = writer.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    revision = last;
    store->flush();
    compact();
  }
  writer.get();
  EXPECT_EQ(store->sizes().on_disk / value_bytes, keys);
  for (const auto& [key, at] : written)
    EXPECT_TRUE(has(key, at)) << key;
}

TEST_P(blob_files, compression_does_not_make_the_stored_versions_look_small) {
  const auto batch = store->make_batch();
  batch->put_version("a", 1, std::string(2 * value_bytes, 'x'));
  store->write(*batch);
  store->flush();
  ASSERT_EQ(files().size(), 1U);
  EXPECT_GE(store->stored_versions().bytes, min_blob_bytes);
}

TEST_P(blob_files, a_flipped_bit_in_a_header_key_or_value_is_corruption) {
  put("a");
  const auto flip = [&](int offset) {
    std::fstream file{*files().begin(), std::ios::in | std::ios::out | std::ios::binary};
    const auto byte = static_cast<char>(file.seekg(offset).get() ^ 4);
    file.seekp(offset).put(byte);
  };
  const auto error_of = [](const auto& read) {
    try {
      read();
      return errc::none;
    } catch (const storage_error& failure) {
      return failure.code();
    }
  };
  const auto scan = [&] {
    store->latest().visit_versions({}, {}, 1, [](auto, auto) { return true; });
  };
  for (const int offset : {0, 40, 62, 63, 2000}) {
    flip(offset);
    EXPECT_EQ(error_of([&] { has("a", 1); }), errc::data_damaged) << offset;
    EXPECT_EQ(error_of(scan), errc::data_damaged) << offset;
    flip(offset);
  }
  const auto file = *files().begin();
  store.reset();
  std::filesystem::remove(file);
  EXPECT_EQ(error_of([&] { machine.open("store"); }), errc::data_damaged);
}

TEST_P(blob_files, of_many_small_flushes_are_merged) {
  for (auto flushes = test::sweep(5) * test::sweep(60); flushes > 0; --flushes)
    put("a");
  EXPECT_LT(files().size(), 270U);
  for (std::int64_t at = 1; at <= revision; ++at)
    EXPECT_TRUE(has("a", at, at));
}

INSTANTIATE_TEST_SUITE_P(level, blob_files, testing::Values(9, 10));

TEST(blob_listing, collects_in_steps_and_notices_many_small_files) {
  blob_listing blobs;
  for (std::uint64_t number = 1; number <= 300; ++number) {
    blobs.files.emplace_back().blob_file_number = number;
    blobs.files.back().total_blob_bytes = std::uint64_t{64} << 20;
  }
  EXPECT_EQ(static_cast<int>(blobs.cutoff(3) * 300), 3);
  EXPECT_EQ(blobs.step_end(3), 3U);
  EXPECT_EQ(blobs.step_end(300), 4U);
  blobs.tables = {{.bytes = std::uint64_t{256} << 20, .oldest_blob_file = 100}};
  EXPECT_EQ(blobs.step_end(99), 4U);
  EXPECT_EQ(blobs.step_end(300), 16U);
  EXPECT_TRUE(blobs.is_fragmented());
  blobs.bytes = std::uint64_t{1} << 30;
  EXPECT_FALSE(blobs.is_fragmented());
}

} // namespace
} // namespace troupe::storage
