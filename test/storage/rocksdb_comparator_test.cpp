#include "storage/engine/rocksdb_comparator.hpp"
#include "test/storage/engine_machine.hpp"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

namespace troupe::storage {
namespace {

std::string key_with_timestamp(std::string key, std::uint64_t timestamp) {
  for (int shift = 0; shift < 64; shift += 8)
    key += static_cast<char>(timestamp >> shift);
  return key;
}

TEST(rocksdb_comparator, orders_by_key_and_then_the_newest_first) {
  const std::vector keys{key_with_timestamp("", 1),        key_with_timestamp("a", UINT64_MAX),
                         key_with_timestamp("a", 256),     key_with_timestamp("a", 2),
                         key_with_timestamp("a\x01", 300), key_with_timestamp("\xff", 0)};
  for (std::size_t i = 0; i < keys.size(); ++i)
    for (std::size_t j = 0; j < keys.size(); ++j)
      EXPECT_EQ(versioned_comparator()->Compare(keys[i], keys[j]) <=> 0, i <=> j) << i << ' ' << j;
}

struct late_compaction final : rocksdb::EventListener {
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) override {
    if (file.reason == rocksdb::TableFileCreationReason::kCompaction)
      was_refused = !db->CompactFiles({}, {"/999999.sst"}, 1).ok();
  }

  rocksdb::DB* db = nullptr;
  bool was_refused = false;
};

TEST(rocksdb_comparator, a_compaction_of_removed_files_is_refused_beside_a_running_one) {
  const rocksdb_machine machine;
  const auto late = std::make_shared<late_compaction>();
  rocksdb::Options options;
  options.create_if_missing = true;
  options.comparator = versioned_comparator();
  options.listeners = {late};
  ASSERT_TRUE(rocksdb::DB::Open(options, machine.path("store").string(), &late->db).ok());
  const std::unique_ptr<rocksdb::DB> db{late->db};
  ASSERT_TRUE(db->Put({}, "a", key_with_timestamp("", 1), "value").ok());
  ASSERT_TRUE(db->Flush({}).ok());
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  ASSERT_TRUE(db->CompactFiles({}, {files.at(0).name}, 1).ok());
  EXPECT_TRUE(late->was_refused);
}

} // namespace
} // namespace troupe::storage
