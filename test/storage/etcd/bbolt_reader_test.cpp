#include "storage/etcd/bbolt_reader.hpp"
#include "storage/etcd/import.hpp"
#include "test/storage/etcd/etcd_image.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::etcd::fixture {
namespace {

using testing::HasSubstr;

/// The bucket "large" has its leaves on pages 2 to 5, and its root on page 6.
struct bbolt_reader_test : testing::Test {
  static constexpr std::size_t leaf = 2048;
  static constexpr std::size_t branch = 6144;

  bbolt_reader_test() {
    for (char key = 'a'; key < 'a' + 16; ++key)
      image.buckets["large"][{key}] = std::string(100, key);
    image.buckets["small"] = {{"k", "v"}, {"no value", ""}};
    image.buckets["void"];
    file = image.build();
  }

  std::map<std::string, bbolt_image::records> read(const std::string& bytes) const {
    std::map<std::string, bbolt_image::records> found;
    bbolt_reader{directory.write("db", bytes)}.visit_buckets([&](auto name, auto& records) {
      auto& bucket = found[std::string{name}];
      while (records.next())
        bucket.emplace(records.key(), records.value());
    });
    return found;
  }

  std::string refusal(const std::string& bytes) const {
    return error_of([&] { read(bytes); });
  }

  template <class T>
  std::string refusal_with(std::size_t offset, T value) const {
    auto changed = file;
    bbolt_image::store(changed, offset, value);
    return refusal(changed);
  }

  template <class Change>
  std::string refusal_with_metas(const Change& change) const {
    auto changed = file;
    auto meta = image.read_meta(file, 0);
    change(meta);
    image.write_meta(changed, 0, meta);
    image.write_meta(changed, 1, meta);
    return refusal(changed);
  }

  scratch directory;
  bbolt_image image;
  std::string file;
};

TEST_F(bbolt_reader_test, reads_branches_overflow_and_inline_buckets_at_every_page_size) {
  image.buckets["large"]["huge"] = std::string(200'000, 'x');
  image.buckets["large"][std::string(bbolt::max_key_bytes, '\xff')] = "longest key";
  for (const auto page_bytes : {1024U, 4096U, 16'384U, 65'536U}) {
    image.page_bytes = page_bytes;
    image.fanout = 2;
    EXPECT_EQ(read(image.build()), image.buckets) << page_bytes;
  }
}

TEST_F(bbolt_reader_test, ignores_bytes_after_the_pages_in_use) {
  EXPECT_EQ(read(file + std::string(5000, 'x')), image.buckets);
}

TEST_F(bbolt_reader_test, uses_the_valid_meta_page_with_the_higher_txid) {
  for (const std::uint64_t newer : {0U, 1U}) {
    auto changed = file;
    auto meta = image.read_meta(file, 0);
    meta.txid = 9;
    meta.root.root = 999;
    image.write_meta(changed, newer, meta);
    EXPECT_THAT(refusal(changed), HasSubstr("page 999"));
    changed.replace(newer * 1024, 1024, 1024, '\0');
    EXPECT_EQ(read(changed), image.buckets);
  }
}

TEST_F(bbolt_reader_test, rejects_invalid_meta_pages) {
  EXPECT_THAT(refusal_with_metas([](auto& meta) { meta.magic = 0xEDDA0CED; }),
              HasSubstr("big-endian"));
  EXPECT_THAT(refusal_with_metas([](auto& meta) { meta.version = 3; }), HasSubstr("format 3"));
  for (const auto size : {0U, 512U, 1025U})
    EXPECT_THAT(refusal_with_metas([&](auto& meta) { meta.page_bytes = size; }),
                HasSubstr("page size"));
  EXPECT_THAT(refusal_with_metas([](auto& meta) { meta.pages = UINT64_MAX; }),
              HasSubstr("truncated"));
  file[70] ^= 1;
  file[1024 + 70] ^= 1;
  EXPECT_THAT(refusal(file), HasSubstr("neither meta page"));
}

TEST_F(bbolt_reader_test, rejects_every_truncation) {
  for (std::size_t size = 0; size < file.size(); size += 97)
    EXPECT_THAT(refusal(file.substr(0, size)), HasSubstr(size == 0 ? "not an etcd" : "truncated"));
}

TEST_F(bbolt_reader_test, rejects_invalid_page_headers) {
  EXPECT_THAT(refusal_with(leaf, std::uint64_t{3}), HasSubstr("page 2 has the id 3"));
  EXPECT_THAT(refusal_with(leaf + 8, std::uint16_t{3}), HasSubstr("neither a branch nor a leaf"));
  EXPECT_THAT(refusal_with(leaf + 10, std::uint16_t{5}), HasSubstr("page 2 has an element"));
  EXPECT_THAT(refusal_with(leaf + 12, UINT32_MAX), HasSubstr("beyond the pages in use"));
  EXPECT_THAT(refusal_with(leaf + 12, std::uint32_t{1}), HasSubstr("page 3 is referenced twice"));
  EXPECT_THAT(refusal_with(branch + 10, std::uint16_t{0}), HasSubstr("without children"));
}

TEST_F(bbolt_reader_test, rejects_invalid_elements) {
  EXPECT_THAT(refusal_with(leaf + 16, std::uint32_t{1}), HasSubstr("nested buckets"));
  for (const auto field : {20U, 24U, 28U})
    EXPECT_THAT(refusal_with(leaf + field, UINT32_MAX), HasSubstr("beyond its end"));
  EXPECT_THAT(refusal_with(leaf + 24, std::uint32_t{0}), HasSubstr("invalid length"));
  for (const std::uint64_t child : {std::uint64_t{1}, file.size() / 1024})
    EXPECT_THAT(refusal_with(branch + 24, child), HasSubstr("outside the pages in use"));
  EXPECT_THAT(refusal_with(branch + 24, std::uint64_t{6}), HasSubstr("referenced twice"));
}

TEST_F(bbolt_reader_test, rejects_keys_out_of_order) {
  EXPECT_THAT(refusal_with(leaf + 80, 'b'), HasSubstr("page 2 has keys out of order"));
  EXPECT_THAT(refusal_with(branch + 81, 'd'), HasSubstr("page 6 has keys out of order"));
  EXPECT_THAT(refusal_with(branch + 81, 'f'), HasSubstr("page 3 has keys out of order"));
}

TEST_F(bbolt_reader_test, rejects_page_shared_by_two_buckets) {
  EXPECT_THAT(refusal_with(file.find("small") + 5, std::uint64_t{2}),
              HasSubstr("page 2 is referenced twice"));
}

TEST_F(bbolt_reader_test, rejects_tree_deeper_than_64) {
  auto meta = image.read_meta(file, 0);
  for (int i = 0; i < 64; ++i) {
    file += bbolt::bytes_of(bbolt::page_header{meta.pages, bbolt::branch_page, 1});
    file += bbolt::bytes_of(bbolt::branch_element{16, 1, meta.root.root});
    file += 'a';
    meta.root.root = meta.pages++;
    file.resize(meta.pages * 1024);
    image.write_meta(file, 1, meta);
    image.write_meta(file, 0, meta);
    EXPECT_EQ(refusal(file).empty(), i < 63) << i;
  }
  EXPECT_THAT(refusal(file), HasSubstr("too deep"));
}

TEST_F(bbolt_reader_test, tells_etcd_files_from_other_files) {
  EXPECT_TRUE(is_etcd_file(directory.write("db", file)));
  EXPECT_FALSE(is_etcd_file(directory.write("empty", "")));
  EXPECT_FALSE(is_etcd_file(directory.write("text", std::string(9000, 'x'))));
  EXPECT_FALSE(is_etcd_file(directory.write("backup", "troupebk" + file.substr(8))));
  EXPECT_THAT(error_of([&] { is_etcd_file(directory.path("none")); }), HasSubstr("No such file"));
  EXPECT_THAT(error_of([&] { database{directory.path("db")}; }), HasSubstr("no bucket \"key\""));
}

} // namespace
} // namespace troupe::etcd::fixture
