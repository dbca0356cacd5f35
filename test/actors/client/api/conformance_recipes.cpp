#include "test/actors/client/api/conformance.hpp"

#include <atomic>
#include <future>

namespace troupe::conformance {

namespace {

class recipes : public suite {
protected:
  /// Starts a request, and waits until it has created its key.
  template <class Request>
  auto join(Request request) {
    request.max_wait = deadline;
    auto watch = store.watch(kv::prefix(name + "/"));
    auto result =
      std::async(std::launch::async, [this, request] { return store.acquire(request); });
    read_events(watch, 1);
    return result;
  }

  static void in_threads(int count, const std::function<void()>& work) {
    std::vector<std::future<void>> threads(count);
    for (auto& thread : threads)
      thread = std::async(std::launch::async, work);
    for (auto& thread : threads)
      thread.get();
  }

  std::vector<kv::entry> entries() const {
    return store.call(kv::range{kv::prefix(name + "/")}).entries;
  }

  const std::string name = key("name");
};

TEST_F(recipes, reject_bad_arguments) {
  const auto is_refused = fails_with(kv::error_code::invalid_argument);
  EXPECT_THAT([&] { return store.acquire(kv::semaphore{name}); }, is_refused);
  EXPECT_THAT(([&] { return store.acquire(kv::enter_barrier{name, -1}); }), is_refused);
  EXPECT_THAT([&] { return store.try_acquire(kv::read_lock{}, 0s); }, is_refused);
  EXPECT_THAT([&] { return store.acquire(kv::claim{}); }, is_refused);
  EXPECT_THAT([&] { store.call(kv::enqueue{}); }, is_refused);
}

TEST_F(recipes, only_readers_and_equal_semaphores_share_a_name) {
  const auto take = [&](int mode) {
    if (mode == 0)
      return store.try_lock(name);
    if (mode == 1)
      return store.try_acquire(kv::write_lock{name}, 0s);
    if (mode == 2)
      return store.try_acquire(kv::read_lock{name}, 0s);
    return store.try_acquire(kv::semaphore{name, mode}, 0s);
  };
  for (const int first : {0, 1, 2, 3, 30}) {
    auto held = take(first).value();
    for (const int second : {0, 1, 2, 3, 30})
      EXPECT_EQ(take(second).has_value(), first == second && first >= 2) << first << ' ' << second;
    held.release();
  }
}

TEST_F(recipes, any_holder_frees_a_permit_for_the_oldest_waiter) {
  const kv::semaphore two{.name = name, .permits = 2, .max_wait = 50ms};
  auto first = store.acquire(two);
  const auto second = store.acquire(two);
  auto third = join(two);
  auto fourth = join(two);
  EXPECT_THAT([&] { return store.acquire(two); }, fails_with(kv::error_code::timeout));
  first.release();
  auto held = third.get();
  EXPECT_FALSE(store.commit(kv::txn{}.when(first.guard())).succeeded);
  EXPECT_EQ(fourth.wait_for(0s), std::future_status::timeout);
  held.release();
  EXPECT_TRUE(fourth.get().alive());
}

TEST_F(recipes, semaphore_counts_more_predecessors_than_one_read_returns) {
  const auto group = name + "/permits/2/";
  store.commit(kv::txn{}.then(kv::put{group + "a"}, kv::put{group + "b"}));
  kv::txn others;
  for (int i = 0; i < 100; ++i)
    others.then(kv::put{group + "x" + std::to_string(i)});
  store.commit(others);
  auto waiter = join(kv::semaphore{name, 2});
  store.erase(kv::prefix(group + "x"));
  EXPECT_EQ(waiter.wait_for(100ms), std::future_status::timeout);
  store.erase(group + "a");
  EXPECT_TRUE(waiter.get().alive());
}

TEST_F(recipes, barrier_is_reusable_despite_a_stale_ready_key) {
  store.put(name + "/ready", "");
  EXPECT_FALSE(store.try_acquire(kv::enter_barrier{name, 3}, 50ms));
  std::atomic<int> arrived = 0;
  std::atomic<int> finished = 0;
  in_threads(3, [&] {
    for (int round = 1; round <= 5; ++round) {
      ++arrived;
      auto held = store.try_acquire(kv::enter_barrier{name, 3}, deadline).value();
      EXPECT_EQ(arrived, 3 * round);
      ++finished;
      EXPECT_TRUE(held.leave(deadline));
      EXPECT_EQ(finished, 3 * round);
    }
  });
  EXPECT_THAT(entries(), testing::IsEmpty());
}

TEST_F(recipes, barrier_refuses_surplus_and_late_participants) {
  const kv::enter_barrier pair{name, 2};
  auto waiter = join(pair);
  auto second = store.acquire(pair);
  auto first = waiter.get();
  EXPECT_THAT([&] { return store.acquire(pair); }, fails_with(kv::error_code::overloaded));
  EXPECT_FALSE(second.leave(0s));
  EXPECT_THAT([&] { return store.acquire(pair); }, fails_with(kv::error_code::overloaded));
  EXPECT_TRUE(first.leave(0s));
}

TEST_F(recipes, barrier_reports_a_waiter_whose_key_is_deleted) {
  const auto waiter = join(kv::enter_barrier{name, 2}).share();
  store.erase(kv::prefix(name));
  EXPECT_THAT([&] { waiter.get(); }, fails_with(kv::error_code::lock_lost));
}

TEST_F(recipes, queue_delivers_in_order_behind_many_claims) {
  for (int i = 0; i < 20; ++i)
    store.call(kv::enqueue{name, std::to_string(i)});
  std::vector<kv::held_item> held;
  for (int i = 0; i < 20; ++i) {
    held.push_back(store.try_acquire(kv::claim{name}, 0s).value());
    EXPECT_EQ(held.back().item().value, std::to_string(i));
  }
  EXPECT_FALSE(store.try_acquire(kv::claim{name}, 50ms));
}

TEST_F(recipes, lost_claim_is_delivered_again_and_cannot_be_acknowledged) {
  const auto added = store.call(kv::enqueue{name, "job"});
  auto first = store.acquire(kv::claim{name});
  connect().call(kv::release{first.id()});
  EXPECT_TRUE(first.wait_until_lost(deadline));
  auto second = store.acquire(kv::claim{name});
  EXPECT_EQ(second.item().key, added.key);
  EXPECT_GT(second.fencing_token(), first.fencing_token());
  const kv::put result{key("result")};
  EXPECT_THAT([&] { first.acknowledge({result}); }, fails_with(kv::error_code::lock_lost));
  second.acknowledge({result});
  EXPECT_THAT([&] { second.acknowledge({result}); }, fails_with(kv::error_code::lock_lost));
  EXPECT_EQ(store.get(result.key).value().version, 1);
  EXPECT_THAT(entries(), testing::IsEmpty());
}

TEST_F(recipes, withdrawn_item_cannot_be_acknowledged) {
  store.call(kv::enqueue{name});
  auto job = store.acquire(kv::claim{name, 600s});
  store.erase(job.item().key);
  EXPECT_THAT([&] { job.acknowledge(); }, fails_with(kv::error_code::lock_lost));
  EXPECT_TRUE(store.call(kv::wait_barrier{job.key(), deadline}));
}

TEST_F(recipes, concurrent_workers_get_distinct_items) {
  in_threads(12, [&] {
    store.call(kv::enqueue{name});
    store.try_acquire(kv::claim{name}, deadline).value().acknowledge();
  });
  EXPECT_THAT(entries(), testing::IsEmpty());
}

} // namespace

} // namespace troupe::conformance
