#include "actors/lab/faults/script.hpp"
#include "actors/lab/faults/search.hpp"
#include "test/actors/lab/core/probe.hpp"

#include <algorithm>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <set>
#include <troupe/lab.hpp>

namespace troupe::lab::test {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::Ge;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Le;
using testing::Not;
using testing::SizeIs;

using user = caf::typed_actor<caf::reacts_to<kv::changes>, caf::reacts_to<kv::lease_lost>,
                              caf::reacts_to<kv::subscription_ended>>;

struct user_state {
  int completed = 0;
  /// Of the watched key.
  std::int64_t version = 0;
  int gaps = 0;
  TROUPE_LAB_FIELDS(user_state, completed, version, gaps);
};

/// A node with a client. It notes its results and updates.
struct session {
  user::stateful_pointer<user_state> self;
  node<user> me;
  client_actor store;

  template <class Request, class Handler>
  void call(Request request, Handler on_result) const {
    self->request(store, caf::infinite, std::move(request))
      .then(on_result, [me = me](const caf::error& failure) {
        const auto error = kv::to_error(failure);
        me.note((error.outcome() == kv::outcome::unknown ? "unknown: " : "not executed: ")
                + std::string{error.what()});
      });
  }

  void at(duration time, std::function<void(const session&)> work) const {
    me.set_timer(std::to_string(time.count()), time,
                 [*this, work = std::move(work)] { work(*this); });
  }

  void put_at(duration time, const std::string& value) const {
    at(time, [value](const session& s) {
      s.call(kv::put{"k", value},
             [me = s.me, value](const kv::put_result&) { me.note("put " + value); });
    });
  }

  void get_at(duration time) const {
    at(time, [](const session& s) {
      s.call(kv::get{"k"}, [me = s.me](const kv::get_result& result) {
        me.note("got " + (result.found ? result.found->value : "nothing"));
      });
    });
  }

  void watch() const {
    call(kv::watch{.keys = "k", .start_revision = 1}, [](kv::subscription_id) {});
  }

  void put_with_lease_at(duration time) const {
    at(time, [](const session& s) {
      s.call(kv::grant{1s}, [s](const kv::granted& lease) {
        s.call(kv::put{"k", "leased", lease.id}, [](const kv::put_result&) {});
      });
    });
  }
};

struct setup {
  unsigned members = 3;
  std::chrono::milliseconds timeout = 10s;
  std::chrono::milliseconds fault_period = 6s;
  std::chrono::milliseconds recovery_period = 4s;
};

/// Nodes n1 and n2, which run `first` and `second`, and a cluster.
experiment users(const setup& with, const std::function<void(const session&)>& first,
                 const std::function<void(const session&)>& second = {}) {
  experiment result{"test",
                    {.fault_period = with.fault_period, .recovery_period = with.recovery_period}};
  result.add_nodes(
    "n", 2, [=](user::stateful_pointer<user_state> self, node<user> me) -> user::behavior_type {
      if (const auto& start = me.id() == 1 ? first : second)
        start({self, me, connect(me, with.timeout)});
      return {[=](const kv::changes& update) {
                for (const auto& event : update.events) {
                  me.note(event.deleted ? "saw deletion" : "saw " + event.current.value);
                  self->state.gaps += event.current.version == self->state.version + 1 ? 0 : 1;
                  self->state.version = event.current.version;
                }
              },
              [me](const kv::lease_lost&) { me.note("lost the lease"); },
              [me](const kv::subscription_ended&) { me.note("the watch ended"); }};
    });
  if (with.members != 0)
    result.add_troupe(with.members);
  return result;
}

traced_run run_script(const experiment& e, const std::string& script, std::uint64_t seed = 1) {
  auto run = run_once(e, detail::parse_script(e.definition(), script), seed);
  EXPECT_EQ(run.property(), "") << run.explanation();
  return run;
}

auto once_between(int first_ms, int last_ms) {
  return ElementsAre(AllOf(Ge(first_ms), Le(last_ms)));
}

TEST(lab_store, rejects_bad_clusters) {
  experiment e{"test"};
  EXPECT_THROW(e.add_troupe(0), std::invalid_argument);
  EXPECT_THROW(e.add_troupe(10), std::invalid_argument);
  e.add_troupe(9);
  EXPECT_EQ(e.definition().members.back().name, "troupe9");
  EXPECT_THROW(e.add_troupe(1), std::invalid_argument);
}

TEST(lab_store, connect_needs_a_cluster_and_a_positive_timeout) {
  const auto idle = [](const session&) {};
  EXPECT_THAT(run_once(users({.members = 0}, idle)).explanation(), HasSubstr("add_troupe"));
  EXPECT_THAT(run_once(users({.timeout = 0s}, idle)).explanation(), HasSubstr("must be positive"));
}

TEST(lab_store, puts_gets_and_watches_without_logging) {
  for (const unsigned members : {1U, 3U, 9U}) {
    const auto e = users(
      {.members = members}, [](const session& s) { s.put_at(0s, "a\n"); },
      [](const session& s) {
        s.watch();
        s.get_at(3s);
      });
    testing::internal::CaptureStderr();
    const auto run = run_script(e, "");
    EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
    for (const char* text : {"n1: put a", "n2: saw a", "n2: got a", "n1 PutResponse(revision=2)",
                             "n2 WatchResponse(put k)", "n2 RangeResponse(k=a\\x0a)"})
      EXPECT_THAT(run.times_of(text), SizeIs(1)) << text << '\n' << run.trace;
  }
}

TEST(lab_store, marks_raft_and_keep_alives_as_background) {
  const auto e = users({}, [](const session& s) { s.put_with_lease_at(2s); });
  sim::trace trace{nullptr};
  detail::simulate(e.definition(), {}, trace);
  std::set<std::string> shown;
  std::size_t between_members = 0;
  for (const auto& event : trace.last_events()) {
    if (event.kind != sim::trace_event::type::delivered)
      continue;
    between_members += event.from <= 3 && event.to <= 3 ? 1 : 0;
    if (!event.background)
      shown.insert(event.text.substr(0, event.text.find('(')));
  }
  EXPECT_GT(between_members, 100U);
  EXPECT_THAT(shown, ElementsAre("LeaseGrant", "LeaseGrantResponse", "Put", "PutResponse"));
}

TEST(lab_store, a_lease_expires_when_its_holder_stops_renewing) {
  const auto e = users({}, [](const session& s) { s.put_with_lease_at(2s); }, &session::watch);
  EXPECT_THAT(run_script(e, "").times_of("saw deletion"), IsEmpty());
  for (const std::string fault :
       {"crash_stop nodes=n1", "pause nodes=n1 lasts=2000", "partition nodes=n1 lasts=2000",
        "clock_drift nodes=n1 amount=10"})
    EXPECT_THAT(run_script(e, "3000 " + fault).times_of("saw deletion"), once_between(3600, 4600))
      << fault;
  EXPECT_THAT(run_script(e, "3000 pause nodes=n1 lasts=2000").times_of("lost the lease"),
              once_between(5000, 5001));
  EXPECT_THAT(run_script(e, "3000 partition nodes=n1 lasts=2000").times_of("lost the lease"),
              once_between(3600, 4000));
}

TEST(lab_store, calls_and_watches_fail_over_when_any_member_crashes) {
  const auto e = users(
    {},
    [](const session& s) {
      s.put_at(2s, "a");
      s.put_at(4500ms, "b");
    },
    &session::watch);
  for (const std::string member : {"troupe1", "troupe2", "troupe3"}) {
    const auto run = run_script(e, "2500 crash_stop nodes=" + member);
    EXPECT_THAT(run.times_of(member + ": crashed"), ElementsAre(2500));
    for (const char* text : {"n1: put b", "n2: saw a", "n2: saw b"})
      EXPECT_THAT(run.times_of(text), SizeIs(1)) << text << '\n' << run.trace;
  }
}

TEST(lab_store, a_restarted_member_has_its_data) {
  const auto e = users({.members = 1}, [](const session& s) {
    s.put_at(2s, "a");
    s.put_at(3s, "b");
    s.get_at(7s);
  });
  const auto crashed = run_script(e, "3500 crash nodes=troupe1 lasts=500");
  EXPECT_THAT(crashed.times_of("troupe1: restarted"), ElementsAre(4000));
  EXPECT_THAT(crashed.times_of("got b"), SizeIs(1));

  const auto torn = run_script(e, "2900 torn_write nodes=troupe1 lasts=1100 amount=0");
  EXPECT_THAT(torn.times_of("troupe1: crashed during a disk write"), once_between(3000, 3050));
  EXPECT_THAT(torn.times_of("n1: unknown: troupe1: connection reset"), once_between(3000, 3050));
  EXPECT_THAT(torn.times_of("troupe1: restarted"), ElementsAre(4000));
  EXPECT_THAT(torn.trace, testing::ContainsRegex("got [ab]"));
}

TEST(lab_store, a_put_whose_response_is_cut_off_has_an_unknown_outcome) {
  const auto e = users({.members = 1, .timeout = 1s}, [](const session& s) {
    s.put_at(1500ms, "a");
    s.put_at(3s, "b");
    s.get_at(8s);
  });
  const auto run = run_script(e, "2900 one_way_partition nodes=troupe1 lasts=2000");
  EXPECT_THAT(run.times_of("n1: unknown"), once_between(4000, 4001));
  EXPECT_THAT(run.times_of("-> troupe1 Put(k=b)"), SizeIs(1));
  EXPECT_THAT(run.times_of("got b"), SizeIs(1));
}

TEST(lab_store, a_partition_stalls_a_connection_and_then_breaks_it) {
  const auto e = users({.members = 1, .fault_period = 30s}, [](const session& s) {
    s.put_at(1500ms, "a");
    s.put_at(3s, "b");
    s.put_at(12s, "c");
  });
  EXPECT_THAT(run_script(e, "2900 partition nodes=n1 lasts=1000").times_of("n1: put b"),
              once_between(3900, 5000));
  const auto run = run_script(e, "2900 partition nodes=n1");
  EXPECT_THAT(run.times_of("unknown: troupe1: connection timed out"), once_between(9000, 10'000));
  EXPECT_THAT(run.times_of("n1: not executed"), once_between(21'000, 22'000));
}

TEST(lab_store, pings_detect_a_paused_member) {
  const auto e = users({.members = 1, .fault_period = 30s}, &session::watch);
  EXPECT_THAT(run_script(e, "").times_of("n1 -> troupe1 connect"), SizeIs(1));
  const auto run = run_script(e, "3000 pause nodes=troupe1 lasts=20000");
  EXPECT_THAT(run.times_of("n1 -> troupe1 reset"),
              testing::Contains(AllOf(Ge(16'000), Le(16'100))));
  EXPECT_THAT(run.times_of("WatchResponse(created)"), ElementsAre(Le(3000), Ge(23'000)));
}

TEST(lab_store, a_connection_hides_loss_duplication_and_reordering) {
  const auto e = users({.members = 1}, [](const session& s) {
    s.get_at(1s);
    for (int i = 0; i < 20; ++i)
      s.put_at(2s + i * 1ms, std::to_string(i));
  });
  const auto run =
    run_script(e, "1900 loss amount=30; 1900 duplication amount=100; 1900 reordering amount=50");
  EXPECT_THAT(run.times_of("(dropped)"), Not(IsEmpty()));
  EXPECT_THAT(run.times_of("n1: put "), SizeIs(20));
  std::vector<std::size_t> arrivals;
  for (int i = 0; i < 20; ++i) {
    const auto line = "n1 -> troupe1 Put(k=" + std::to_string(i) + ")";
    EXPECT_THAT(run.times_of(line), SizeIs(1));
    arrivals.push_back(run.trace.find(line));
  }
  EXPECT_TRUE(std::ranges::is_sorted(arrivals));
}

TEST(lab_store, the_crash_of_a_client_cancels_its_calls) {
  const auto e =
    users({.members = 1}, &session::watch, [](const session& s) { s.put_at(3s, "a"); });
  const auto run = run_script(e, "2000 crash_stop nodes=n1");
  EXPECT_THAT(run.times_of("n1 -> troupe1 reset"), once_between(2000, 2010));
  EXPECT_THAT(run.times_of("n2: put a"), SizeIs(1));
  EXPECT_THAT(run.times_of("WatchResponse(put k)"), IsEmpty());
}

/// Reads or writes a register at random, without end.
void use_register(const session& s, bool serializable) {
  const auto next = [=] {
    s.me.set_timer("next", s.me.random(0ms, 300ms), [=] { use_register(s, serializable); });
  };
  const bool writes = s.me.random(0, 1) == 0;
  const int value = s.me.random(1, 1'000'000);
  const auto operation =
    s.me.invoke<register_model>(writes ? register_model::write(value) : register_model::read());
  const auto complete = [=](register_model::output output) {
    operation.complete(output);
    ++s.self->state.completed;
    next();
  };
  const auto on_error = [=](const caf::error& failure) {
    if (kv::to_error(failure).outcome() == kv::outcome::not_executed)
      operation.cancel();
    next();
  };
  if (writes)
    s.self->request(s.store, caf::infinite, kv::put{"k", std::to_string(value)})
      .then([=](const kv::put_result&) { complete(register_model::ok); }, on_error);
  else
    s.self->request(s.store, caf::infinite, kv::get{.key = "k", .serializable = serializable})
      .then(
        [=](const kv::get_result& got) {
          complete(std::int64_t{got.found ? std::stoi(got.found->value) : 0});
        },
        on_error);
}

/// Holds once `field` has grown on both nodes.
template <class Field>
experiment::predicate grows(Field user_state::* field) {
  return [field, first = std::map<node_id, Field>{}](const world& w) mutable {
    int grown = 0;
    for (const auto& [id, state] : w.states<user_state>())
      grown += state.*field > first.try_emplace(id, state.*field).first->second ? 1 : 0;
    return grown == 2;
  };
}

experiment register_on_troupe(bool serializable) {
  const auto start = [=](const session& s) { use_register(s, serializable); };
  auto e = users({.timeout = 700ms, .fault_period = 4s}, start, start);
  e.linearizable<register_model>("linearizable");
  e.eventually("operations complete", grows(&user_state::completed));
  return e;
}

/// Takes a lock, puts "k" under its guard and releases it, without end.
void put_under_lock(const session& s) {
  const auto next = [=] { s.me.set_timer("next", 300ms, [=] { put_under_lock(s); }); };
  const auto on_locked = [=](const kv::acquired& lock) {
    const auto release = [=] {
      s.call(kv::release{lock.lease}, [](kv::done) {});
      next();
    };
    s.self->request(s.store, caf::infinite, kv::txn{}.when(lock.guard()).then(kv::put{"k", "v"}))
      .then(
        [=](const kv::txn_result& result) {
          s.self->state.completed += result.succeeded ? 1 : 0;
          release();
        },
        [=](const caf::error&) { release(); });
  };
  s.self->request(s.store, caf::infinite, kv::lock{.name = "lock", .ttl = 1s})
    .then(on_locked, [=](const caf::error&) { next(); });
}

detail::run_result run_untraced(const experiment& e, std::uint64_t seed) {
  sim::trace trace;
  return detail::search_seed(e.definition(), {}, seed, trace);
}

void expect_to_pass(const experiment& e, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (const auto found = run_untraced(e, seed).violation)
      ADD_FAILURE() << "seed " << seed << ": " << found->property << ": " << found->explanation;
}

TEST(lab_store, a_register_is_linearizable_under_all_faults) {
  expect_to_pass(register_on_troupe(false), 60);
}

TEST(lab_store, locks_and_watches_recover_from_all_faults) {
  const auto start = [](const session& s) {
    s.watch();
    put_under_lock(s);
  };
  auto e = users({.fault_period = 4s, .recovery_period = 8s}, start, start);
  e.always("no watch skips or repeats an event", [](const world& w) {
    return w.count(&user_state::gaps, 0) == std::ssize(w.states<user_state>());
  });
  e.eventually("both get the lock", grows(&user_state::completed));
  e.eventually("both watches deliver", grows(&user_state::version));
  expect_to_pass(e, 10);
}

TEST(lab_store, serializable_reads_are_not_linearizable) {
  const auto e = register_on_troupe(true);
  std::optional<detail::violation> found;
  for (std::uint64_t seed = 1; seed <= 200 && !found; ++seed)
    found = run_untraced(e, seed).violation;
  EXPECT_EQ(found.value_or(detail::violation{}).property, "linearizable");
}

TEST(lab_store, a_seed_has_one_trace_on_any_thread) {
  const auto e = register_on_troupe(false);
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto searched = run_untraced(e, seed);
    const auto traced = [&] { return run_once(e, searched.faults, seed); };
    auto in_parallel = std::async(std::launch::async, traced);
    const auto run = traced();
    EXPECT_EQ(run.trace, in_parallel.get().trace);
    EXPECT_EQ(run.result.hash, searched.hash);
    EXPECT_NE(run.result.hash, run_untraced(e, seed + 1).hash);
  }
}

} // namespace
} // namespace troupe::lab::test
