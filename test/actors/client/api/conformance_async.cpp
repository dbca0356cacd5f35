#include "test/actors/client/api/conformance.hpp"

#include <array>
#include <future>
#include <thread>

namespace troupe::conformance {
namespace {

using testing::Contains;
using testing::ElementsAre;
using enum kv::error_code;

class async_suite : public suite {
protected:
  std::int64_t contenders() {
    return store.call(kv::range{kv::prefix(key("e/"))}).count;
  }
};

using futures = async_suite;
using existing_leases = async_suite;
using administration = async_suite;

/// A coroutine that its owner starts. If it started by itself, GCC 16's code would update its frame
/// while a callback thread resumes it.
struct test_task {
  struct promise_type {
    test_task get_return_object() {
      return {std::coroutine_handle<promise_type>::from_promise(*this)};
    }

    static std::suspend_always initial_suspend() {
      return {};
    }

    static std::suspend_never final_suspend() noexcept {
      return {};
    }

    void return_void() {}

    void unhandled_exception() {
      ADD_FAILURE() << "the coroutine threw";
    }
  };

  /// Valid until the coroutine has returned.
  std::coroutine_handle<> handle;
};

test_task copy_first_change(client store, std::string from, std::promise<std::string> copied) {
  auto watch = co_await store.async(kv::watch{from});
  co_await store.async(kv::put{from, "value"});
  auto update = co_await watch.async_next();
  try {
    co_await store.async(kv::put{});
  } catch (const kv::error&) {
    copied.set_value(update.events.at(0).current.value);
  }
}

test_task lead(client store, std::string name) {
  const auto leader = co_await store.async(kv::campaign{name});
  ADD_FAILURE() << "a destroyed coroutine leads";
}

TEST_F(futures, run_many_calls_at_once) {
  std::vector<kv::future<kv::put_result>> puts;
  puts.reserve(200);
  for (int i = 0; i < 200; ++i)
    puts.push_back(store.async(kv::put{key(std::to_string(i))}));
  for (auto& put : puts)
    EXPECT_GT(put.get().revision, 0);
  EXPECT_THAT([&] { puts[0].get(); }, fails_with(invalid_argument));
  EXPECT_EQ(store.call(kv::range{kv::prefix(key())}).count, 200);
}

TEST_F(futures, callback_may_block_and_outlive_its_client) {
  std::promise<std::string> read;
  auto value = read.get_future();
  connect().async(kv::put{key(), "a"}, [other = store, name = key(), read = std::move(read)](
                                         const kv::expected<kv::put_result>& put) mutable {
    read.set_value(put ? other.get(name).value().value : put.error().what());
  });
  EXPECT_EQ(value.get(), "a");
}

TEST_F(futures, resume_a_coroutine) {
  std::promise<std::string> copied;
  auto value = copied.get_future();
  copy_first_change(store, key(), std::move(copied)).handle.resume();
  EXPECT_EQ(value.get(), "value");
}

TEST_F(futures, send_nothing_after_a_request_to_stop) {
  std::stop_source source;
  source.request_stop();
  const kv::call_options stopped{source.get_token()};
  EXPECT_THAT([&] { store.put(key(), "", {}, stopped); }, fails_with(canceled));
  EXPECT_THAT([&] { store.watch(key(), 0, stopped); }, fails_with(canceled));
  EXPECT_THAT([&] { std::ignore = store.grant(5s, stopped); }, fails_with(canceled));
  EXPECT_EQ(store.get(key()), std::nullopt);
}

TEST_F(futures, canceled_campaign_leaves_the_queue_and_never_leads) {
  auto leader = store.campaign(key("e"), "first");
  const auto registration = store.grant();
  for (const auto lease : {lease_id{}, registration.id()}) {
    const kv::campaign request{.name = key("e"), .value = "second", .lease = lease};
    std::jthread standby{[&](const std::stop_token& stop) {
      EXPECT_THAT([&] { store.call(request, {stop}); }, fails_with(canceled));
    }};
    const auto coroutine = lead(store, key("e"));
    coroutine.handle.resume();
    std::optional dropped = store.async(request);
    ASSERT_TRUE(eventually([&] { return contenders() == 4; }));
    standby = {};
    coroutine.handle.destroy();
    dropped.reset();
    EXPECT_THAT([&] { store.call(request, {.timeout = 500ms}); }, testing::Throws<kv::error>());
    ASSERT_TRUE(eventually([&] { return contenders() == 1; }));
  }
  leader.release();
  EXPECT_EQ(store.call(kv::get_election{key("e")}).leader, std::nullopt);
  EXPECT_TRUE(registration.alive());
}

TEST_F(futures, every_wait_can_be_stopped) {
  auto watch = store.watch(key("quiet"));
  const auto lease = store.grant();
  const cache copy{store, key("quiet")};
  store.call(kv::hold_barrier{key("barrier")});
  using token = const std::stop_token&;
  std::vector<std::jthread> waits;
  waits.emplace_back(
    [&](token stop) { EXPECT_THAT([&] { watch.next(stop); }, fails_with(canceled)); });
  waits.emplace_back([&](token stop) { EXPECT_FALSE(lease.wait_until_lost(kv::forever, stop)); });
  waits.emplace_back(
    [&](token stop) { EXPECT_FALSE(copy.wait_for(INT64_MAX, kv::forever, stop)); });
  waits.emplace_back([&](token stop) {
    EXPECT_EQ(store.async(kv::wait_barrier{key("barrier")}, {stop}).result().error().code(),
              canceled);
  });
  EXPECT_FALSE(store.call(kv::wait_barrier{key("barrier")}, {.timeout = 2s}));
  waits.clear();

  auto abandoned = watch.async_next();
  abandoned.cancel();
  store.put(key("quiet"), "kept");
  EXPECT_EQ(abandoned.result().error().code(), canceled);
  EXPECT_EQ(watch.async_next().get().events.at(0).current.value, "kept");
}

TEST_F(futures, subscription_calls_back_in_order_until_its_callback_throws) {
  const auto first = store.put(key(), "0");
  std::string seen;
  std::promise<std::string> end;
  const auto watch = store.subscribe(
    kv::watch{key(), first},
    [&](const kv::changes& update) {
      for (const auto& event : update.events)
        if (seen.append(event.current.value).size() == 3)
          throw std::runtime_error{"enough"};
    },
    [&](const kv::error& reason) { end.set_value(reason.what()); });
  for (const auto* value : {"1", "2", "3"})
    store.put(key(), value);
  EXPECT_THAT(end.get_future().get(), testing::HasSubstr("enough"));
  EXPECT_EQ(seen, "012");
}

TEST_F(existing_leases, can_be_read_renewed_adopted_and_handed_over) {
  const auto id = store.call(kv::create_lease{100s}).id;
  store.put(key(), "", id);
  EXPECT_THAT(store.call(kv::list_leases{}), Contains(id));
  EXPECT_EQ(store.call(kv::renew_lease{id}).ttl, 100s);
  connect().adopt(id).detach();
  const auto status = store.call(kv::get_lease{id, true});
  EXPECT_EQ(status.ttl, 100s);
  EXPECT_GT(status.remaining, 0s);
  EXPECT_THAT(status.keys, ElementsAre(key()));
  EXPECT_EQ(store.adopt(id).id(), id);
  EXPECT_EQ(store.get(key()), std::nullopt);
  EXPECT_THAT([&] { store.call(kv::get_lease{id}); }, fails_with(lease_not_found));
  EXPECT_THAT([&] { store.call(kv::renew_lease{id}); }, fails_with(lease_not_found));
  EXPECT_THAT([&] { std::ignore = store.adopt(id); }, fails_with(lease_not_found));
  EXPECT_THAT([&] { store.call(kv::lock{.name = key("e"), .lease = id}); },
              fails_with(lease_not_found));
}

TEST_F(existing_leases, outlast_their_locks_and_end_them) {
  auto registration = store.grant();
  store.put(key("registered"), "", registration.id());
  const kv::campaign request{.name = key("e"), .value = "me", .lease = registration.id()};
  auto first = store.acquire(request);
  first.on_lost([](const kv::error&) { ADD_FAILURE() << "a release is no loss"; });
  first.proclaim("new");
  EXPECT_EQ(store.get(first.key()).value().lease, registration.id());
  EXPECT_FALSE(store.try_acquire(request, 0ms)) << "it is not reentrant";
  auto waiting = store.async(request);
  first.release();
  const auto second = waiting.get();
  EXPECT_NE(store.get(key("registered")), std::nullopt);

  std::promise<void> lock_lost, lease_lost;
  const auto lost = std::array{lock_lost.get_future(), lease_lost.get_future()};
  second.on_lost([&](const kv::error&) { lock_lost.set_value(); });
  connect().call(kv::release{registration.id()});
  EXPECT_EQ(contenders(), 0);
  EXPECT_TRUE(registration.wait_until_lost(deadline));
  const auto kept = std::move(registration);
  kept.on_lost([&](const kv::error&) { lease_lost.set_value(); });
  for (const auto& one : lost)
    EXPECT_EQ(one.wait_for(deadline), std::future_status::ready);
}

TEST_F(existing_leases, survive_an_abandoned_adoption_a_detached_lock_and_an_unlock_by_key) {
  const auto id = store.call(kv::create_lease{100s}).id;
  EXPECT_TRUE(store.async(kv::grant{.lease = id}).wait_for(deadline));
  auto lock = store.acquire(kv::lock{.name = key("e"), .lease = id});
  lock.detach();
  EXPECT_FALSE(store.try_lock(key("e"), 200ms));
  store.call(kv::release{id, lock.key()});
  EXPECT_EQ(contenders(), 0);
  EXPECT_EQ(store.call(kv::get_lease{id}).ttl, 100s);
}

TEST_F(existing_leases, end_their_lock_when_may_renew_throws) {
  const auto lease = store.acquire(kv::grant{
    .ttl = 3s, .margin = 1s, .may_renew = [] -> bool { throw std::runtime_error{"no"}; }});
  const auto lock = store.async(kv::lock{.name = key("e"), .lease = lease.id()}).result();
  EXPECT_TRUE(!lock || lock->wait_until_lost(deadline));
}

TEST_F(futures, canceled_grants_leave_no_lease) {
  store.get(key());
  for (int i = 0; i < 50; ++i)
    store.async(kv::grant{601s}).wait_for(std::chrono::milliseconds{i % 2});
  EXPECT_TRUE(eventually([&] {
    return std::ranges::none_of(store.call(kv::list_leases{}), [&](lease_id id) {
      const auto status = store.async(kv::get_lease{id}).result();
      return status && status->ttl == 601s;
    });
  }));
}

TEST_F(administration, manages_users_and_roles) {
  store.call(kv::add_role{"readers"});
  EXPECT_THAT([&] { store.call(kv::add_role{"readers"}); }, fails_with(already_exists));
  store.call(kv::grant_permission{"readers", kv::prefix(key()), kv::access::read_write});
  const auto granted = store.call(kv::get_role{"readers"}).at(0);
  EXPECT_EQ(granted.keys.range_end, kv::prefix(key()).range_end);
  EXPECT_EQ(granted.allows, kv::access::read_write);
  store.call(kv::add_user{"reader", "old"});
  store.call(kv::add_user{"certified"});
  store.call(kv::change_password{"reader", "new"});
  store.call(kv::grant_role{"reader", "readers"});
  EXPECT_THAT(store.call(kv::get_user{"reader"}), ElementsAre("readers"));
  EXPECT_THAT(store.call(kv::list_users{}), Contains("certified"));
  EXPECT_THAT(store.call(kv::list_roles{}), Contains("readers"));

  const bool had_auth = !setting("PASSWORD").empty();
  auto options = default_options();
  if (!had_auth) {
    store.call(kv::add_user{"root", "secret"});
    store.call(kv::add_role{"root"});
    store.call(kv::grant_role{"root", "root"});
    store.call(kv::enable_auth{});
    options.user = "root";
    options.password = "secret";
  }
  const auto root = connect(options);
  options.user = "reader";
  options.password = "new";
  const auto reader = connect(options);
  EXPECT_GT(reader.put(key("own"), ""), 0);
  EXPECT_THAT([&] { reader.put("other", ""); }, fails_with(permission_denied));
  if (!had_auth)
    root.call(kv::disable_auth{});

  store.call(kv::revoke_permission{"readers", kv::prefix(key())});
  EXPECT_TRUE(store.call(kv::get_role{"readers"}).empty());
  store.call(kv::revoke_role{"reader", "readers"});
  store.call(kv::remove_role{"readers"});
  store.call(kv::remove_user{"reader"});
  EXPECT_THAT([&] { store.call(kv::get_user{"reader"}); }, fails_with(not_found));
}

TEST_F(administration, reads_the_status_and_a_snapshot) {
  store.put(key(), std::string(100'000, 'v'));
  const auto status = store.call(kv::get_status{});
  EXPECT_GT(status.database_bytes, 0);
  EXPECT_THAT(status.version, testing::StartsWith("3."));
  EXPECT_THAT([&] { store.call(kv::get_status{99}); }, fails_with(invalid_argument));
  const auto member = store.call(kv::get_cluster{}).members.at(0);
  store.call(kv::update_member{member.id, member.peer_urls});
  store.call(kv::defragment{});
  store.call(kv::clear_alarm{{status.id, kv::alarm_type::no_space}});
  EXPECT_TRUE(store.call(kv::list_alarms{}).empty());

  auto parts = store.subscribe(kv::snapshot{});
  std::size_t bytes = 0;
  for (kv::snapshot_part part; !part.is_last; bytes += part.bytes.size())
    part = parts.next(deadline).value();
  EXPECT_GT(bytes, 100U);
}

} // namespace
} // namespace troupe::conformance
