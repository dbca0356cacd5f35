#include "test/actors/client/api/conformance.hpp"

#include <future>
#include <tuple>

namespace troupe::conformance {

namespace {

class leases : public suite {};
class locks : public suite {};

TEST_F(leases, outlive_their_ttl_while_held) {
  // The lease of the abandoned client was granted later, so its expiry shows that the TTL has
  // passed.
  auto held = store.grant(5s);
  store.put(key("held"), "", held.id());
  auto watch = store.watch(kv::prefix(key()));
  store.put(key("abandoned"), "", store.call(kv::create_lease{6s}).id);
  std::vector<kv::event> deletions;
  while (deletions.empty())
    std::ranges::copy_if(read_events(watch, 1), std::back_inserter(deletions), &kv::event::deleted);
  EXPECT_EQ(deletions[0].current.key, key("abandoned"));
  EXPECT_TRUE(held.alive());
  held.release();
  EXPECT_FALSE(held.alive());
  EXPECT_EQ(store.get(key("held")), std::nullopt);
}

TEST_F(leases, are_revoked_with_their_last_copy) {
  std::optional copy = store.grant();
  store.put(key(), "", kv::lease{*copy}.id());
  EXPECT_NE(store.get(key()), std::nullopt);
  copy.reset();
  EXPECT_EQ(store.get(key()), std::nullopt);
}

TEST_F(leases, report_a_revocation_by_another_client) {
  auto lease = store.grant(3s);
  EXPECT_FALSE(lease.wait_until_lost(0ms));
  connect().call(kv::release{lease.id()});
  EXPECT_TRUE(lease.wait_until_lost(deadline));
  EXPECT_NO_THROW(lease.release());
}

TEST_F(leases, end_at_once_when_their_client_releases_them_by_id) {
  const auto lease = store.grant(600s);
  store.put(key(), "", lease.id());
  store.call(kv::release{lease.id()});
  EXPECT_FALSE(lease.alive());
}

// NOLINTBEGIN(bugprone-use-after-move,clang-analyzer-cplusplus.Move)
TEST_F(locks, handles_that_were_moved_from_do_not_crash) {
  auto lock = store.lock(key());
  auto watch = store.watch(key());
  const auto kept = std::tuple{std::move(lock), std::move(watch), std::move(store)};
  EXPECT_FALSE(lock.alive());
  EXPECT_TRUE(lock.wait_until_lost());
  lock.release();
  EXPECT_TRUE(std::get<0>(kept).alive());
  const auto is_refused = fails_with(kv::error_code::invalid_argument);
  EXPECT_THAT([&] { lock.guard(); }, is_refused);
  EXPECT_THAT([&] { watch.next(); }, is_refused);
  EXPECT_THAT([&] { store.get(key()); }, is_refused);
  EXPECT_THAT([&] { store.watch(key()); }, is_refused);
  EXPECT_THAT([&] { return store.grant(); }, is_refused);
}
// NOLINTEND(bugprone-use-after-move,clang-analyzer-cplusplus.Move)

TEST_F(locks, exclude_each_other_with_growing_tokens) {
  store.put(key("tokens"), "0");
  const auto work = [&, name = key("lock"), tokens = key("tokens")] {
    for (int i = 0; i < 5; ++i) {
      const auto lock = store.lock(name);
      const auto last = store.get(tokens).value();
      EXPECT_GT(lock.fencing_token(), std::stoll(last.value));
      EXPECT_TRUE(store
                    .commit(kv::txn{}
                              .when(lock.guard(), kv::version(tokens) == last.version)
                              .then(kv::put{tokens, std::to_string(lock.fencing_token())}))
                    .succeeded);
    }
  };
  std::array workers{std::async(std::launch::async, work), std::async(std::launch::async, work),
                     std::async(std::launch::async, work)};
  for (auto& worker : workers)
    worker.get();
  EXPECT_EQ(store.get(key("tokens"))->version, 16);
}

TEST_F(locks, try_lock_leaves_no_key_behind) {
  auto first = store.try_lock(key("lock")).value();
  EXPECT_FALSE(store.try_lock(key("lock")).has_value());
  EXPECT_FALSE(store.try_lock(key("lock"), 100ms).has_value());
  EXPECT_EQ(store.call(kv::range{kv::prefix(key())}).count, 1);
  first.release();
  EXPECT_TRUE(store.try_lock(key("lock")).has_value());
}

TEST_F(locks, fence_off_a_holder_whose_key_is_deleted) {
  auto lock = store.lock(key("lock"), 600s);
  store.put(key("leased"), "", lock.id());
  store.erase(lock.key());
  EXPECT_TRUE(lock.wait_until_lost(deadline));
  EXPECT_TRUE(store.call(kv::wait_barrier{key("leased"), deadline}));
  EXPECT_FALSE(store.commit(kv::txn{}.when(lock.guard())).succeeded);
  EXPECT_THAT([&] { lock.proclaim("late"); }, fails_with(kv::error_code::lock_lost));
  EXPECT_GT(store.lock(key("lock")).fencing_token(), lock.fencing_token());
}

TEST_F(locks, election_reports_each_leader) {
  const auto name = key("election");
  auto observer = store.subscribe(kv::observe_election{name});
  const auto await_leader = [&](const std::string& value) {
    for (;;)
      if (const auto leader = observer.next(deadline).value().leader;
          leader && leader->value == value)
        return *leader;
  };
  EXPECT_EQ(observer.next(deadline).value().leader, std::nullopt);
  auto first = store.campaign(name, "first");
  auto second = std::async(std::launch::async, [&] { return store.campaign(name, "second"); });
  EXPECT_EQ(await_leader("first").create_revision, first.fencing_token());
  first.proclaim("again");
  await_leader("again");
  first.release();
  const auto leader = await_leader("second");
  EXPECT_EQ(store.call(kv::get_election{name}).leader, leader);
  EXPECT_EQ(second.get().key(), leader.key);
}

TEST_F(locks, barrier_blocks_until_it_is_opened) {
  const auto barrier = key();
  EXPECT_TRUE(store.call(kv::wait_barrier{barrier, 0ms}));
  EXPECT_TRUE(store.call(kv::hold_barrier{barrier}));
  EXPECT_FALSE(store.call(kv::hold_barrier{barrier}));
  auto waiter =
    std::async(std::launch::async, [&] { return store.call(kv::wait_barrier{barrier}); });
  EXPECT_FALSE(store.call(kv::wait_barrier{barrier, 100ms}));
  EXPECT_EQ(waiter.wait_for(0s), std::future_status::timeout);
  store.erase(barrier);
  EXPECT_TRUE(waiter.get());
}

} // namespace

} // namespace troupe::conformance
