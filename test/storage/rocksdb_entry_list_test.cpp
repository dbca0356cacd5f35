#include "storage/engine/rocksdb_entry_list.hpp"

#include <algorithm>
#include <atomic>
#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <functional>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::storage {
namespace {

using namespace std::string_literals;
using rocksdb::Slice;

constexpr std::size_t suffix_bytes = 8;

/// The bytes of a number, which order like it.
std::string bytes_of(std::uint64_t number) {
  std::string bytes(sizeof number, '\0');
  boost::endian::store_big_u64(reinterpret_cast<unsigned char*>(bytes.data()), number);
  return bytes;
}

/// By key, then the newest version first, as in RocksDB. An entry is a byte of length and both.
class version_order final : public rocksdb::MemTableRep::KeyComparator {
public:
  static int compare(const Slice& a, const Slice& b) {
    const auto key = [](const Slice& x) { return Slice{x.data(), x.size() - suffix_bytes}; };
    const auto by_key = key(a).compare(key(b));
    return by_key != 0 ? by_key : b.compare(a);
  }

  Slice decode_key(const char* entry) const override {
    return {entry + 1, static_cast<unsigned char>(*entry)};
  }

  int operator()(const char* a, const char* b) const override {
    return (*this)(a, decode_key(b));
  }

  int operator()(const char* a, const Slice& b) const override {
    if (++comparisons == interrupted_at)
      interruption();
    return compare(decode_key(a), b);
  }

  mutable std::atomic<std::size_t> comparisons = 0;
  /// Lets a writer in at an exact step of a search, as another thread might come.
  std::size_t interrupted_at = 0;
  std::function<void()> interruption;
};

class counted_memory final : public std::pmr::monotonic_buffer_resource {
public:
  std::size_t taken = 0;

private:
  void* do_allocate(std::size_t bytes, std::size_t alignment) override {
    taken += bytes;
    return monotonic_buffer_resource::do_allocate(bytes, alignment);
  }
};

struct versions {
  /// @returns the key with its version, which is newer than all before.
  std::string add(const std::string& key) {
    auto whole = key + bytes_of(++newest);
    auto* added = list.allocate(1 + whole.size());
    *added->entry() = static_cast<char>(whole.size());
    whole.copy(added->entry() + 1, whole.size());
    list.insert(added);
    return whole;
  }

  /// Empty for null.
  std::string text(rocksdb_entry_list::link* one) const {
    return one == nullptr ? "" : order.decode_key(one->entry()).ToString();
  }

  version_order order;
  counted_memory memory;
  rocksdb_entry_list list{order, suffix_bytes, memory};
  std::uint64_t newest = 0;
};

/// Enough for a tree of four levels.
constexpr std::uint64_t many = 30'000;

/// The n-th key of a load.
using load = std::function<std::string(std::uint64_t n, std::mt19937& random)>;

const std::map<std::string, load> loads{
  {"rising", [](auto n, auto&) { return bytes_of(n); }},
  {"falling", [](auto n, auto&) { return bytes_of(many - n); }},
  {"one key", [](auto, auto&) { return "k"s; }},
  {"rising in two places", [](auto n, auto&) { return (n / 80 % 2 ? "a" : "l") + bytes_of(n); }},
  {"a few versions of each", [](auto, auto& random) { return std::to_string(random() % 3000); }},
  {"long beginnings in common",
   [](auto, auto& random) {
     const auto directory = std::to_string(random() % 7);
     return "/registry/pods/" + directory + "/a-long-name/" + std::to_string(random());
   }},
  {"beginnings of each other, with the lowest and the highest byte",
   [](auto, auto& random) {
     std::string key(random() % 20, '\0');
     for (auto& byte : key)
       byte = random() % 4 == 0 ? '\xff' : '\0';
     return key;
   }},
};

TEST(rocksdb_entry_list, an_empty_one_has_nothing) {
  const versions none;
  EXPECT_EQ(none.list.first(), nullptr);
  EXPECT_EQ(none.list.last(), nullptr);
  const auto [before, after] = none.list.gap_at("k" + bytes_of(1));
  EXPECT_EQ(before, nullptr);
  EXPECT_EQ(after, nullptr);
}

TEST(rocksdb_entry_list, holds_its_entries_in_order_and_leads_to_each) {
  for (const auto& [name, key_of] : loads) {
    SCOPED_TRACE(name);
    std::mt19937 random{1};
    versions kept;
    std::vector<std::string> sorted;
    for (std::uint64_t n = 0; n < many; ++n)
      sorted.push_back(kept.add(key_of(n, random)));
    std::ranges::sort(sorted, [](auto& a, auto& b) { return version_order::compare(a, b) < 0; });
    rocksdb_entry_list::link* before = nullptr;
    auto* at = kept.list.first();
    for (const auto& expected : sorted) {
      ASSERT_EQ(kept.text(at), expected);
      kept.order.comparisons = 0;
      const auto found = kept.list.gap_at(expected);
      ASSERT_EQ(found.before, before);
      ASSERT_EQ(found.after, at);
      // If all abbreviations are equal: a binary search, one more per level, and two to verify.
      ASSERT_LE(kept.order.comparisons, 26U);
      before = std::exchange(at, at->next());
    }
    EXPECT_EQ(at, nullptr);
    EXPECT_EQ(kept.list.last(), before);
  }
}

TEST(rocksdb_entry_list, a_search_looks_at_few_entries_however_long_their_common_beginning) {
  std::mt19937 random{1};
  versions kept;
  for (std::uint64_t n = 0; n < many; ++n)
    kept.add("/registry/pods/default/" + std::to_string(random()));
  // Those of the root, whose keys have nothing in common that it could know.
  EXPECT_LT(kept.order.comparisons, 7 * many);
  // A reader takes two more, to verify the result. A binary search would take 16.
  kept.order.comparisons = 0;
  for (int n = 0; n < 1000; ++n)
    kept.list.gap_at("/registry/pods/default/" + std::to_string(random()) + bytes_of(0));
  EXPECT_LT(kept.order.comparisons, 9000U);
}

TEST(rocksdb_entry_list, rising_keys_fill_their_leaves) {
  versions kept;
  kept.add("\xff");
  for (std::uint64_t n = 0; n < many; ++n)
    kept.add(bytes_of(n));
  constexpr std::size_t entry_and_link_bytes = 25;
  EXPECT_LT(kept.memory.taken, (entry_and_link_bytes + 20) * many);
  EXPECT_LT(kept.order.comparisons, 3 * many);
}

TEST(rocksdb_entry_list, a_search_finds_its_entry_soon_whenever_the_tree_changes_under_it) {
  // The rightmost nodes cannot abbreviate such keys, so a search compares entries on its way down.
  const std::string prefix(8, 'p');
  for (std::size_t step = 1; step <= 10; ++step) {
    versions kept;
    std::string wanted;
    for (std::uint64_t n = 0; n < 2000; ++n)
      if (auto added = kept.add(prefix + bytes_of(n << 16)); n == 1900)
        wanted = added;
    std::size_t of_writer = 0;
    kept.order.comparisons = 0;
    kept.order.interrupted_at = step;
    kept.order.interruption = [&] {
      for (std::uint64_t n = 1; n < 5000; ++n)
        kept.add(prefix + bytes_of((std::uint64_t{1899} << 16) + n));
      of_writer = kept.order.comparisons - step;
    };
    EXPECT_EQ(kept.text(kept.list.gap_at(wanted).after), wanted) << step;
    EXPECT_GT(of_writer, 0U) << step;
    EXPECT_LT(kept.order.comparisons - of_writer, 100U) << step;
  }
}

/// Meant for the thread sanitizer too.
TEST(rocksdb_entry_list, a_reader_beside_the_writer_finds_what_was_there_when_it_began) {
  for (const auto& [name, key_of] : loads) {
    versions kept;
    std::vector<std::string> added(many);
    std::atomic<std::uint64_t> written = 0;
    std::thread writer{[&, &key_of = key_of] {
      std::mt19937 random{1};
      for (; written < many; ++written)
        added[written] = kept.add(key_of(written, random));
    }};
    std::mt19937 random{2};
    std::size_t missed = 0;
    for (std::uint64_t there = 0; there < many; there = written) {
      if (there == 0)
        continue;
      // Of the newest, in whose nodes the writer is.
      const auto& wanted = added[there - 1 - random() % std::min<std::uint64_t>(there, 40)];
      missed += kept.text(kept.list.gap_at(wanted).after) == wanted ? 0 : 1;
    }
    writer.join();
    EXPECT_EQ(missed, 0U) << name;
  }
}

} // namespace
} // namespace troupe::storage
