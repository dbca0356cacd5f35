#include "test/actors/client/api/conformance.hpp"

#include <atomic>
#include <caf/all.hpp>
#include <future>
#include <troupe/cache.hpp>
#include <troupe/client_actor.hpp>

namespace troupe::conformance {

namespace {

class caches : public suite {
protected:
  template <class Value>
  static Value await(std::promise<Value>& promise) {
    auto future = promise.get_future();
    if (future.wait_for(deadline) != std::future_status::ready)
      throw std::runtime_error{"no callback ran"};
    return future.get();
  }

  template <class Message>
  Message next_message() {
    std::optional<Message> result;
    self->receive([&](const Message& message) { result = message; }, caf::after(deadline) >> [] {});
    return result.value();
  }

  kv::key_range keys = kv::prefix(key("in/"));
  std::string a = key("in/a"), b = key("in/b");
  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor self{system};
};

TEST_F(caches, read_what_the_store_has_at_a_known_revision) {
  store.put(a, "1");
  const cache copy{store, keys};
  const auto first = copy.get(a);
  EXPECT_EQ(first.found, store.get(a));
  store.commit(kv::txn{}.then(kv::erase{a}, kv::put{b, "2"}));
  const auto synced = copy.sync();
  EXPECT_EQ(copy.list().entries, store.call(kv::range{keys}).entries);
  EXPECT_FALSE(copy.get(a).found);
  EXPECT_EQ(copy.get(a, first.revision).found, first.found);
  EXPECT_THAT([&] { copy.get(a, 1); }, fails_with(kv::error_code::compacted));
  EXPECT_THAT([&] { copy.get(a, synced + 1000); }, fails_with(kv::error_code::future_revision));
  EXPECT_THAT([&] { copy.get(key("out")); }, fails_with(kv::error_code::invalid_argument));
  EXPECT_THAT([&] { return cache(store, ""); }, fails_with(kv::error_code::invalid_argument));
}

TEST_F(caches, wait_for_the_revision_of_a_write_to_other_keys) {
  const cache copy{store, keys};
  const auto revision = store.put(key("out"), "");
  EXPECT_TRUE(copy.wait_for(revision, deadline));
  EXPECT_GE(copy.list().revision, revision);
  EXPECT_FALSE(copy.wait_for(revision + 1000, 1ms));
}

TEST_F(caches, end_when_their_keys_do_not_fit) {
  const cache_options small{.max_bytes = 10'000};
  const cache copy{store, keys, small};
  std::promise<kv::error_code> ended;
  const auto listening =
    copy.subscribe([](const auto&) {}, [&](const auto& why) { ended.set_value(why.code()); });
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(copy.wait_for(store.put(a, std::string(6000, 'v')), deadline));
  store.put(b, std::string(6000, 'v'));
  EXPECT_EQ(await(ended), kv::error_code::too_large);
  EXPECT_THAT([&] { copy.get(a); }, fails_with(kv::error_code::too_large));
  EXPECT_THAT([&] { return cache(store, keys, small); }, fails_with(kv::error_code::too_large));
}

TEST_F(caches, stay_current_while_a_callback_blocks_and_then_send_it_a_reset) {
  const cache copy{store, keys, {.history_bytes = 0}};
  std::promise<void> entered, released;
  std::promise<kv::changes> second;
  const auto listening = copy.subscribe([&](const kv::changes& update) {
    if (!update.events.empty())
      return second.set_value(update);
    entered.set_value();
    await(released);
  });
  await(entered);
  for (const auto* value : {"1", "2", "3"})
    EXPECT_TRUE(copy.wait_for(store.put(a, value), deadline));
  released.set_value();
  const auto update = await(second);
  EXPECT_TRUE(update.reset);
  EXPECT_EQ(update.events.at(0).current.value, "3");
}

TEST_F(caches, report_the_exception_of_a_callback) {
  std::promise<std::string> ended;
  const auto listening =
    cache{store, keys}.subscribe([](const auto&) { throw std::runtime_error{"bad setting"}; },
                                 [&](const kv::error& why) { ended.set_value(why.what()); });
  EXPECT_THAT(await(ended), testing::HasSubstr("bad setting"));
}

TEST_F(caches, subscription_waits_for_its_callback_unless_that_destroys_it) {
  std::promise<void> entered, assigned, destroyed;
  std::atomic<bool> returned = false;
  auto listening = cache{store, keys}.subscribe([&](const auto&) {
    entered.set_value();
    store.put(key("out"), "takes a while");
    returned = true;
  });
  await(entered);
  listening = {};
  EXPECT_TRUE(returned);

  listening = cache{connect(), keys}.subscribe([&](const auto&) {
    await(assigned);
    listening = {};
    std::exchange(destroyed, {}).set_value();
  });
  const auto done = destroyed.get_future();
  assigned.set_value();
  EXPECT_EQ(done.wait_for(deadline), std::future_status::ready);
}

TEST_F(caches, notify_an_actor_until_they_are_destroyed) {
  store.put(a, "1");
  {
    const cache copy{store, keys};
    const auto id = copy.notify(caf::actor{self});
    store.erase(a);
    const auto first = next_message<kv::changes>();
    EXPECT_TRUE(first.reset && first.subscription == id);
    const auto event = next_message<kv::changes>().events.at(0);
    EXPECT_TRUE(event.deleted);
    EXPECT_EQ(event.previous, first.events.at(0).current);
  }
  EXPECT_EQ(next_message<kv::subscription_ended>().reason.code(), kv::error_code::canceled);
}

} // namespace

} // namespace troupe::conformance
