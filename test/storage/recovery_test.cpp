// Skipped revisions, and the leases that a recovery ends.

#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/lease_apply.hpp"
#include "storage/requests/recovery.hpp"
#include "storage/storage_error.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::recovery_tests {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;

TEST(skipped_revisions, has_fixed_bytes) {
  const auto record = "\5\0\0\0\0\0\0\0\0\1\0\0\0\0\0\0"s;
  const auto skipped = mvcc::skipped_revisions::decode(record);
  EXPECT_EQ(skipped.next_readable(5), 5);
  EXPECT_EQ(skipped.next_readable(6), 256);
  EXPECT_EQ(skipped.encode(), record);
  for (const auto& malformed : {record.substr(1), record + record})
    EXPECT_THROW(mvcc::skipped_revisions::decode(malformed), storage::storage_error);
}

struct recovering_store : testing::Test {
  static constexpr std::int64_t start_of_2025_ms = 1'735'689'600'000;

  void put(const std::string& key, std::int64_t lease = 0) {
    store->begin()->put(key, "v", {lease}, false);
  }

  void put_leased(const std::string& key, std::int64_t lease, std::int64_t ttl_seconds) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(lease);
    request.set_ttl(ttl_seconds);
    etcdserverpb::LeaseGrantResponse response;
    ASSERT_EQ(apply::grant(*store, request, {1}, response, changes), errc::none);
    put(key, lease);
  }

  void recover() {
    v2::tree v2_keys{*store};
    apply::recover(*store, v2_keys, recovery, changes);
  }

  void commit() {
    store->commit({{1}, store->applied().index + 1});
  }

  storage::memory_engine engine;
  std::unique_ptr<mvcc::store> store = std::make_unique<mvcc::store>(engine);
  record::Recovery recovery;
  std::vector<lease_change> changes;
};

TEST_F(recovering_store, reads_the_history_around_skips_of_one_batch_after_a_restart) {
  put("a");
  store->skip_to(100);
  store->skip_to(200);
  put("b");
  store->skip_to(300);
  commit();
  store = std::make_unique<mvcc::store>(engine);
  const auto state = store->snapshot();
  for (const auto at : {2, 100, 200, 201, 300})
    EXPECT_EQ(state->check(at), errc::none) << at;
  for (const auto at : {3, 99, 101, 202, 299})
    EXPECT_EQ(state->check(at), errc::compacted) << at;
  std::vector<std::int64_t> revisions;
  const auto note = [&](const mvcc::event& each) {
    revisions.push_back(each.at.main);
    return true;
  };
  EXPECT_EQ(state->visit_events(1, 300, note), errc::none);
  EXPECT_THAT(revisions, ElementsAre(2, 201));
}

TEST_F(recovering_store, continues_by_the_clock_or_else_past_the_highest_known_revision) {
  recovery.set_now_ms(start_of_2025_ms + 1000);
  recover();
  EXPECT_EQ(store->revision(), 100'000);
  recovery.set_highest_revision(200'000);
  recover();
  EXPECT_EQ(store->revision(), 1'000'200'000);
}

TEST_F(recovering_store, keeps_only_long_leases_that_guard_no_lock) {
  put_leased("short", 1, 60);
  put_leased("run out", 2, 100);
  put_leased("changed hands", 3, 3600);
  put_leased("lock/1a", 0x1a, 3600);
  put_leased("long", 5, 101);
  recovery.set_now_ms(100'000);
  recovery.add_lost_leases(3);
  recover();
  commit();
  std::vector<std::string> keys;
  store->snapshot()->visit({}, store->revision(), [&](const mvcc::key_value_view& kv) {
    keys.emplace_back(kv.key);
    return true;
  });
  EXPECT_THAT(keys, ElementsAre("long"));
  EXPECT_FALSE(apply::stored_leases{*store}.lease_exists({1}));
}

} // namespace
} // namespace troupe::recovery_tests
