// The change journal, the pages that are read from it, and their replay.

#include "storage/changes/change_page.hpp"
#include "storage/changes/replayer.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/change_journal.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "test/support/text_message.hpp"

#include <gmock/gmock.h>
#include <random>

namespace troupe::changes {
namespace {

using storage::family;
using troupepb::Change;
using troupepb::ChangesResponse;

/// A store that is written as the applier writes it, and a replica that follows it.
struct change_feed : testing::Test {
  static constexpr std::size_t journal_bytes = 16 << 10;

  change_feed() {
    source.journal().start({.index = index, .members = {2, 3}}, {journal_bytes / 2, journal_bytes});
  }

  void end_entry(std::optional<mvcc::change_journal::lineage> members = {}) {
    source.journal().end_entry(++index, source.revision(), source.digest().keys, members);
  }

  void commit() {
    end_entry();
    source.commit({{1}, {index}});
  }

  void put(const std::string& value = "v") {
    source.begin()->put("k", value, {}, false);
    commit();
  }

  void compact() {
    source.compact(source.revision());
    commit();
  }

  ChangesResponse read(std::size_t page_bytes = SIZE_MAX) const {
    troupepb::ChangesRequest request;
    *request.mutable_after() = position;
    ChangesResponse page;
    EXPECT_TRUE(page.ParseFromString(read_page(source, {1}, request, page_bytes)));
    return page;
  }

  void follow(std::size_t page_bytes = SIZE_MAX) {
    for (bool more = true; more;) {
      const auto page = read(page_bytes);
      ASSERT_EQ(page.outcome(), ChangesResponse::OK);
      for (const auto& change : page.changes())
        replica.apply(change);
      position = page.next();
      more = page.more();
    }
    EXPECT_EQ(replica.state_id(), replayer{source_engine}.state_id());
  }

  storage::memory_engine source_engine;
  mvcc::store source{source_engine};
  std::uint64_t index = 1;
  storage::memory_engine replica_engine;
  replayer replica{replica_engine};
  troupepb::Position position = test::parse<troupepb::Position>(
    "cluster_id: 1 revision: 1 index: 1 bootstrap_id: 2 members_hash: 3");
};

TEST_F(change_feed, replays_random_batches_at_any_page_size) {
  std::mt19937 random{1};
  source.raise_feature_level(3);
  for (int round = 0; round < 50; ++round) {
    for (int step = 0; step < 20; ++step) {
      const auto key = std::to_string(random() % 8);
      if (const auto txn = source.begin(); random() % 2 == 0) {
        txn->put(key, std::to_string(step), {}, false);
        txn->delete_range(mvcc::key_range::of(std::to_string(random() % 8), "4"));
      }
      if (random() % 4 == 0)
        source.put(step % 2 == 0 ? family::auth : family::v2, key, std::to_string(round));
      if (random() % 8 == 0)
        source.erase(family::v2, key);
      end_entry();
    }
    commit();
    follow(1 + (random() % 100));
  }
}

TEST_F(change_feed, ends_a_full_page_after_a_whole_revision) {
  for (int pass = 0; pass < 2; ++pass) { // from the history, then from the journal
    for (const auto txn = source.begin(); const auto* key : {"a", "b"})
      txn->put(key, "v", {}, false);
    put();
    const auto page = read(1);
    ASSERT_EQ(page.changes_size(), 1);
    EXPECT_EQ(page.changes(0).events_size(), 2);
    EXPECT_TRUE(page.more());
    EXPECT_EQ(read().changes().rbegin()->keys_hash(), source.digest().keys);
    follow();
    EXPECT_TRUE(read().changes().empty());
  }
}

TEST_F(change_feed, keeps_compacted_events_for_an_active_client) {
  follow();
  put();
  put();
  compact();
  follow();
  EXPECT_EQ(replica.store().compacted(), 3);
}

TEST_F(change_feed, reads_dropped_events_from_the_history_until_it_is_compacted) {
  follow();
  put(std::string(3 * journal_bytes, 'v'));
  put();
  EXPECT_EQ(read().next().revision(), 3);
  EXPECT_EQ(read().changes_size(), 3);
  compact();
  EXPECT_EQ(read().outcome(), ChangesResponse::GAP);
}

TEST_F(change_feed, reports_a_gap_after_dropping_records) {
  follow();
  put();
  source.put(family::v2, "large", std::string(journal_bytes, 'v'));
  commit();
  EXPECT_EQ(read().outcome(), ChangesResponse::GAP);
  EXPECT_TRUE(read().changes().empty());
  position = read().next();
  EXPECT_EQ(read().outcome(), ChangesResponse::OK);
}

TEST_F(change_feed, rejects_positions_of_other_histories) {
  end_entry(mvcc::change_journal::lineage{2, 4});
  put();
  follow();
  const auto valid = position;
  for (const auto* field : {"cluster_id: 9", "bootstrap_id: 9", "members_hash: 3", "index: 9",
                            "revision: 9", "revision: -1", "index: 1 members_hash: 3"}) {
    position = valid;
    position.MergeFrom(test::parse<troupepb::Position>(field));
    EXPECT_EQ(read().outcome(), ChangesResponse::DIVERGED) << field;
  }
}

TEST_F(change_feed, skips_changes_that_a_base_contains) {
  put();
  source.put(family::auth, "before", "");
  commit();
  const auto base = read().next();
  source.put(family::auth, "after", "");
  commit();
  put();
  std::vector<bool> kept;
  for (const auto page = read(); const auto& change : page.changes())
    kept.push_back(is_after(change, base));
  EXPECT_THAT(kept, testing::ElementsAre(false, false, true, true, true));
}

TEST_F(change_feed, bumps_the_revision_after_the_replay) {
  put("old");
  put("new");
  follow();
  replica.finish({.bump_revision = 100, .mark_compacted = true});
  const mvcc::store restored{replica_engine};
  EXPECT_EQ(restored.compacted(), 103);
  EXPECT_EQ(restored.digest(), mvcc::state_digest{.keys = source.digest().keys});
  std::optional<mvcc::key_value> found;
  ASSERT_EQ(restored.snapshot()->get("k", 103, found), errc::none);
  EXPECT_EQ(found.value().value, "new");
}

TEST_F(change_feed, creates_unknown_leases_of_live_keys) {
  for (const std::int64_t lease : {5, 6, -1})
    source.begin()->put(std::to_string(lease), "v", {lease}, false);
  source.put(family::lease, mvcc::lease_key({7}), lease_granted({7}, 9).value());
  commit();
  follow();
  auto replacement = test::parse<Change>("revision: 4 cleared: LEASE");
  *replacement.add_records() = lease_granted({6}, 9);
  replica.apply(replacement);
  replica.finish({});
  std::vector<std::string> leases;
  replica_engine.latest().visit(family::lease, "l", "m", [&](auto, std::string_view record) {
    leases.emplace_back(record);
    return true;
  });
  EXPECT_THAT(leases,
              testing::ElementsAre(lease_granted({5}, 60).value(), lease_granted({6}, 9).value(),
                                   lease_granted({-1}, 60).value()));
}

TEST_F(change_feed, keeps_events_until_twice_its_limit_was_added_without_a_read) {
  const auto has_newest_after = [&](int puts) {
    for (source.journal().begin_read(); puts > 0; --puts)
      put(std::string(journal_bytes / 5, 'v'));
    std::string change;
    return source.journal().find_events(source.revision(), change);
  };
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(has_newest_after(8));
  std::string change;
  EXPECT_TRUE(source.journal().find_events(source.revision() - 3, change));
  EXPECT_FALSE(source.journal().find_events(source.revision() - 5, change));
  EXPECT_FALSE(has_newest_after(11));
}

TEST_F(change_feed, keeps_more_records_for_an_active_client_and_each_only_once) {
  for (const bool is_active : {false, true}) {
    if (is_active)
      source.journal().begin_read();
    const auto before = index;
    for (int i = 0; i < 2; ++i) {
      source.put(family::v2, "k", std::string(journal_bytes / 5, 'v'));
      commit();
      commit();
    }
    EXPECT_EQ(source.journal().find_after(before).has_value(), is_active);
    EXPECT_EQ(source.journal().find_after(before + 2).value().next.value().after.index, before + 3);
  }
}

TEST_F(change_feed, replays_the_stamp_of_a_revision_and_a_raised_feature_level) {
  follow();
  source.raise_feature_level(8);
  source.put(family::member, "not replayed", "");
  commit();
  follow();
  source.set_stamp("stamp");
  put();
  EXPECT_EQ(read().changes(0).stamp(), "stamp");
}

TEST(change_replay, rejects_changes_that_do_not_continue_the_store) {
  for (const auto* text : {
         "revision: 2",
         "revision: 3 events { kv { key: 'k' create_revision: 3 mod_revision: 3 version: 1 } }",
         "revision: 2 events { kv { key: 'k' create_revision: 2 mod_revision: 2 version: 2 } }",
         "revision: 2 events { kv { create_revision: 2 mod_revision: 2 version: 1 } }",
         "revision: 2 events { type: DELETE kv { key: 'k' mod_revision: 2 } }",
         "revision: 1 keys_hash: 1",
         "revision: 1 compact_revision: 2",
         "revision: 1 feature_level: 1000",
         "revision: 1 records { family: 9 key: 'k' }",
         "revision: 1 records { family: LEASE key: 'a12345678k' }",
       }) {
    storage::memory_engine engine;
    EXPECT_THROW(replayer{engine}.apply(test::parse<Change>(text)), storage::storage_error) << text;
  }
}

} // namespace
} // namespace troupe::changes
