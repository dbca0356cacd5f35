#pragma once

#include "messages/feature_level.hpp"
#include "storage/mvcc/store.hpp"
#include "test/storage/engine_machine.hpp"

#include <algorithm>
#include <random>
#include <string>

namespace troupe::storage {

inline std::string random_value(std::uint64_t seed, std::size_t bytes) {
  std::string value(bytes, '\0');
  std::ranges::generate(value, std::mt19937_64{seed});
  return value;
}

/// All such values have the same text, after an id of their own. One alone shrinks little.
inline std::string similar_value(std::uint64_t seed, std::size_t bytes) {
  static const auto text = [] {
    std::string letters(1 << 17, ' ');
    std::ranges::generate(letters, [random = std::minstd_rand{letters.size()}] mutable {
      return static_cast<char>('0'
                               + std::min(random() % 75, random() % 20 + (random() % 8 / 7 * 75)));
    });
    return letters;
  }();
  return random_value(seed, 16) + text.substr(16, bytes - 16);
}

/// A store on RocksDB that can be opened again.
struct value_store {
  void open(const std::string& directory = "store") {
    close();
    disk = machine.open(directory);
    kv = std::make_unique<mvcc::store>(*disk);
  }

  void close() {
    kv.reset();
    disk.reset();
  }

  void commit() const {
    kv->commit({{1}, kv->applied().index + 1});
  }

  void raise_level(std::uint32_t level = separate_values_feature_level) const {
    kv->raise_feature_level(level);
    commit();
  }

  void put(const std::string& key, std::string value) const {
    kv->begin()->put_owned(key, std::move(value), {}, false);
    commit();
  }

  void compact(std::int64_t at) const {
    kv->compact(at);
    commit();
    kv->remove_history(false);
  }

  /// Reads every key, and every value unless `view` is a result of `heads`.
  static std::uint64_t hash_at(const read_view& view, std::int64_t revision) {
    mvcc::digest_walk walk{view, revision, mvcc::digest_walk::scope::keys};
    walk.step(SIZE_MAX);
    return walk.result();
  }

  rocksdb_machine machine;
  std::unique_ptr<engine> disk;
  std::unique_ptr<mvcc::store> kv;
};

} // namespace troupe::storage
