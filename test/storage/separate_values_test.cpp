#include "storage/engine/read_error.hpp"
#include "storage/engine/value_reference.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/repair/rocksdb_files.hpp"
#include "storage/repair/state_merger.hpp"
#include "test/storage/value_store.hpp"

#include <fstream>
#include <gtest/gtest.h>
#include <map>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <set>

namespace troupe::storage {
namespace {

using namespace std::string_literals;

value_place place_of_value(std::string_view value) {
  std::string version;
  mvcc::encode_version({2, 3, 2, {}}, value, version, "a stamp");
  return place_of(version);
}

TEST(value_place, depends_on_the_size_and_on_whether_the_bytes_are_random) {
  EXPECT_EQ(place_of_value(similar_value(1, 511)), value_place::data);
  EXPECT_EQ(place_of_value(similar_value(1, 512)), value_place::block);
  EXPECT_EQ(place_of_value(std::string(65'535, '\0')), value_place::block);
  EXPECT_EQ(place_of_value(similar_value(1, 65'536)), value_place::blob);
  for (std::uint64_t seed = 0; seed < 200; ++seed)
    for (const unsigned alphabet : {16, 64, 256}) {
      auto value = random_value(seed, 5000);
      for (auto& byte : value)
        byte = static_cast<char>(static_cast<unsigned char>(byte) % alphabet);
      EXPECT_EQ(place_of_value("k8s:enc:aescbc:v1:key1:" + value), value_place::blob);
      EXPECT_EQ(place_of_value(value.substr(0, 4000)), value_place::data);
    }
}

TEST(value_reference, rejects_every_truncation_and_an_unknown_place) {
  std::string record;
  value_reference{value_place::blob, 300, 5000, 1, ""}.encode(record);
  for (auto size = record.size() - 1; size >= 2; --size)
    EXPECT_THROW(value_reference::decode(record.substr(0, size)), storage_error) << size;
  record[2] = 3;
  EXPECT_THROW(value_reference::decode(record), storage_error);
}

struct separate_values : testing::Test, value_store {
  static constexpr int keys = 400;
  static constexpr std::size_t value_bytes = 8000;

  separate_values() {
    open();
    raise_level();
  }

  static std::string key_of(int number) {
    return "key" + std::to_string(10'000 + number);
  }

  void fill() {
    for (int i = 0; i < keys; ++i)
      put(key_of(i), similar_value(i, value_bytes));
    kv->defragment();
  }

  /// The table files of a column family.
  std::set<std::filesystem::path> tables_of(std::string_view family_name) const {
    std::set<std::filesystem::path> found;
    for (const auto& file : std::filesystem::directory_iterator{machine.path("store")})
      if (rocksdb::SstFileReader table{{}};
          file.path().extension() == ".sst" && table.Open(file.path()).ok()
          && table.GetTableProperties()->column_family_name == family_name)
        found.insert(file.path());
    return found;
  }

  void damage_one_block() {
    close();
    const auto path = *tables_of("values").begin();
    std::fstream{path}.seekp(static_cast<std::streamoff>(file_size(path) / 2)) << "damage";
  }

  int unreadable_keys() const {
    int count = 0;
    for (int i = 0; i < keys; ++i) {
      try {
        std::optional<mvcc::key_value> found;
        kv->snapshot()->get(key_of(i), kv->revision(), found);
        EXPECT_EQ(found.value().value, similar_value(i, value_bytes));
      } catch (const read_error&) {
        ++count;
      }
    }
    return count;
  }
};

TEST_F(separate_values, format_5_has_these_records) {
  kv->set_stamp("st");
  put("k", std::string(600, 'v'));
  kv->flush();
  std::string record;
  EXPECT_TRUE(disk->latest().get(family::meta, format_key, record) && record == "5");
  disk->latest().heads().get_version("k", 2, record);
  const auto head = "\0\x02st\x02\0\x01\0"s;
  EXPECT_EQ(record, "\0\0\x02\x02\xd8\x04"s + "\xa0\xd2\xb4\xec\xbd\xc4\x97\x61"s + head);
  rocksdb::SstFileReader table{{}};
  ASSERT_TRUE(table.Open(*tables_of("values").begin()).ok());
  const std::unique_ptr<rocksdb::Iterator> entry{table.NewIterator({})};
  entry->SeekToLast();
  EXPECT_EQ(entry->key().ToString(), "k\0\0\0\0\0\0\0\x02"s);
  EXPECT_EQ(entry->value().ToString(), head + std::string(600, 'v'));
}

TEST_F(separate_values, a_store_below_the_level_has_only_the_families_of_the_previous_release) {
  open("mixed");
  raise_level(minimum_feature_level);
  put("a", similar_value(1, value_bytes));
  put("b", random_value(1, value_bytes));
  EXPECT_FALSE(disk->migrate());
  close();
  std::vector<std::string> names;
  ASSERT_TRUE(rocksdb::DB::ListColumnFamilies({}, machine.path("mixed"), &names).ok());
  EXPECT_EQ(names.size(), 1 + family_count);
}

TEST_F(separate_values, similar_values_are_compressed_together) {
  fill();
  EXPECT_LT(disk->sizes().on_disk, keys * value_bytes / 10);
  EXPECT_GT(disk->stored_versions().bytes, keys * value_bytes);
  EXPECT_EQ(unreadable_keys(), 0);
}

TEST_F(separate_values, a_scan_finds_each_version_however_much_history_lies_between) {
  fill();
  std::map<std::int64_t, std::uint64_t> hashes;
  for (const int versions : {1, 3, 20}) {
    for (int i = 0; i < keys * versions / 4; ++i)
      put(key_of(i / versions * 4), similar_value(i, 600));
    hashes[kv->revision()] = kv->digest().keys;
  }
  for (const auto& [at, hash] : hashes)
    EXPECT_EQ(hash_at(disk->latest(), at), hash) << at;
}

TEST_F(separate_values, a_defragmentation_removes_each_obsolete_value_and_no_other) {
  for (const auto* key : {"deleted", "shrunk", "updated", "updated later", "deleted later"})
    put(key, similar_value(1, value_bytes));
  kv->begin()->delete_range(mvcc::key_range::of("deleted", {}));
  put("shrunk", "small");
  put("updated", random_value(1, value_bytes));
  const auto floor = kv->revision();
  const auto hash = hash_at(disk->latest(), floor);
  put("updated later", "small");
  kv->begin()->delete_range(mvcc::key_range::of("deleted later", {}));
  compact(floor);
  kv->defragment();
  EXPECT_EQ(disk->stored_versions().bytes / value_bytes, 3U);
  EXPECT_EQ(hash_at(disk->latest(), floor), hash);
}

TEST_F(separate_values, a_compaction_rewrites_only_the_range_with_the_garbage) {
  machine.options.adjust = [](auto&, auto& families) {
    families.back().options.target_file_size_base = 2 << 20;
    families.back().options.max_bytes_for_level_base = 4 << 20;
  };
  open();
  for (int i = 0; i < 1000; ++i)
    put(key_of(i), similar_value(i, 60'000));
  kv->defragment();
  const auto at_rest = tables_of("values");
  for (int i = 0; i < 5000; ++i)
    put("lease" + std::to_string(i % 10), similar_value(i, 60'000));
  compact(kv->revision());
  const auto after = tables_of("values");
  EXPECT_GT(std::ranges::count_if(at_rest, [&](auto& file) { return after.contains(file); }) * 2,
            std::ssize(at_rest));
  EXPECT_LT(disk->stored_versions().bytes, 1100 * 60'000);
}

TEST_F(separate_values, a_scan_ends_as_compacted_if_its_values_are_removed_meanwhile) {
  for (const auto* key : {"a", "b", "b"})
    put(key, similar_value(1, value_bytes));
  std::string shown;
  const auto result = disk->latest().visit_versions({}, {}, 3, [&](std::string_view key, auto) {
    shown += key;
    compact(4);
    kv->defragment();
    return true;
  });
  EXPECT_EQ(result, read_view::found::below_floor);
  EXPECT_EQ(shown, "a");
}

TEST_F(separate_values, a_scan_of_known_keys_ends_as_compacted_too) {
  for (const auto* key : {"a", "b", "b"})
    put(key, similar_value(1, value_bytes));
  const std::array<std::string_view, 2> known{"a", "b"};
  const auto result = disk->latest().visit_known(known, 3, true, [&](std::string_view key, auto) {
    EXPECT_EQ(key, "a");
    compact(4);
    kv->defragment();
    return true;
  });
  EXPECT_EQ(result, read_view::found::below_floor);
}

TEST_F(separate_values, a_transaction_reads_heads_only_at_the_revisions_that_the_store_has) {
  for (const std::size_t bytes : {1000, 2000, 3000})
    put("k", similar_value(1, bytes));
  compact(3);
  std::optional<mvcc::key_value_view> head;
  EXPECT_EQ(kv->begin()->get_head("k", 2, head), errc::compacted);
  EXPECT_EQ(kv->begin()->get_head("k", 3, head), errc::none);
  EXPECT_EQ(head.value_or({}).value_bytes(), 2000U);
}

TEST_F(separate_values, a_reference_in_a_store_without_its_family_is_corruption) {
  std::string record;
  value_reference{value_place::block, 2, 600, 1, "\x02\0\x01\0"s}.encode(record);
  open("old");
  const auto batch = disk->make_batch();
  std::vector<std::string> names;
  for (int i = 0; i < keys; ++i)
    batch->put_version(names.emplace_back(key_of(i)), 2, record);
  disk->write(*batch);
  const std::vector<std::string_view> known{std::from_range, names};
  EXPECT_THROW(disk->latest().visit_known(known, 2, true, [](auto, auto) { return true; }),
               read_error);
}

TEST_F(separate_values, a_value_that_is_missing_or_differs_from_its_hash_is_corruption) {
  put("k", similar_value(1, value_bytes));
  std::string stored;
  disk->latest().heads().get_version("k", 2, stored);
  const auto intact = value_reference::decode(stored).value_or({});
  std::array wrong{intact, intact, intact};
  ++wrong[0].value_hash;
  ++wrong[1].revision;
  wrong[2].place = value_place::blob;
  for (std::int64_t at = 3; const auto& reference : wrong) {
    std::string record;
    reference.encode(record);
    const auto batch = disk->make_batch();
    batch->put_version("k", at, record);
    disk->write(*batch);
    EXPECT_FALSE(disk->latest().get_cached_version("k", at, SIZE_MAX, record)) << at;
    EXPECT_THROW(disk->latest().get_version("k", at++, record), read_error);
  }
}

TEST_F(separate_values, a_cached_read_leaves_a_value_above_its_limit_to_a_reader) {
  put("k", similar_value(1, value_bytes));
  std::string record;
  EXPECT_FALSE(disk->latest().get_cached_version("k", 2, value_bytes - 1, record));
  EXPECT_EQ(disk->latest().get_cached_version("k", 2, 2 * value_bytes, record),
            read_view::found::yes);
  EXPECT_TRUE(record.ends_with(similar_value(1, value_bytes)));
}

TEST_F(separate_values, a_damaged_block_costs_only_its_own_values) {
  fill();
  damage_one_block();
  open();
  const auto lost = unreadable_keys();
  EXPECT_GT(lost, 0);
  EXPECT_LE(lost, 1 + (value_block_bytes / value_bytes));
  EXPECT_EQ(hash_at(disk->latest().heads(), kv->revision()), kv->digest().keys);
  EXPECT_EQ(kv->begin()->delete_range({}), keys);
}

TEST_F(separate_values, a_salvage_reads_a_blob_file_whose_header_is_damaged) {
  put("k", random_value(1, value_bytes));
  kv->flush();
  close();
  for (const auto& file : std::filesystem::directory_iterator{machine.path("store")})
    if (file.path().extension() == ".blob")
      std::fstream{file.path()} << "damage";
  create_directory(machine.path("rebuilt"));
  ASSERT_TRUE(rebuild_manifest(machine.path("store"), machine.path("rebuilt")));
  const rocksdb_engine rebuilt{machine.path("rebuilt"), {.access = store_access::salvage}};
  std::string record;
  EXPECT_EQ(rebuilt.latest().get_version("k", 2, record), read_view::found::yes);
  EXPECT_TRUE(record.ends_with(random_value(1, value_bytes)));
}

TEST_F(separate_values, a_salvage_without_the_manifest_keeps_every_readable_value) {
  fill();
  for (const int i : {3, 200})
    put(key_of(i) + "/random", random_value(i, value_bytes));
  damage_one_block();
  open();
  const auto lost = unreadable_keys();
  close();
  create_directory(machine.path("rebuilt"));
  ASSERT_TRUE(rebuild_manifest(machine.path("store"), machine.path("rebuilt")));
  const rocksdb_engine rebuilt{machine.path("rebuilt"), {.access = store_access::salvage}};
  const std::array copies{mvcc::state_copy::of(rebuilt.latest())};
  disk = machine.open("merged");
  EXPECT_FALSE(mvcc::merge_states(copies, *disk, mvcc::merge_scope::newest_keys, [] {}).empty());
  open("merged");
  EXPECT_EQ(kv->begin()->delete_range({}), keys + 2 - lost);
}

} // namespace
} // namespace troupe::storage
