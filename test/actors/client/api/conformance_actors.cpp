#include "test/actors/client/api/conformance.hpp"

#include <caf/all.hpp>
#include <troupe/client_actor.hpp>

namespace troupe::conformance {

namespace {

/// Sends a request and returns its result. @throws kv::error
template <class Result, class Request>
Result ask(caf::scoped_actor& self, const client_actor& store, Request request) {
  std::optional<Result> result;
  caf::error failure;
  self->request(with_recipes(store), deadline, std::move(request))
    .receive([&](Result& response) { result = std::move(response); },
             [&](caf::error& error) { failure = std::move(error); });
  if (!result)
    throw kv::to_error(failure);
  return *std::move(result);
}

template <class Message>
Message receive(caf::scoped_actor& self) {
  std::optional<Message> result;
  self->receive([&](Message& message) { result = std::move(message); },
                caf::after(deadline) >> [] {});
  return std::move(result).value();
}

class actors : public suite {
protected:
  void await_deletion(const std::string& name) {
    EXPECT_TRUE(store.call(kv::wait_barrier{name, deadline}));
  }

  caf::actor_system_config config;
  caf::actor_system system{config};
  client_actor handle = spawn_client(system, store);
  caf::scoped_actor self{system};
};

TEST_F(actors, request_then_from_an_event_based_actor) {
  // CAF binds a null reference if it spawns a function without arguments, which UBSan reports.
  const auto body = [store = handle, name = key()](caf::event_based_actor* user,
                                                   const caf::actor& test) {
    user->request(store, caf::infinite, kv::put{name, "1"}).then([=](const kv::put_result& put) {
      user->request(store, caf::infinite, kv::get{name, put.revision})
        .then([=](const kv::get_result& get) { user->send(test, get.found.value().value); });
    });
  };
  system.spawn(body, caf::actor{self});
  EXPECT_EQ(receive<std::string>(self), "1");
}

TEST_F(actors, errors_keep_their_code_and_outcome) {
  EXPECT_THAT([&] { ask<kv::put_result>(self, handle, kv::put{key(), "", lease_id{7}}); },
              fails_with(kv::error_code::lease_not_found));
  const auto timeout = kv::to_error(caf::sec::request_timeout);
  EXPECT_EQ(timeout.code(), kv::error_code::timeout);
  EXPECT_EQ(timeout.outcome(), kv::outcome::unknown);
  EXPECT_STREQ(timeout.what(), "CAF: request_timeout");
}

TEST_F(actors, get_the_next_update_only_after_handling_the_last) {
  const auto id = ask<kv::subscription_id>(self, handle, kv::watch{key()});
  auto other = store.watch(key());
  store.put(key(), "1");
  caf::response_promise handled;
  self->receive([&](const kv::changes& update) {
    EXPECT_EQ(update.subscription, id);
    handled = self->make_response_promise();
    return caf::delegated<void>{};
  });
  store.put(key(), "2");
  store.put(key(), "3");
  read_events(other, 3);
  ask<kv::get_result>(self, handle, kv::get{key()});
  EXPECT_EQ(self->peek_at_next_mailbox_element(), nullptr);
  handled.deliver(caf::unit);
  for (std::int64_t version = 1; version < 3;)
    for (const auto update = receive<kv::changes>(self); const auto& event : update.events)
      EXPECT_EQ(event.current.version, ++version);
  ask<kv::done>(self, handle, kv::unsubscribe{id});
}

TEST_F(actors, learn_why_a_subscription_ended) {
  store.call(kv::compact{store.put(key(), "1")});
  const auto id = ask<kv::subscription_id>(self, handle, kv::watch{key(), 1});
  const auto ended = receive<kv::subscription_ended>(self);
  EXPECT_EQ(ended.subscription, id);
  EXPECT_EQ(ended.reason.code(), kv::error_code::compacted);
}

TEST_F(actors, release_their_leases_and_locks_when_they_exit) {
  {
    caf::scoped_actor owner{system};
    store.put(key("service"), "", ask<kv::granted>(owner, handle, kv::grant{600s}).id);
    ask<kv::acquired>(owner, handle, kv::lock{key("lock"), 600s});
    ask<kv::subscription_id>(owner, handle, kv::follow{key("service")});
    owner->send(handle, kv::lock{key("lock"), 600s});
    owner->send(handle, kv::wait_barrier{key("service")});
    EXPECT_THAT([&] { ask<kv::acquired>(self, handle, kv::lock{key("lock"), 600s, 0ms}); },
                fails_with(kv::error_code::timeout));
  }
  await_deletion(key("service"));
  EXPECT_TRUE(store.try_lock(key("lock"), deadline).has_value());
}

TEST_F(actors, are_notified_of_a_lost_lock_but_not_of_their_own_release) {
  const auto first = ask<kv::acquired>(self, handle, kv::campaign{key("a"), "me"});
  ask<kv::done>(self, handle, kv::release{first.lease});
  EXPECT_EQ(store.get(first.key), std::nullopt);
  const auto second = ask<kv::acquired>(self, handle, kv::lock{key("b")});
  store.erase(second.key);
  const auto lost = receive<kv::lease_lost>(self);
  EXPECT_EQ(lost.lease, second.lease);
  EXPECT_EQ(lost.reason.code(), kv::error_code::lock_lost);
}

TEST_F(actors, are_notified_when_the_client_actor_is_killed) {
  const auto lease = ask<kv::granted>(self, handle, kv::grant{});
  self->send_exit(handle, caf::exit_reason::user_shutdown);
  EXPECT_EQ(receive<kv::lease_lost>(self).lease, lease.id);
}

TEST_F(actors, exit_returns_a_claimed_item_unless_an_acknowledgement_was_sent) {
  const auto added = ask<kv::enqueued>(self, handle, kv::enqueue{key("jobs")});
  for (const bool acknowledges : {false, true}) {
    caf::scoped_actor worker{system};
    const auto job = ask<kv::claimed>(worker, handle, kv::claim{key("jobs"), 600s});
    EXPECT_EQ(job.item.key, added.key);
    if (acknowledges)
      worker->send(with_recipes(handle), kv::acknowledge{job});
  }
  await_deletion(added.key);
}

} // namespace

} // namespace troupe::conformance
