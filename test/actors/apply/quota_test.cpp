// Quotas of prefixes on a leader and a follower that apply the same log.

#include "messages/feature_commands.hpp"
#include "messages/feature_level.hpp"
#include "storage/engine/memory_engine.hpp"
#include "test/support/inline_applier.hpp"
#include "test/support/text_message.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <random>

namespace troupe::apply::quota_tests {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

struct member {
  void start(raft_role role) {
    core.emplace(store, apply_identity{{11}, {1}, {1}});
    core->count_in(meter, 1h);
    core->on(raft_status{.role = role, .term = {2}, .leader = {1}});
  }

  /// Runs the scans that are due, one version at a time. Returns what the member proposes.
  std::vector<blob> tick(time_point now) {
    apply_output out;
    core->tick(now, out);
    for (; out.quota_scan; core->tick(now, out)) {
      const auto scan = std::exchange(out.quota_scan, nullptr);
      auto result = scan->step(1);
      while (!result)
        result = scan->step(1);
      core->on(*result, out);
      ++scans;
    }
    std::vector<blob> payloads;
    payloads.reserve(out.to_propose.size());
    for (const auto& each : out.to_propose)
      payloads.push_back(each.payload);
    return payloads;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  metrics::meter meter;
  std::optional<test::inline_applier> core;
  int scans = 0;
};

struct prefix_quota : testing::Test {
  explicit prefix_quota(std::uint32_t level = supported_feature_level) {
    leader.start(raft_role::leader);
    follower.start(raft_role::follower);
    append(encode_raise_feature_level(level));
  }

  ~prefix_quota() override {
    EXPECT_EQ(leader.store.digest(), follower.store.digest());
  }

  /// Applies the command, and then what the leader proposes because of it.
  errc append(const blob& payload) {
    const auto index = leader.store.applied().index + 1;
    const entry next{{{2}, index}, entry_kind::command, {{1}, {1}, index.value}, payload};
    leader.core->await({{{index.value, {}, time_point::max()}}});
    apply_output out;
    for (auto* each : {&follower, &leader}) {
      out = {};
      each->core->apply({&next, 1}, out);
      if (out.quota_scan) {
        each->core->on(*std::exchange(out.quota_scan, nullptr)->step(SIZE_MAX), out);
        ++each->scans;
      }
    }
    for (const auto& each : out.to_propose)
      append(each.payload);
    settle();
    return out.answers.empty() ? errc::none : out.answers[0].error;
  }

  void settle() {
    now += 1s;
    EXPECT_THAT(follower.tick(now), IsEmpty());
    for (const auto& payload : leader.tick(now))
      append(payload);
  }

  template <class Request>
  errc run(command_kind kind, const std::string& text) {
    return append(encode_command(kind, test::parse<Request>(text).SerializeAsString()));
  }

  errc set(const std::string& quota) {
    return run<troupepb::SetQuotaRequest>(command_kind::set_quota, "quota {" + quota + "}");
  }

  errc put(const std::string& key, std::size_t bytes = 10) {
    return run<etcdserverpb::PutRequest>(
      command_kind::put,
      fmt::format("key: '{}' value: '{}'", key, std::string(bytes - key.size(), 'v')));
  }

  errc erase(const std::string& key) {
    return run<etcdserverpb::DeleteRangeRequest>(command_kind::delete_range, "key: '" + key + "'");
  }

  errc txn(const std::string& text) {
    return run<etcdserverpb::TxnRequest>(command_kind::txn, text);
  }

  void compact() {
    run<etcdserverpb::CompactionRequest>(command_kind::compact,
                                         fmt::format("revision: {}", leader.store.revision()));
  }

  /// Returns the follower's figures: "FOLDER KEYS BYTES HISTORY".
  std::vector<std::string> usage() {
    settle();
    std::vector<std::string> rows;
    for (const auto& each : follower.meter->quotas.get()->folders())
      rows.push_back(
        fmt::format("{} {} {} {}", each.folder(), each.keys(), each.bytes(), each.history_bytes()));
    return rows;
  }

  member leader;
  member follower;
  time_point now{1h};
};

TEST_F(prefix_quota, a_full_folder_refuses_only_its_own_new_keys_and_reopens_after_a_delete) {
  put("/r/a/1");
  ASSERT_EQ(set("prefix: '/r/*/' max_keys: 2"), errc::none);
  EXPECT_EQ(put("/r/a/2"), errc::none);
  EXPECT_EQ(put("/r/a/3"), errc::no_space);
  for (const auto* key : {"/r/a/1", "/r/ab/1", "/r/a", "/other"})
    EXPECT_EQ(put(key), errc::none) << key;
  EXPECT_FALSE(leader.core->progress().alarms.no_space);
  EXPECT_EQ(erase("/r/a/1"), errc::none);
  EXPECT_EQ(put("/r/a/3"), errc::none);
}

TEST_F(prefix_quota, history_counts_until_a_compaction_and_updates_have_a_margin) {
  set("prefix: 'a/' max_bytes: 400");
  for (int i = 0; i < 4; ++i)
    ASSERT_EQ(put("a/1", 100), errc::none);
  EXPECT_THAT(usage(), ElementsAre("a/ 1 400 300"));
  EXPECT_EQ(put("a/2"), errc::no_space);
  EXPECT_EQ(put("a/1", 100), errc::none);
  EXPECT_EQ(put("a/1", 10'000), errc::no_space);
  compact();
  EXPECT_THAT(usage(), ElementsAre("a/ 1 100 0"));
  EXPECT_EQ(put("a/2"), errc::none);
}

TEST_F(prefix_quota, a_folder_that_was_far_above_its_new_limit_still_takes_updates) {
  put("a/1", 1000);
  put("a/2", 10);
  set("prefix: 'a/' max_bytes: 100");
  EXPECT_EQ(put("a/3"), errc::no_space);
  EXPECT_EQ(put("a/2"), errc::none);
}

TEST_F(prefix_quota, a_transaction_fails_as_a_whole_but_only_on_the_branch_that_it_takes) {
  set("prefix: 'a/' max_keys: 1");
  put("a/1");
  const std::string other = "success { request_put { key: 'b' } } ";
  const auto revision = leader.store.revision();
  EXPECT_EQ(txn(other + "success { request_txn { success { request_put { key: 'a/2' } } } }"),
            errc::no_space);
  EXPECT_EQ(leader.store.revision(), revision);
  EXPECT_EQ(txn("compare { key: 'absent' } " + other + "failure { request_put { key: 'a/2' } }"),
            errc::none);
}

TEST_F(prefix_quota, the_most_specific_limit_of_a_folder_applies_and_so_do_outer_ones) {
  set("prefix: '/*/' max_keys: 1");
  set("prefix: '/big/' max_keys: 3");
  set("prefix: '/big/small/' max_keys: 1");
  EXPECT_EQ(put("/big/small/1", 20), errc::none);
  EXPECT_EQ(put("/big/small/2", 20), errc::no_space);
  EXPECT_EQ(put("/big/2"), errc::none);
  EXPECT_EQ(put("/big/3"), errc::none);
  erase("/big/small/1");
  EXPECT_EQ(put("/big/4"), errc::none);
  EXPECT_EQ(put("/big/small/1", 20), errc::no_space);
}

TEST_F(prefix_quota, raising_or_removing_a_limit_opens_its_folder) {
  set("prefix: 'a/' max_keys: 1");
  put("a/1");
  set("prefix: 'a/' max_keys: 2");
  EXPECT_EQ(put("a/2"), errc::none);
  EXPECT_EQ(put("a/3"), errc::no_space);
  EXPECT_EQ(set("prefix: 'a/'"), errc::none);
  EXPECT_EQ(put("a/3"), errc::none);
  EXPECT_THAT(usage(), IsEmpty());
}

TEST_F(prefix_quota, a_restarted_leader_keeps_a_folder_full_and_measures_the_same) {
  set("prefix: '*/' max_keys: 2");
  for (const auto* key : {"a/1", "a/1", "a/2", "b/1", "c/1"})
    put(key);
  erase("c/1");
  const auto before = usage();
  EXPECT_THAT(before, ElementsAre("a/ 2 30 10", "b/ 1 10 0", "c/ 0 13 13"));
  leader.start(raft_role::leader);
  follower.start(raft_role::follower);
  EXPECT_EQ(put("a/3"), errc::no_space);
  EXPECT_EQ(usage(), before);
  EXPECT_EQ(put("a/3"), errc::no_space);
}

TEST_F(prefix_quota, a_compaction_rereads_no_folder_that_has_little_history) {
  put("b");
  compact();
  EXPECT_EQ(leader.scans, 0) << "no quota";
  set("prefix: 'a/' max_bytes: 10000");
  for (const auto bytes : {10U, 1000U})
    put("a/1", bytes);
  compact();
  EXPECT_EQ(leader.scans, 1);
}

TEST_F(prefix_quota, refuses_a_bad_prefix_or_limit) {
  for (const auto* quota :
       {"max_keys: 1", "prefix: '/a*/' max_keys: 1", "prefix: '/*' max_keys: 1",
        "prefix: '/*/*/' max_keys: 1", "prefix: 'a' max_bytes: -1", "prefix: 'never set'"})
    EXPECT_EQ(set(quota), errc::invalid_quota) << quota;
}

TEST_F(prefix_quota, records_have_the_bytes_of_the_format) {
  set("prefix: '*/' max_bytes: 300 max_keys: 1");
  put("a/1");
  std::string value;
  const auto view = leader.engine.snapshot();
  ASSERT_TRUE(view->get(storage::family::auth, "quota/*/", value));
  EXPECT_EQ(value, "\x0a\x02*/\x10\xac\x02\x18\x01");
  ASSERT_TRUE(view->get(storage::family::meta, "verdict/a/", value));
  EXPECT_EQ(value, "1");
}

const std::string move_a1_to_a9 = "success { request_delete_range { key: 'a/1' } } "
                                  "success { request_put { key: 'a/9' } }";
const std::string trial_put = "failure { request_put { key: 'a/1' } }";

struct quota_at_level_8 : prefix_quota {
  quota_at_level_8() : prefix_quota(quota_feature_level) {}
};

TEST_F(quota_at_level_8, applies_transactions_by_the_old_rules_until_the_level_rises) {
  set("prefix: 'a/' max_bytes: 400");
  while (put("a/1", 100) == errc::none) {
  }
  EXPECT_EQ(txn(move_a1_to_a9), errc::no_space);
  EXPECT_EQ(txn(trial_put), errc::none);
  std::string value;
  leader.engine.snapshot()->get(storage::family::meta, "verdict/a/", value);
  EXPECT_EQ(value, "3 500 6");
  append(encode_raise_feature_level(quota_drain_feature_level));
  EXPECT_EQ(txn(trial_put), errc::no_space);
  EXPECT_EQ(txn(move_a1_to_a9), errc::none);
}

struct draining_quota : prefix_quota {
  /// Returns how many puts succeed before the first refusal.
  int overwrite(const std::string& key, std::size_t bytes) {
    int count = 0;
    while (count < 1000 && put(key, bytes) == errc::none)
      ++count;
    return count;
  }

  void restart() {
    leader.start(raft_role::leader);
    follower.start(raft_role::follower);
    settle();
  }

  troupepb::QuotaUsage folder() {
    settle();
    return follower.meter->quotas.get()->folders(0);
  }
};

TEST_F(draining_quota, every_key_can_be_rewritten_and_deleted_without_a_compaction) {
  set("prefix: 'a/' max_bytes: 40000");
  int keys = 0;
  while (put(fmt::format("a/{}", keys), 1000) == errc::none)
    ++keys;
  for (std::size_t update = 1; update <= 6; ++update)
    for (int key = 0; key < keys; ++key)
      ASSERT_EQ(put(fmt::format("a/{}", key), 1000 + (50 * update)), errc::none) << update;
  for (int key = 0; key < keys; ++key)
    erase(fmt::format("a/{}", key));
  EXPECT_EQ(folder().state(), troupepb::QuotaUsage::LIMITED);
}

TEST_F(draining_quota, stops_a_client_that_only_overwrites_but_not_the_other_keys) {
  set("prefix: 'a/' max_bytes: 100000");
  put("a/other", 1000);
  EXPECT_EQ(overwrite("a/1", 10'000), 13 + 6);
  restart();
  EXPECT_EQ(put("a/1", 10'000), errc::no_space);
  EXPECT_EQ(put("a/other", 1000 + 4097), errc::no_space);
  EXPECT_EQ(put("a/other", 1000 + 4096), errc::none);
  EXPECT_EQ(put("a/new"), errc::no_space);
}

TEST_F(draining_quota, a_compaction_renews_the_updates_of_a_folder_that_stays_limited) {
  set("prefix: 'a/' max_bytes: 1000");
  for (const auto bytes : {1000U, 2000U})
    put("a/1", bytes);
  for (int round = 0; round < 2; ++round) {
    compact();
    EXPECT_EQ(folder().state(), troupepb::QuotaUsage::LIMITED);
    EXPECT_EQ(overwrite("a/1", 1300), 6);
  }
}

TEST_F(draining_quota, takes_a_transaction_that_deletes_as_many_keys_as_it_creates) {
  set("prefix: 'a/' max_keys: 3");
  for (const auto* key : {"a/1", "a/2", "a/3", "b"})
    put(key);
  const auto deletes = [](const char* range) {
    return fmt::format("success {{ request_delete_range {{ {} }} }} ", range);
  };
  const std::string creates = "success { request_put { key: 'a/0' } } ";
  for (const auto* nothing : {"key: 'b'", "key: 'a/absent'", "key: 'a/4' range_end: 'c'"})
    EXPECT_EQ(txn(deletes(nothing) + creates), errc::no_space) << nothing;
  EXPECT_EQ(txn(deletes("key: 'a/1'") + deletes("key: 'a/1' range_end: 'a/2'") + creates
                + "success { request_put { key: 'a/00' } }"),
            errc::no_space);
  EXPECT_EQ(txn(deletes("key: 'a/3' range_end: '\\0'") + creates
                + "success { request_put { key: 'a/3' } }"),
            errc::no_space);
  EXPECT_EQ(txn(move_a1_to_a9), errc::none);
  EXPECT_EQ(txn(deletes("key: 'a' range_end: 'a/4'") + creates), errc::none);
  EXPECT_EQ(folder().keys(), 2);
}

TEST_F(draining_quota, moves_pass_the_margin_and_end_at_ten_times_the_limit) {
  set("prefix: 'a/' max_bytes: 1000");
  put("a/0", 100);
  const auto move = [this](int from, std::size_t bytes) {
    return txn(fmt::format("success {{ request_delete_range {{ key: 'a/{}' }} }} "
                           "success {{ request_put {{ key: 'a/{}' value: '{}' }} }}",
                           from, from + 1, std::string(bytes, 'v')));
  };
  int moves = 0;
  for (; moves < 20; ++moves)
    ASSERT_EQ(move(moves, 100), errc::none);
  EXPECT_EQ(move(moves, 5000), errc::no_space);
  while (moves < 1000 && move(moves, 100) == errc::none)
    ++moves;
  EXPECT_EQ(folder().state(), troupepb::QuotaUsage::CLOSED);
  EXPECT_EQ(folder().bytes() / 1000, 10);
}

TEST_F(draining_quota, refuses_a_trial_put_exactly_when_it_refuses_the_put) {
  set("prefix: 'a/' max_bytes: 400");
  for (int i = 0; i < 15; ++i) {
    const auto trial = txn(trial_put);
    EXPECT_EQ(trial, put("a/1", 100)) << i;
  }
  EXPECT_EQ(txn(trial_put), errc::no_space);
  EXPECT_EQ(txn("compare { key: 'absent' } " + trial_put), errc::none);
}

TEST_F(draining_quota, stays_bounded_under_growing_updates_compactions_and_restarts) {
  constexpr std::int64_t max_bytes = 2000;
  constexpr std::size_t max_step = 300;
  set(fmt::format("prefix: 'a/' max_bytes: {}", max_bytes));
  std::mt19937 random{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp)
  std::map<std::string, std::size_t> sizes;
  for (int step = 0; step < 3000; ++step) {
    const auto key = fmt::format("a/{}", random() % 8);
    if (const auto size = sizes[key] + 3 + (random() % max_step); put(key, size) == errc::none)
      sizes[key] = size;
    if (random() % 4 == 0)
      compact();
    if (random() % 4 == 0)
      restart();
    ASSERT_LT(folder().bytes(), 15 * max_bytes) << step;
  }
  EXPECT_EQ(folder().state(), troupepb::QuotaUsage::CLOSED);
}

} // namespace
} // namespace troupe::apply::quota_tests
