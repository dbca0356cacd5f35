#include "storage/etcd/bbolt_reader.hpp"
#include "storage/etcd/bbolt_writer.hpp"
#include "storage/fs/staged_file.hpp"
#include "storage/storage_error.hpp"
#include "test/storage/engine_machine.hpp"

#include <cstring>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <unistd.h>

namespace troupe::etcd {
namespace {

class bbolt_writer_test : public testing::Test {
protected:
  using records = std::map<std::string, std::string>;

  static constexpr std::string_view names[] = {"b"};
  static constexpr auto page_bytes = bbolt_writer::page_bytes;

  /// Writes one bucket, and checks the file's records and shape. @returns the tree's depth.
  std::size_t write_and_check(const records& written) {
    const staged_file file{machine.path("file")};
    bbolt_writer writer{file.descriptor(), "file", names};
    for (const auto& [key, value] : written)
      writer.put("b", key, value);
    const auto size = writer.finish();

    const bbolt_reader reader{file.staging_path()};
    EXPECT_EQ(size, reader.file().size());
    records found;
    for (auto cursor = reader.open("b"); cursor.next();)
      found.emplace(cursor.key(), cursor.value());
    EXPECT_TRUE(found == written) << written.size() << " records";

    bytes.clear();
    reader.file().append(0, size, bytes);
    constexpr auto header_bytes = sizeof(bbolt::page_header);
    const auto root = load<bbolt::meta>(header_bytes).root.root;
    const auto element_at = root * page_bytes + header_bytes;
    const auto element = load<bbolt::leaf_element>(element_at);
    const auto bucket = load<bbolt::bucket_header>(element_at + element.position + 1);
    pages_in_tree = 0;
    const auto depth = check_node(bucket.root).depth;
    // The others are the two meta pages and the list of buckets.
    EXPECT_EQ(pages_in_tree + 3, size / page_bytes);
    return depth;
  }

  struct subtree {
    std::string first_key;
    std::size_t depth = 1;
  };

  /// Checks what bbolt presumes when it modifies a tree, but does not check itself.
  subtree check_node(std::uint64_t page) {
    const auto header = load<bbolt::page_header>(page * page_bytes);
    const auto first = page * page_bytes + sizeof header;
    pages_in_tree += 1 + header.overflow;
    if (header.kind == bbolt::leaf_page) {
      const auto element = load<bbolt::leaf_element>(first);
      return {bytes.substr(first + element.position, element.key_bytes)};
    }
    EXPECT_GE(header.count, 2);
    std::vector<subtree> children;
    for (std::size_t i = 0; i < header.count; ++i) {
      const auto at = first + i * bbolt::element_bytes;
      const auto element = load<bbolt::branch_element>(at);
      children.push_back(check_node(element.child));
      EXPECT_TRUE(children.back().first_key
                  == bytes.substr(at + element.position, element.key_bytes));
      EXPECT_EQ(children.back().depth, children.front().depth);
    }
    return {children.at(0).first_key, children.at(0).depth + 1};
  }

  template <class Struct>
  Struct load(std::size_t offset) const {
    Struct value;
    std::memcpy(&value, &bytes.at(offset), sizeof value);
    return value;
  }

  static std::string key_of(std::size_t number, std::size_t size) {
    auto key = std::to_string(1'000'000 + number);
    key.resize(size, 'k');
    return key;
  }

  storage::rocksdb_machine machine; // for its directory
  std::string bytes;
  std::uint64_t pages_in_tree = 0;
};

TEST_F(bbolt_writer_test, builds_balanced_tree_for_every_record_count) {
  for (const std::size_t key_bytes : {900, 3000}) {
    records written;
    std::size_t depth = 0;
    for (std::size_t n = 0; n < 150; ++n) {
      depth = write_and_check(written);
      written.emplace(key_of(n, key_bytes), "value");
    }
    EXPECT_GE(depth, 4U);
  }
}

TEST_F(bbolt_writer_test, writes_records_of_every_size) {
  std::mt19937 random{1};
  records written{{key_of(5000, bbolt::max_key_bytes), std::string(3 << 20, 'v')}};
  for (std::size_t n = 0; n < 1000; ++n)
    written.emplace(key_of(n, 7 + random() % 40), std::string(random() % (1 << n % 15), 'v'));
  write_and_check(written);
  // Around the size that fills a page exactly.
  for (auto size = page_bytes - 42; size < page_bytes - 36; ++size)
    write_and_check({{key_of(0, 7), std::string(size, 'v')}, {key_of(1, 7), ""}});
}

TEST_F(bbolt_writer_test, wastes_little_space_on_values_of_half_a_page) {
  records written;
  for (std::size_t n = 0; n < 500; ++n)
    written.emplace(key_of(n, 17), std::string(2100, 'v'));
  write_and_check(written);
  EXPECT_LT(bytes.size(), 500 * 2100 * 6 / 5);
}

TEST_F(bbolt_writer_test, reports_full_disk) {
  const int full = ::open("/dev/full", O_RDWR | O_CLOEXEC);
  ASSERT_GE(full, 0);
  try {
    bbolt_writer{full, "the file", names}.finish();
    ADD_FAILURE() << "no error";
  } catch (const storage::storage_error& error) {
    EXPECT_EQ(error.code(), errc::disk_full);
    EXPECT_STREQ(error.what(), "cannot write the file: No space left on device");
  }
  ::close(full);
}

} // namespace
} // namespace troupe::etcd
