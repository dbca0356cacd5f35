#include "test/actors/client/api/conformance.hpp"

#include <future>
#include <map>
#include <thread>

namespace troupe::conformance {

namespace {

using testing::ElementsAre;
using testing::Field;
using testing::Pair;

class keys : public suite {};
class watches : public suite {};

class members : public suite {
protected:
  /// Servers refuse a change of members until all of them have been connected for a while.
  template <class Request>
  typename Request::result call_when_healthy(const Request& request) {
    for (const auto end = std::chrono::steady_clock::now() + deadline;;) {
      try {
        return store.call(request);
      } catch (const kv::error& error) {
        if (error.outcome() == kv::outcome::unknown || std::chrono::steady_clock::now() > end)
          throw;
      }
      std::this_thread::sleep_for(100ms);
    }
  }
};

TEST_F(keys, put_get_and_erase) {
  const std::string binary{"a\0\xff", 3};
  EXPECT_EQ(store.get(key(binary)), std::nullopt);
  const auto first = store.put(key(binary), binary);
  const auto second = store.call(kv::put{.key = key(binary), .value = "2", .with_previous = true});
  EXPECT_EQ(second.previous, (kv::entry{key(binary), binary, first, first, 1}));
  EXPECT_EQ(store.get(key(binary)), (kv::entry{key(binary), "2", first, second.revision, 2}));
  EXPECT_EQ(store.call(kv::get{key(binary), first}).found->value, binary);
  store.put(key("b"), "3");
  const auto erased = store.call(kv::erase{kv::prefix(key()), true});
  EXPECT_EQ(erased.deleted, 2);
  EXPECT_THAT(erased.previous,
              ElementsAre(Field(&kv::entry::value, "2"), Field(&kv::entry::value, "3")));
  EXPECT_EQ(store.erase(key("b")), 0);
}

TEST_F(keys, ranges_have_the_stated_bounds) {
  for (const auto* name : {"a", "b", "b\xff", "c"})
    store.put(key(name), "value");
  const auto count = [&](kv::key_range range) {
    return store.call(kv::range{.keys = std::move(range), .count_only = true}).count;
  };
  EXPECT_EQ(count(key("b")), 1);
  EXPECT_EQ(count(kv::prefix(key("b"))), 2);
  EXPECT_EQ(count(kv::prefix(key("b\xff"))), 1);
  EXPECT_EQ(count(kv::between(key("a"), key("c"))), 3);
  EXPECT_EQ(count(kv::between("", key("b"))) + count(kv::between(key("b"), "")),
            count(kv::prefix("")));
  EXPECT_THAT(store.call(kv::range{.keys = key("a"), .keys_only = true}).entries,
              ElementsAre(Field(&kv::entry::value, "")));
}

TEST_F(keys, all_pages_show_one_revision) {
  for (char name = 'a'; name <= 'e'; ++name)
    store.put(key({name}), "old");
  std::vector<std::size_t> sizes;
  for (std::optional next = kv::range{kv::prefix(key()), 2}; next;) {
    const auto page = store.call(*next);
    EXPECT_THAT(page.entries, testing::Each(Field(&kv::entry::value, "old")));
    sizes.push_back(page.entries.size());
    store.put(key("e"), "new");
    next = page.next;
  }
  EXPECT_THAT(sizes, ElementsAre(2, 2, 1));
}

TEST_F(keys, for_each_visits_more_than_a_page_in_order) {
  std::vector<std::string> written, visited;
  std::int64_t revision = 0;
  for (int batch = 0; batch < 30; ++batch) {
    kv::txn fill;
    for (int i = 0; i < 100; ++i)
      fill.then(kv::put{written.emplace_back(key(std::to_string(1000 + written.size()))),
                        std::string(2048, 'v')});
    revision = store.commit(fill).revision;
  }
  EXPECT_GE(store.for_each(kv::prefix(key()),
                           [&](const kv::entry& entry) {
                             if (visited.empty())
                               store.erase(kv::prefix(key()));
                             visited.push_back(entry.key);
                           }),
            revision);
  EXPECT_EQ(visited, written);
}

TEST_F(keys, txn_runs_one_branch) {
  store.put(key("mode"), "a");
  const auto swap = kv::txn{}
                      .when(kv::value(key("mode")) == "a", kv::missing(key("frozen")))
                      .then(kv::put{key("mode"), "b"}, kv::erase{key("none")})
                      .otherwise(kv::get{key("mode")}, kv::range{kv::prefix(key())});
  const auto first = store.commit(swap);
  ASSERT_TRUE(first.succeeded);
  EXPECT_EQ(std::get<kv::put_result>(first.results.at(0)).revision, first.revision);
  EXPECT_EQ(std::get<kv::erase_result>(first.results.at(1)).deleted, 0);
  const auto second = store.commit(swap);
  ASSERT_FALSE(second.succeeded);
  EXPECT_EQ(std::get<kv::get_result>(second.results.at(0)).found->value, "b");
  EXPECT_EQ(std::get<kv::range_result>(second.results.at(1)).count, 1);
}

TEST_F(keys, txn_compares_every_field) {
  const auto lease = store.grant();
  const auto created = store.put(key(), "a");
  const auto modified = store.put(key(), "m", lease.id());
  const auto holds = [&](const kv::condition& condition) {
    return store.commit(kv::txn{}.when(condition)).succeeded;
  };
  for (const auto& condition :
       {kv::value(key()) > "a", kv::value(key()) < "z", kv::value(key()) != "a",
        kv::version(key()) == 2, kv::create_revision(key()) == created,
        kv::mod_revision(key()) == modified, kv::lease_of(key()) == lease.id(),
        kv::exists(kv::prefix(key())), kv::missing(kv::prefix(key("x")))})
    EXPECT_TRUE(holds(condition));
  for (const auto& condition :
       {kv::value(key()) > "m", kv::value(key("x")) != "a", kv::version(key()) < 2,
        kv::create_revision(key()) == modified, kv::lease_of(key()) == lease_id{},
        kv::missing(kv::prefix(key())), kv::exists(key("x"))})
    EXPECT_FALSE(holds(condition));
}

TEST_F(keys, refusals_are_not_executed) {
  using enum kv::error_code;
  const auto old = store.put(key(), "1");
  const auto current = store.put(key(), "2");
  store.call(kv::compact{current});
  EXPECT_THAT([&] { store.call(kv::get{key(), old}); }, fails_with(compacted));
  EXPECT_THAT([&] { store.call(kv::get{key(), current + 1000}); }, fails_with(future_revision));
  EXPECT_THAT([&] { store.put("", "3"); }, fails_with(invalid_argument));
  EXPECT_THAT([&] { store.put(key(), "3", lease_id{12345}); }, fails_with(lease_not_found));
  EXPECT_THAT([&] { store.put(key(), std::string(1'700'000, 'v')); }, fails_with(invalid_argument));
  EXPECT_THAT([&] { store.put(key(), std::string(3'000'000, 'v')); }, fails_with(invalid_argument));
  EXPECT_EQ(store.get(key())->value, "2");
}

TEST_F(keys, wrong_password_is_refused) {
  auto options = default_options();
  if (options.user.empty())
    GTEST_SKIP() << "authentication is off";
  options.password = "wrong";
  EXPECT_THAT([&] { connect(options).put(key(), "1"); },
              fails_with(kv::error_code::unauthenticated));
  EXPECT_THAT([&] { connect(options).watch(key()); }, fails_with(kv::error_code::unauthenticated));
}

TEST_F(keys, write_at_a_cut_off_leader_has_an_unknown_outcome) {
  if (embedded_cluster() == nullptr || member_count() < 3)
    GTEST_SKIP() << "needs a partition";
  auto& cluster = *embedded_cluster();
  const auto leader = cluster.leader();
  const auto direct = cluster.connect(leader, {.timeout = 1s});
  direct.put(key(), "1");
  cluster.partition({leader});
  try {
    direct.put(key(), "2");
    ADD_FAILURE() << "a minority accepted a write";
  } catch (const kv::error& error) {
    // On a stalled machine, the member can have stepped down before the request arrives.
    if (error.outcome() == kv::outcome::not_executed)
      EXPECT_THAT(error.what(), testing::HasSubstr("no leader"));
    else
      EXPECT_THAT(error.code(),
                  testing::AnyOf(kv::error_code::timeout, kv::error_code::unavailable));
  }
  cluster.heal();
  EXPECT_LE(store.get(key())->version, 2);
  // A member can know the leader before its own link to it is back. Until then it fails writes with
  // "leader changed", which the next tests would meet.
  const auto end = std::chrono::steady_clock::now() + deadline;
  for (std::size_t i = 0; i < cluster.size();) {
    try {
      cluster.connect(i, default_options()).put(key("healed"), "");
      ++i;
    } catch (const kv::error& error) {
      ASSERT_LT(std::chrono::steady_clock::now(), end) << error.what();
    }
  }
}

TEST_F(watches, deliver_events_in_order_and_transactions_whole) {
  auto watch = store.subscribe(kv::watch{.keys = kv::prefix(key()), .with_previous = true});
  const auto both = store.commit(kv::txn{}.then(kv::put{key("a"), "1"}, kv::put{key("b"), "2"}));
  const auto update = watch.next(deadline).value();
  EXPECT_EQ(update.events.size(), 2);
  EXPECT_EQ(update.revision, both.revision);
  EXPECT_FALSE(update.reset);
  store.erase(key("a"));
  const auto deletion = read_events(watch, 1).at(0);
  EXPECT_TRUE(deletion.deleted);
  EXPECT_EQ(deletion.previous.value().value, "1");
  EXPECT_EQ(watch.next(0ms), std::nullopt);
}

TEST_F(watches, start_in_the_past_or_end_as_compacted) {
  const auto first = store.put(key(), "1");
  store.put(key(), "2");
  auto watch = store.watch(key(), first);
  EXPECT_EQ(read_events(watch, 2).at(0).current.value, "1");
  store.call(kv::compact{store.put(key(), "3")});
  EXPECT_THAT([&] { store.watch(key(), 1).next(deadline); }, fails_with(kv::error_code::compacted));
}

TEST_F(watches, slow_reader_misses_nothing) {
  auto watch = store.watch(key());
  constexpr int count = 40;
  for (int i = 0; i < count; ++i)
    store.put(key(), std::string(200'000, 'v'));
  for (int version = 0; version < count;) {
    const auto update = watch.next(deadline).value();
    for (const auto& event : update.events)
      ASSERT_EQ(event.current.version, ++version);
  }
}

TEST_F(watches, cancel_ends_a_waiting_thread) {
  auto watch = store.watch(key());
  auto waiting = std::async(std::launch::async, [&] { watch.next(); });
  watch.cancel();
  EXPECT_THAT([&] { waiting.get(); }, fails_with(kv::error_code::canceled));
}

TEST_F(watches, follow_gives_the_state_and_then_changes) {
  store.put(key("a"), "1");
  const auto revision = store.put(key("b"), "2");
  auto follow = store.follow(kv::prefix(key()));
  store.commit(kv::txn{}.then(kv::erase{key("a")}, kv::put{key("c"), "3"}));
  auto update = follow.next(deadline).value();
  EXPECT_TRUE(update.reset);
  EXPECT_GE(update.revision, revision);
  std::map<std::string, std::string> copy{{"stale", ""}};
  for (update.apply_to(copy); !copy.contains(key("c"));)
    follow.next(deadline).value().apply_to(copy);
  EXPECT_THAT(copy, ElementsAre(Pair(key("b"), "2"), Pair(key("c"), "3")));
  EXPECT_TRUE(store.follow(key("none")).next(deadline).value().events.empty());
}

TEST_F(watches, continue_with_leases_and_locks_after_all_servers_restart) {
  auto watch = store.watch(kv::prefix(key("data/")));
  const auto lock = store.lock(key("lock"), 60s);
  store.put(key("data/1"), "", lock.id());
  const cache copy{store, kv::prefix(key("data/"))};
  restart_servers();
  connect().put(key("data/2"), "");
  const auto events = read_events(watch, 2);
  ASSERT_EQ(events.size(), 2);
  EXPECT_EQ(events[1].current.key, key("data/2"));
  copy.sync();
  EXPECT_EQ(copy.list().count, 2);
  EXPECT_TRUE(lock.alive());
  EXPECT_TRUE(store.commit(kv::txn{}.when(lock.guard())).succeeded);
}

TEST_F(members, leader_change_is_observed) {
  auto observer = store.subscribe(kv::observe_cluster{50ms});
  const auto before = store.call(kv::get_cluster{});
  ASSERT_EQ(before.members.size(), member_count());
  EXPECT_THAT(before.members, testing::Contains(Field(&kv::member::id, before.leader)));
  EXPECT_EQ(observer.next(deadline).value().members.size(), member_count());
  if (member_count() == 1 || !setting("RELAY").empty())
    return;
  const auto target = before.members[before.members[0].id == before.leader ? 1 : 0].id;
  call_when_healthy(kv::move_leader{target});
  auto status = before;
  while (status.leader != target)
    status = observer.next(deadline).value();
  // etcd reports the term of the last entry that it has applied, which can follow the leader's ID.
  while (status.term == before.term)
    status = observer.next(deadline).value();
  EXPECT_GT(status.term, before.term);
}

TEST_F(members, added_and_removed_member_is_observed) {
  if (setting("UNUSED_PEER_URL").empty())
    GTEST_SKIP() << "needs the driver";
  auto observer = store.subscribe(kv::observe_cluster{50ms});
  const auto await_size = [&](std::size_t size) {
    while (observer.next(deadline).value().members.size() != size) {
    }
  };
  const auto added = call_when_healthy(kv::add_member{{setting("UNUSED_PEER_URL")}, true});
  EXPECT_TRUE(added.learner);
  await_size(member_count() + 1);
  EXPECT_THROW(store.call(kv::promote_member{added.id}), kv::error);
  call_when_healthy(kv::remove_member{added.id});
  await_size(member_count());
}

TEST(remote_client, reports_bad_options_and_unreachable_endpoints) {
  using enum kv::error_code;
  EXPECT_THAT([] { client::connect({}); }, fails_with(invalid_argument));
  EXPECT_THAT(
    [] { client::connect({.endpoints = {"unix:/missing/socket"}, .ca_file = "/missing/ca.pem"}); },
    fails_with(invalid_argument));
  for (const char* endpoint : {"http://", "unix:", "ftp://127.0.0.1:1", "127.0.0.1", "127.0.0.1:x",
                               "127.0.0.1:65537", "127.0.0.1:1,127.0.0.1:2"})
    EXPECT_THAT([&] { client::connect({{endpoint}}); }, fails_with(invalid_argument)) << endpoint;
  // No call is made, so nothing connects.
  EXPECT_NO_THROW(client::connect({{"localhost:1", "http://[::1]:1/", "https://localhost"}}));
  EXPECT_THAT([] { client::connect({.endpoints = {"unix:/missing/socket"}, .timeout = 0s}); },
              fails_with(invalid_argument));
  EXPECT_THAT([] { client::connect({.endpoints = {"unix:/missing/socket"}, .password = "p"}); },
              fails_with(invalid_argument));
  const auto store = client::connect({.endpoints = {"unix:/missing/socket"}, .timeout = 300ms});
  EXPECT_THAT([&] { store.put("key", "value"); }, fails_with(unavailable));
  EXPECT_THROW(store.watch("key"), kv::error);
}

} // namespace

} // namespace troupe::conformance
