#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store.hpp"

#include <gtest/gtest.h>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace troupe::mvcc {
namespace {

/// A store, and a model of its leases.
class leased_store {
public:
  explicit leased_store(unsigned seed) : random_(seed) {
    open();
  }

  void change() {
    const lease_id lease{static_cast<std::int64_t>(random_() % 8) * 2 - 7};
    const auto key = "k" + std::to_string(random_() % 6);
    const auto record = std::to_string(random_());
    if (!records_.contains(lease)) {
      store_->put(storage::family::lease, lease_key(lease), records_[lease] = record);
      return;
    }
    switch (random_() % 7) {
    case 0:
      return store_->put(storage::family::lease, lease_key(lease), records_[lease] = record);
    case 1:
      return end(lease);
    case 2:
      return erase(key);
    case 3:
      return put(key, {});
    case 4:
      store_->commit({{1}, {++index_}});
      return random_() % 10 == 0 ? open() : void();
    default:
      return put(key, lease);
    }
  }

  void check() const {
    auto walk = store_->walk_leases();
    for (lease_id lease{-7}; lease.value <= 7; lease.value += 2) {
      const auto found = records_.find(lease);
      const auto expected = found == records_.end() ? "" : found->second;
      std::string walked;
      std::string got;
      ASSERT_EQ(walk.record_of(lease, walked), !expected.empty());
      ASSERT_EQ(store_->get(storage::family::lease, lease_key(lease), got), !expected.empty());
      ASSERT_EQ(walked, expected);
      ASSERT_EQ(got, expected);
      ASSERT_EQ(walk.keys_of(lease, 100), keys_of(lease));
    }
  }

private:
  void open() {
    store_.reset();
    store_.emplace(engine_);
  }

  std::vector<std::string> keys_of(lease_id lease) const {
    std::vector<std::string> keys;
    for (const auto& [key, its] : leases_of_keys_)
      if (its == lease)
        keys.push_back(key);
    return keys;
  }

  void put(const std::string& key, lease_id lease) {
    store_->begin()->put(key, "", lease, false);
    leases_of_keys_[key] = lease;
  }

  void erase(const std::string& key) {
    store_->begin()->delete_range(key_range::of(key, {}));
    leases_of_keys_.erase(key);
  }

  void end(lease_id lease) {
    for (const auto& key : keys_of(lease))
      erase(key);
    store_->erase(storage::family::lease, lease_key(lease));
    records_.erase(lease);
  }

  std::mt19937 random_;
  storage::memory_disk disk_;
  storage::memory_engine engine_{disk_, "state"};
  std::optional<store> store_;
  std::uint64_t index_ = 0;
  std::map<lease_id, std::string> records_;
  std::map<std::string, lease_id> leases_of_keys_;
};

TEST(lease_walk, matches_a_model_across_changes_commits_and_restarts) {
  for (unsigned seed = 1; seed <= 10; ++seed) {
    leased_store leased{seed};
    for (int step = 0; step < 500; ++step) {
      leased.change();
      ASSERT_NO_FATAL_FAILURE(leased.check()) << "seed " << seed;
    }
  }
}

} // namespace
} // namespace troupe::mvcc
