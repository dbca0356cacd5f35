// The size of a response, and the reads of a transaction, as they are known before it runs.
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/requests/kv_apply.hpp"
#include "storage/requests/txn_measure.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::apply::measure_tests {

using etcdserverpb::TxnRequest;

/// With their values, the keys "a", "b" and "c" take 10, 100 and 1,000 bytes.
struct txn_measure_test : testing::Test {
  txn_measure_test() {
    for (const auto& [key, bytes] : {std::pair{"a", 9}, {"b", 99}, {"c", 999}})
      store.begin()->put(key, std::string(bytes, 'v'), {}, false);
    store.commit({{1}, {1}});
  }

  static std::string range(const std::string& options) {
    return "success { request_range { key: 'a' range_end: 'z' " + options + " } } ";
  }

  std::size_t bytes_of(const std::string& text, std::size_t enough = SIZE_MAX,
                       const read::brief_source* reads = nullptr) {
    const auto request = test::parse<TxnRequest>(text);
    const auto view = store.snapshot(&meter);
    return measure(*view, txn_plan{*view, request}, request, enough, reads);
  }

  /// The least limit on keys that the transaction passes.
  std::size_t keys_read_by(const std::string& text) {
    const auto view = store.snapshot();
    for (std::size_t keys = 0;; ++keys) {
      const read::brief_source reads{*view, {.keys = keys}};
      bytes_of(text, 0, &reads);
      if (!reads.cut())
        return keys;
    }
  }

  const std::string put = "success { request_put { key: 'd' value: 'four' } } ";
  const std::string erase =
    "success { request_delete_range { key: 'b' range_end: 'z' prev_kv: true } } ";
  storage::memory_engine engine;
  mvcc::store store{engine};
  mvcc::scan_meter meter;
};

TEST_F(txn_measure_test, a_range_counts_what_it_returns) {
  EXPECT_EQ(bytes_of(range("")), 1110U);
  EXPECT_EQ(bytes_of(range("limit: 2")), 110U);
  EXPECT_EQ(bytes_of(range("keys_only: true")), 3U);
  EXPECT_EQ(bytes_of(range("count_only: true")), 0U);
  EXPECT_EQ(bytes_of(range("min_mod_revision: 3")), 1100U);
  EXPECT_EQ(bytes_of(range("sort_order: DESCEND")), 1110U);
  EXPECT_EQ(bytes_of(range("sort_order: DESCEND limit: 2"), 1), 20U) << "twice the smallest";
  EXPECT_EQ(
    bytes_of("success { request_range { key: 'b' } } success { request_range { key: 'x' } }"),
    100U);
}

TEST_F(txn_measure_test, a_range_counts_earlier_puts_only_if_it_is_sure_to_return_them) {
  EXPECT_EQ(bytes_of(put + range("")), 1115U);
  EXPECT_EQ(bytes_of(put + erase + range("")), 1110U);
  for (const auto* option :
       {"count_only: true", "keys_only: true", "limit: 1", "revision: 4", "min_mod_revision: 9",
        "max_mod_revision: 3", "min_create_revision: 9", "max_create_revision: 3"})
    EXPECT_EQ(bytes_of(put + range(option)), bytes_of(range(option))) << option;
}

TEST_F(txn_measure_test, a_delete_counts_each_previous_value_once) {
  EXPECT_EQ(bytes_of(erase), 1100U);
  EXPECT_EQ(bytes_of("success { request_txn { " + erase + "} }"), 1100U);
  EXPECT_EQ(bytes_of(erase + erase), 1100U);
  EXPECT_EQ(bytes_of("success { request_delete_range { key: 'b' } } " + range("")), 1010U);
}

TEST_F(txn_measure_test, stops_reading_once_it_has_enough) {
  EXPECT_EQ(bytes_of(range("") + range(""), 110), 110U);
  EXPECT_EQ(bytes_of(erase + erase, 100), 100U);
  EXPECT_EQ(meter.keys, 3U);
}

// These charges decide what a log entry does, so every release must agree on them.
TEST_F(txn_measure_test, charges_the_keys_read_and_256_for_a_count) {
  EXPECT_EQ(keys_read_by(range("")), 3U);
  EXPECT_EQ(keys_read_by(put + range("")), 4U);
  EXPECT_EQ(keys_read_by(range("limit: 1")), 2U + 256);
  EXPECT_EQ(keys_read_by(range("count_only: true sort_order: DESCEND")), 1U + 256);
  EXPECT_EQ(keys_read_by(range("count_only: true revision: 4")), 3U + 256);
}

TEST_F(txn_measure_test, a_delete_whose_previous_values_cannot_fit_builds_none) {
  etcdserverpb::DeleteRangeResponse response;
  read::answer_room room{1100};
  const auto request = test::parse<TxnRequest>(erase).success(0).request_delete_range();
  EXPECT_EQ(apply(*store.begin(), request, response, room, 10), errc::none);
  EXPECT_EQ(response.deleted(), 2);
  EXPECT_TRUE(response.prev_kvs().empty() && room.empty());
}

TEST_F(txn_measure_test, a_delete_of_a_single_key_counts_toward_the_limit_of_deletions) {
  const auto request = test::parse<etcdserverpb::DeleteRangeRequest>("key: 'a'");
  etcdserverpb::DeleteRangeResponse response;
  read::answer_room room;
  EXPECT_EQ(apply(*store.begin(), request, response, room, 0), errc::request_too_large);
}

TEST_F(txn_measure_test, a_range_without_room_fails_a_read_but_not_a_write) {
  struct : state_view {
    bool lease_exists(lease_id /*lease*/) const override {
      return true;
    }
  } const state;
  etcdserverpb::TxnResponse response;
  read::answer_room room{500};
  EXPECT_EQ(evaluate(*store.snapshot(), test::parse<TxnRequest>(range("")), response, room),
            errc::message_too_large);
  room = read::answer_room{500};
  auto request = test::parse<TxnRequest>(range("sort_order: DESCEND limit: 1") + put);
  EXPECT_EQ(apply(*store.begin(), request, response, state, room, 10), errc::none);
  EXPECT_EQ(store.revision(), 5);
}

TEST_F(txn_measure_test, a_comparison_fails_if_its_revision_is_removed_under_it) {
  const auto view = store.snapshot();
  engine.raise_floor(5);
  etcdserverpb::TxnResponse response;
  read::answer_room room;
  EXPECT_EQ(evaluate(*view, test::parse<TxnRequest>("compare { key: 'a' }"), response, room),
            errc::compacted);
}

} // namespace troupe::apply::measure_tests
