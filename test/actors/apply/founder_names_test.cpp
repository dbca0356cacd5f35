// Each founder makes the first configuration from its own flags, so the names in it may differ.
#include "actors/apply/compare/comparison_core.hpp"
#include "actors/storage/store_core.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/requests/membership.hpp"

#include <gtest/gtest.h>

namespace troupe::apply {
namespace {

configuration founders_named(const std::string& prefix) {
  configuration result;
  for (const std::uint64_t id : {1U, 2U})
    result.members[{id}] = {.peer_urls = {"http://m" + std::to_string(id)},
                            .name = prefix + std::to_string(id)};
  return result;
}

struct founder_state {
  /// Each of the three returns the hash of the records after the entry.
  std::uint64_t execute(entry_kind kind, blob payload) {
    store_batch batch;
    batch.entries.push_back({{{{1}, store.applied().index + 1}, kind, {}, std::move(payload)}});
    return core.execute(std::move(batch)).marks.back().records;
  }

  std::uint64_t configure(const std::string& prefix) {
    return execute(entry_kind::configuration, encode(founders_named(prefix)));
  }

  std::uint64_t raise(std::uint32_t level) {
    return execute(entry_kind::command, encode_raise_feature_level(level));
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  store_core core{store, {{11}, {1}, {1}}};
};

struct founder_names : testing::Test {
  founder_state a;
  founder_state b;
};

TEST_F(founder_names, leave_the_hash_when_the_level_rises) {
  EXPECT_NE(a.configure("a"), b.configure("b"));
  EXPECT_NE(a.raise(3), b.raise(3)) << "as in earlier releases";
  EXPECT_EQ(a.raise(4), b.raise(4));
  EXPECT_EQ(a.store.digest().records, 209418356202587537U) << "the hash is part of the format";
  EXPECT_EQ(a.configure("a"), b.configure("a"));
}

TEST_F(founder_names, do_not_enter_the_hash_of_a_restored_state) {
  EXPECT_EQ(a.raise(4), b.raise(4));
  EXPECT_EQ(a.configure("a"), b.configure("b"));
  EXPECT_EQ(a.configure("a"), b.configure("a"));
}

TEST_F(founder_names, do_not_replace_a_published_name) {
  a.configure("a");
  a.raise(4);
  record::PublishMember published;
  published.set_member_id(2);
  published.set_name("own");
  published.add_client_urls("http://client");
  apply_publication(a.store, published);
  a.configure("a");
  EXPECT_EQ(applied_members(a.store, {11}).published.at({2}).name, "own");
}

TEST_F(founder_names, rehash_keeps_a_real_difference) {
  using storage::family;
  for (const auto where : {family::lease, family::auth, family::meta, family::v2}) {
    founder_state diverged;
    diverged.store.put(where, "extra", "record");
    EXPECT_NE(diverged.raise(4), a.raise(4)) << storage::name(where);
  }
}

TEST_F(founder_names, records_are_compared_only_for_entries_after_the_rehash) {
  compare::comparison_core core{{1}};
  core.on(founders_named("a"));
  core.on(raft_status{.leader = {1}});
  const auto raises_alarm = [&](std::uint64_t index) {
    compare::comparison_output out;
    core.on(state_mark{{{1}, {index}}, 7, 100}, out);
    core.on(state_mark_v1{{2}, {{{1}, {index}}, 7, 200}}, out);
    return out.alarm.has_value();
  };
  core.on(applied{.upto = {{1}, {3}}, .feature_level = 3});
  EXPECT_FALSE(raises_alarm(3));
  core.on(applied{.upto = {{1}, {5}}, .feature_level = 4});
  EXPECT_FALSE(raises_alarm(4));
  EXPECT_TRUE(raises_alarm(5));
}

} // namespace
} // namespace troupe::apply
