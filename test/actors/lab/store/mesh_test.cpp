// The promises of names, singletons and shards under faults.

#include "actors/lab/store/node_mesh.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "test/actors/lab/store/mesh_wrappers.hpp"
#include "test/support/sweep.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>
#include <troupe/lab.hpp>

namespace troupe::lab::mesh_promises {
namespace {

using namespace std::chrono_literals;

using service = caf::typed_actor<caf::replies_to<std::string>::with<std::string>>;
using host = caf::typed_actor<caf::reacts_to<actor_listing<service>>>;

struct host_state {
  std::vector<service> listed;
  mesh_membership mesh;
  /// The node's singletons hold a copy.
  std::shared_ptr<int> running = std::make_shared<int>();
  int pending = 0;
  /// Since the last error.
  int responses = 0;
  int errors = 0;
  int flooded = 0;
  bool has_late_response = false;
  std::int64_t sleeping = -1;
};

using host_pointer = host::stateful_pointer<host_state>;

/// Each fact may be stated once in a run.
struct unique_facts {
  using input = std::string;
  using output = bool;

  output apply(const input& fact) {
    return stated.insert(fact).second;
  }

  auto operator<=>(const unique_facts&) const = default;
  std::set<input> stated;
};

void state_once(const node_base& me, const std::string& fact) {
  me.invoke<unique_facts>(fact).complete(true);
}

using scenario = std::function<void(meshes::router_config&)>;

mesh_membership spawn_with_bugs(caf::actor_system& system, const node_base& me,
                                std::chrono::seconds ttl, const scenario& prepare) {
  auto config = detail::router_config_of(me, {.ttl = ttl, .timeout = 400ms, .stop_timeout = 300ms});
  prepare(config);
  for (const auto& [name, plant] : bugs)
    if (me.enabled(name))
      plant(config);
  return meshes::spawn_router(system, std::move(config));
}

mesh join(
  host_pointer self, const node_base& me, std::chrono::seconds ttl = 1s,
  const scenario& prepare = [](auto&) {}) {
  return self->state.mesh = spawn_with_bugs(self->system(), me, ttl, prepare);
}

/// Sends a request with a unique text. It must not run if its error says so.
void call(
  host_pointer self, const node_base& me, const service& to,
  std::function<void(const std::string&)> on_response = [](const auto&) {}) {
  const auto request = fmt::format("request {:x}", me.generator()());
  ++self->state.pending;
  self->request(to, caf::infinite, request)
    .then(
      [=](const std::string& response) {
        --self->state.pending;
        ++self->state.responses;
        on_response(response);
      },
      [=](const caf::error& failure) {
        --self->state.pending;
        self->state.responses = 0;
        ++self->state.errors;
        me.note(kv::to_error(failure).what());
        if (kv::to_error(failure).outcome() == kv::outcome::not_executed)
          state_once(me, request);
      });
}

host::behavior_type keep_listings(host_pointer self) {
  return {[self](const actor_listing<service>& listing) { self->state.listed = listing.actors; }};
}

constexpr const char* recovery_property = "every request has ended, and new ones succeed";

template <class Behavior>
experiment make_experiment(Behavior behavior, experiment_options options = {}, int successes = 3) {
  options.recovery_period = 6s;
  experiment e{"mesh", options};
  e.add_nodes("n", 3, behavior);
  e.add_troupe();
  for (const auto& [name, plant] : bugs)
    e.add_switch(name, "A planted bug.");
  e.linearizable<unique_facts>("nothing happens twice");
  e.eventually(recovery_property, [=](const world& w) {
    return std::ranges::count_if(w.states<host_state>(),
                                 [=](const auto& node) {
                                   return node.state.pending == 0
                                          && node.state.responses >= successes;
                                 })
           == 3;
  });
  return e;
}

/// MESH_SEEDS replaces the number of seeds, for a longer search.
void expect_pass(const experiment& e, std::uint64_t seeds = 100) {
  const auto* wanted = std::getenv("MESH_SEEDS");
  const auto result =
    e.run({.last_seed = wanted != nullptr ? std::stoull(wanted) : troupe::test::sweep(seeds)});
  EXPECT_TRUE(result.passed()) << result;
}

void expect_found(const experiment& e, const std::string& bug, const std::string& fault,
                  const std::string& property = "nothing happens twice") {
  // A bug may violate other properties in earlier seeds.
  for (failure found; found.property != property;) {
    const auto result = e.run({.first_seed = found.seed + 1,
                               .last_seed = 300,
                               .switches = {bug},
                               .faults = std::vector{fault},
                               .shrink = false});
    ASSERT_FALSE(result.passed());
    found = *result.failure;
  }
}

// -- Names

service::behavior_type identify(node_base me, std::string identity) {
  return {[=](const std::string& request) {
    state_once(me, request);
    return identity;
  }};
}

experiment names() {
  auto e = make_experiment([](host_pointer self, node<host> me) {
    const auto mesh = join(self, me);
    const auto identity = std::to_string(me.generator()());
    mesh.publish("name", self->spawn(identify, me, identity));
    mesh.subscribe<service>(self, "name");
    me.every("call", 300ms,
             [=, seen = std::make_shared<std::set<std::pair<caf::actor_id, std::string>>>()] {
               for (const auto& handle : self->state.listed)
                 call(self, me, handle, [=](const std::string& reached) {
                   if (seen->emplace(handle.id(), reached).second)
                     state_once(me, fmt::format("handle {} leads to an actor", handle.id()));
                 });
             });
    return keep_listings(self);
  });
  e.eventually("each node lists the three actors", [](const world& w) {
    return std::ranges::all_of(w.states<host_state>(),
                               [](const auto& node) { return node.state.listed.size() == 3; });
  });
  return e;
}

TEST(lab_mesh, a_handle_leads_to_one_actor_and_listings_converge) {
  expect_pass(names());
}

TEST(lab_mesh, finds_a_restarted_process_that_answers_for_its_predecessor) {
  expect_found(names(), "same-run", "crash");
}

// -- Singletons and shards

struct counter_state {
  std::shared_ptr<int> running;
  std::int64_t version = 0;
};

/// Counts its writes in memory. A second writer shows as another version of the key.
service::behavior_type count(service::stateful_pointer<counter_state> self, ownership owner,
                             node_base me, std::weak_ptr<int> running) {
  self->state.running = running.lock();
  const auto key = "count/" + owner.id();
  const auto version_in = [](const kv::txn_result& result) {
    return std::get<kv::get_result>(result.results.back()).found.value_or(kv::entry{}).version;
  };
  owner.commit(self, kv::txn{}.then(kv::get{key}),
               [=](const kv::txn_result& read) { self->state.version = version_in(read); });
  return {[=](const std::string& request) {
    state_once(me, request);
    auto promise = self->make_response_promise<std::string>();
    // Some requests fail after they have run.
    if (me.random(1, 30) == 1)
      return promise;
    owner.commit(self, kv::txn{}.then(kv::put{key}, kv::get{key}),
                 [=](const kv::txn_result& written) mutable {
                   if (version_in(written) != ++self->state.version)
                     throw std::logic_error{key + " has a second writer"};
                   promise.deliver(request);
                 });
    return promise;
  }};
}

/// Only a pause or a wrong clock may let two instances overlap.
experiment singleton() {
  auto e = make_experiment(
    [](host_pointer self, node<host> me) {
      const auto proxy =
        join(self, me).host_singleton("one", count, me, std::weak_ptr{self->state.running});
      me.every("call", 300ms, [=] { call(self, me, proxy); });
      return keep_listings(self);
    },
    {.faults = {"loss", "delay", "duplication", "partition", "one_way_partition", "crash"}});
  e.always("at most one instance runs", [](const world& w) {
    long instances = 0;
    for (const auto& node : w.states<host_state>())
      instances += node.state.running.use_count() - 1;
    return instances <= 1;
  });
  return e;
}

TEST(lab_mesh, a_singleton_stops_before_its_successor_starts) {
  expect_pass(singleton());
}

TEST(lab_mesh, finds_a_singleton_that_outlives_its_lease) {
  expect_found(singleton(), "ignore-lost-lease", "partition", "at most one instance runs");
}

experiment shards() {
  return make_experiment([](host_pointer self, node<host> me) {
    const auto entities = join(self, me, std::chrono::seconds{me.random(1, 2)})
                            .host_entities("many", {.shards = 4, .idle_timeout = 300ms}, count, me,
                                           std::weak_ptr<int>{});
    me.every("call", 200ms, [=] { call(self, me, entities[std::to_string(me.random(1, 3))]); });
    return keep_listings(self);
  });
}

TEST(lab_mesh, an_entity_has_one_writer_and_runs_a_request_at_most_once) {
  expect_pass(shards());
}

TEST(lab_mesh, finds_a_request_that_is_sent_again) {
  expect_found(shards(), "resend", "loss");
}

TEST(lab_mesh, finds_the_write_of_a_former_owner) {
  expect_found(shards(), "no-guard", "partition", "error in a node");
}

TEST(lab_mesh, finds_a_write_that_outlives_its_entity) {
  expect_found(shards(), "ignore-unknown-outcome", "delay", "error in a node");
}

service::behavior_type echo(service::pointer /*self*/, const ownership& /*owner*/) {
  return {[](const std::string& request) { return request; }};
}

// -- Restores

/// Lets the first node emulate a restore, which makes these changes.
void restore_soon(host_pointer self, const node_base& me, kv::txn changes) {
  changes.then(kv::put{history_key});
  if (me.id() == 1)
    me.set_timer("restore", me.random(500ms, 2s), [=, store = connect(me)] {
      self->request(store, caf::infinite, changes)
        .then([](const kv::txn_result&) {}, [](const caf::error&) {});
    });
}

experiment restores() {
  return make_experiment([](host_pointer self, node<host> me) {
    const auto entities = join(self, me, 2s, emulate_restores)
                            .host_entities("many", {.shards = 2}, count, me, std::weak_ptr<int>{});
    me.every("call", 200ms, [=] { call(self, me, entities[std::to_string(me.random(1, 3))]); });
    restore_soon(self, me, kv::txn{}.then(kv::erase{kv::prefix("count/")}));
    return keep_listings(self);
  });
}

TEST(lab_mesh, no_entity_commits_the_state_of_a_discarded_history) {
  expect_pass(restores(), 50);
}

TEST(lab_mesh, finds_a_guard_that_holds_in_the_restored_cluster) {
  expect_found(restores(), "any-cluster", "delay", "error in a node");
}

// -- Durable entities

/// The journal has "ID>PAYEE" for each payment, and "ID<PAYER" for each deposit.
struct ledger {
  std::vector<std::string> journal;
  int balance = 0;
};

using teller = service::extend<caf::reacts_to<reminder>>;
constexpr std::string_view bank_prefix = "mesh/state/4:bank/";

std::string statement(std::string_view account, std::span<const std::string> journal) {
  return fmt::format("{}: {} entries, {:x}", account, journal.size(),
                     meshes::hash_of(fmt::to_string(fmt::join(journal, " "))));
}

/// Each request pays 1 to a random account. The deposit is sent at once, and again by a reminder.
teller::behavior_type keep_ledger(teller::pointer self, const durable<ledger>& me,
                                  const node_base& host_node) {
  const auto deposit = [=](const std::string& payment) {
    const auto arrow = payment.find('>');
    return self->request(me.mesh().entities<service>("bank")[payment.substr(arrow + 1)],
                         caf::infinite, payment.substr(0, arrow) + '<' + me.id());
  };
  return {[=](const std::string& request) {
            if (request.contains('<') && !std::ranges::contains(me->journal, request)) {
              me->journal.push_back(request);
              ++me->balance;
            } else if (!request.contains('<') && me.now().time_since_epoch() < 6s) {
              state_once(host_node, request);
              const auto payment = fmt::format("{}>{}", request, host_node.random(1, 3));
              me->journal.push_back(payment);
              --me->balance;
              me.remind(payment, 300ms);
              deposit(payment).then([=](const std::string&) { me.cancel_reminder(payment); },
                                    [](const caf::error&) {});
            }
            return statement(me.id(), me->journal);
          },
          [=](const reminder& due) {
            auto done = self->make_response_promise<void>();
            deposit(due.name).then([=](const std::string&) mutable { done.deliver(caf::error{}); },
                                   [=](const caf::error& why) mutable { done.deliver(why); });
            return done;
          }};
}

struct fact_log {
  using input = std::string;
  using output = bool;
};

/// Follows every revision of the accounts.
struct bank_audit {
  void apply(const node_base& me, std::span<const kv::event> transaction) {
    const bool is_restore = std::ranges::any_of(
      transaction, [](const kv::event& each) { return each.current.key == history_key; });
    was_restored = was_restored || is_restore;
    for (const auto& [is_deleted, entry, previous] : transaction) {
      if (!entry.key.starts_with(bank_prefix))
        continue;
      const auto id = entry.key.substr(bank_prefix.size());
      const auto now = is_deleted ? ledger{} : decode_state<ledger>(entry.value);
      const auto before = std::exchange(accounts[id], now).journal;
      if (!is_restore && !std::ranges::starts_with(now.journal, before))
        has_lost_change = true;
      for (auto size = is_restore ? 0 : before.size(); size <= now.journal.size(); ++size)
        me.invoke<fact_log>("stored " + statement(id, std::span{now.journal}.first(size)));
    }
    std::multiset<std::string> paid;
    std::multiset<std::string> deposited;
    money = 0;
    for (const auto& [id, each] : accounts) {
      money += each.balance;
      for (const auto& line : each.journal)
        (line.contains('>') ? paid : deposited).insert(line.substr(0, line.find_first_of("<>")));
    }
    // A deposit that is in flight during a restore may outlive its payment.
    has_doubled = has_doubled || std::ranges::adjacent_find(paid) != paid.end()
                  || (!was_restored && !std::ranges::includes(paid, deposited));
    is_settled = std::ranges::includes(deposited, paid) && (was_restored || money == 0);
  }

  std::map<std::string, ledger> accounts;
  int money = 0;
  bool was_restored = false;
  bool has_lost_change = false;
  bool has_doubled = false;
  bool is_settled = true;
};

/// Backs up the states and reminders, and restores them later.
void back_up_and_restore(caf::event_based_actor* self, const node_base& me) {
  const auto store = connect(me);
  const auto all = kv::between("mesh/reminders/", "mesh/state0");
  const auto restore = [=](const kv::range_result& backup) {
    kv::txn txn;
    txn.then(kv::put{history_key});
    for (const auto& each : backup.entries)
      txn.then(kv::put{each.key, each.value});
    for (const auto* id : {"1", "2", "3"})
      if (const auto key = std::string{bank_prefix} + id;
          !std::ranges::contains(backup.entries, key, &kv::entry::key))
        txn.then(kv::erase{key});
    me.set_timer("restore", me.random(200ms, 1s), [=] {
      self->request(store, caf::infinite, txn)
        .then([](const kv::txn_result&) {}, [](caf::error&) {});
    });
  };
  me.set_timer("backup", me.random(1s, 3s), [=] {
    self->request(store, caf::infinite, kv::range{all}).then(restore, [](const caf::error&) {});
  });
}

using auditor = caf::typed_actor<caf::reacts_to<kv::changes>>;

auditor::behavior_type audit_bank(auditor::stateful_pointer<bank_audit> self, node<auditor> me) {
  if (me.random(0, 1) == 1)
    self->spawn(back_up_and_restore, node_base{me});
  self->request(connect(me, 1min), caf::infinite, kv::watch{kv::prefix("mesh/"), 1})
    .then([](kv::subscription_id) {});
  return {[=](const kv::changes& update) {
    const auto same_revision = [](const kv::event& a, const kv::event& b) {
      return a.current.mod_revision == b.current.mod_revision;
    };
    for (const auto transaction : update.events | std::views::chunk_by(same_revision))
      self->state.apply(me, transaction);
  }};
}

constexpr const char* shown_property = "no response shows a state that was not stored";
constexpr const char* kept_property = "no stored change is lost";

experiment bank() {
  auto e = make_experiment([](host_pointer self, node<host> me) {
    const auto accounts =
      join(self, me, 1s, emulate_restores)
        .host_entities("bank", {.shards = 4, .idle_timeout = 300ms}, keep_ledger, me);
    me.every("call", 400ms, [=] {
      for (int left = me.random(1, 3); left > 0; --left)
        call(self, me, accounts[std::to_string(me.random(1, 3))], [me](const std::string& shown) {
          if (!shown.contains(": 0 entries"))
            me.invoke<fact_log>("shown " + shown);
        });
    });
    return keep_listings(self);
  });
  e.add_nodes("auditor", 1, audit_bank, {.reliable = true});
  e.always(kept_property,
           [](const world& w) { return w.count(&bank_audit::has_lost_change, true) == 0; });
  e.always("no change is doubled, and each deposit has a payment",
           [](const world& w) { return w.count(&bank_audit::has_doubled, true) == 0; });
  e.eventually("each payment arrives",
               [](const world& w) { return w.count(&bank_audit::is_settled, true) == 1; });
  e.sometimes("the store is restored",
              [](const world& w) { return w.count(&bank_audit::was_restored, true) == 1; });
  e.check_history(shown_property, [](const history& all) -> std::optional<history_violation> {
    std::set<std::string> facts;
    for (const auto& each : all)
      facts.insert(std::any_cast<std::string>(each.input));
    for (const auto& fact : facts)
      if (fact.starts_with("shown ") && !facts.contains("stored " + fact.substr(6)))
        return history_violation{fact};
    return std::nullopt;
  });
  return e;
}

TEST(lab_mesh, a_durable_bank_loses_and_doubles_nothing) {
  expect_pass(bank(), 100);
}

TEST(lab_mesh, finds_a_durable_state_that_a_former_owner_overwrites) {
  expect_found(bank(), "no-guard", "partition", kept_property);
}

TEST(lab_mesh, finds_a_response_that_leaves_before_its_commit) {
  expect_found(bank(), "respond-early", "crash", shown_property);
}

struct counter_model {
  using input = int;
  using output = int;
  output apply(const input& added) {
    return sum += added;
  }
  auto operator<=>(const counter_model&) const = default;
  int sum = 0;
};

using adder = caf::typed_actor<caf::replies_to<int>::with<int>>;

adder::behavior_type add_up(const durable<int>& me) {
  return {[=](int added) { return *me += added; }};
}

TEST(lab_mesh, reads_and_writes_of_a_durable_counter_are_linearizable) {
  experiment e{"counter"};
  e.add_nodes("n", 3, [](host_pointer self, node<host> me) {
    self->state.mesh = join_mesh(me, {.ttl = 1s, .timeout = 400ms});
    const auto counter = self->state.mesh.host_singleton("counter", add_up);
    me.every("call", 300ms, [=] {
      const int added = me.random(0, 2) / 2;
      const auto operation = me.invoke<counter_model>(added);
      self->request(counter, caf::infinite, added)
        .then([=](int sum) { operation.complete(sum); },
              [=](const caf::error& why) {
                if (added == 0 || kv::to_error(why).outcome() == kv::outcome::not_executed)
                  operation.cancel();
              });
    });
    return keep_listings(self);
  });
  e.add_troupe();
  e.linearizable<counter_model>("the counter is linearizable");
  expect_pass(e, 50);
}

TEST(lab_mesh, a_restarted_process_serves_within_a_second) {
  experiment e{"restart", {.fault_period = 4s, .recovery_period = 1s}};
  e.add_nodes("n", 2, [](host_pointer self, node<host> me) {
    self->state.mesh = join_mesh(me, {.ttl = 60s});
    const auto entities = self->state.mesh.host_entities("many", {.shards = 4}, echo);
    for (int id = 0; id < 20; ++id)
      call(self, me, entities[std::to_string(id)]);
    return keep_listings(self);
  });
  e.add_troupe();
  e.always("it has a response", [](const world& w) {
    return w.now() < 4s || w.states<host_state>().front().state.responses > 0;
  });
  for (const std::string other : {"", "; 3000 crash nodes=n2 lasts=forever"}) {
    const auto result = e.run({.last_seed = 5, .script = "3000 crash nodes=n1 lasts=1" + other});
    EXPECT_TRUE(result.passed()) << result;
  }
}

// -- Deployments

/// Passes a request on to a random entity twice, and commits on the way back.
service::behavior_type pass_on(service::pointer self, ownership owner, node_base me) {
  return {[=](const std::string& request) {
    state_once(me, request);
    auto promise = self->make_response_promise<std::string>();
    const auto respond = [=](const std::string&) {
      owner.commit(self, kv::txn{}.then(kv::get{"any"}),
                   [=, done = promise](const kv::txn_result&) mutable { done.deliver(request); });
    };
    if (request.starts_with(">>"))
      respond(request);
    else
      self
        ->request(owner.mesh().entities<service>("many")[std::to_string(me.random(1, 6))],
                  caf::infinite, ">" + request)
        .then(respond, [=](const caf::error& failure) mutable { promise.deliver(failure); });
    return promise;
  }};
}

/// Joins, calls for a while, and leaves; three times.
void deploy(host_pointer self, const node_base& me, int times_left) {
  const auto entities = join(self, me, 2s, [](meshes::router_config& config) {
                          config.options.timeout = 5s;
                          config.options.stop_timeout = 1s;
                        }).host_entities("many", {.shards = 3}, pass_on, me);
  me.every("call", me.random(50ms, 150ms),
           [=] { call(self, me, entities[std::to_string(me.random(1, 6))]); });
  // The calls end before the run does, so one that is lost stays pending.
  me.set_timer("end", me.id() == 1 ? 5s : 2s, [me] { me.cancel_timer("call"); });
  if (times_left > 0)
    me.set_timer("leave", me.id() == 1 ? 1h : me.random(500ms, 1s), [=] {
      me.cancel_timer("call");
      self->state.mesh.leave(self).then([=](kv::done) { deploy(self, me, times_left - 1); });
    });
}

experiment deployments() {
  auto e = make_experiment(
    [](host_pointer self, node<host> me) {
      deploy(self, me, 3);
      return keep_listings(self);
    },
    {.faults = {}, .fault_period = 1s});
  e.always("no request fails", [](const world& w) {
    return w.count(&host_state::errors, 0) == std::ssize(w.states<host_state>());
  });
  return e;
}

TEST(lab_mesh, processes_leave_and_join_under_nested_calls_and_no_request_fails) {
  expect_pass(deployments(), 15);
}

TEST(lab_mesh, finds_a_drain_that_refuses_a_nested_call) {
  expect_found(deployments(), "no-depth", "clock_drift", "no request fails");
}

// -- Processes that cannot serve

/// Makes a router await a response that never comes, while its client goes on.
void hang_later(const node_base& me, const meshes::transport_sink& sink) {
  auto* router = caf::actor_cast<meshes::router_actor::pointer>(sink);
  const auto silent =
    caf::actor_cast<service>(make_callback_actor(sink->home_system(), [](auto&, auto*) {}));
  router->delayed_send(
    meshes::router_actor{router}, me.random(500ms, 2s), meshes::continuation{[=] {
      router->request(silent, caf::infinite, "").await([](const std::string&) {});
    }});
}

/// A fourth node hosts entities too. Either its address is wrong, or its router soon hangs.
experiment sick_process() {
  auto e = make_experiment(
    [](host_pointer self, node<host> me) {
      const auto entities = join(self, me).host_entities("many", {.shards = 4}, echo);
      me.every("call", 100ms, [=, turn = std::make_shared<int>()] {
        call(self, me, entities[std::to_string(++*turn % 8)]);
      });
      return keep_listings(self);
    },
    {}, 8);
  e.add_nodes(
    "sick", 1,
    [](host::stateful_pointer<mesh_membership> self, node<host> me) -> host::behavior_type {
      self->state = spawn_with_bugs(self->system(), me, 1s, [me](meshes::router_config& config) {
        auto& network = edit_frames(config);
        if (me.random(0, 1) == 0)
          network.advertised = "nowhere";
        else
          network.on_start = [me](const auto& sink) { hang_later(me, sink); };
      });
      self->state.host_entities("many", {.shards = 4}, echo);
      return {[](const actor_listing<service>&) {}};
    },
    {.reliable = true});
  return e;
}

TEST(lab_mesh, a_process_that_cannot_serve_gives_up_its_share) {
  expect_pass(sick_process(), 50);
}

TEST(lab_mesh, finds_a_process_that_keeps_a_share_that_it_cannot_serve) {
  for (const auto* bug : {"always-renew", "no-address-check"})
    expect_found(sick_process(), bug, "clock_drift", recovery_property);
}

TEST(lab_mesh, an_overloaded_entity_keeps_responding_and_recovers_at_once) {
  auto e = make_experiment([](host_pointer self, node<host> me) {
    const auto hot = join(self, me).host_entities("many", {}, count, me, std::weak_ptr<int>{})["1"];
    me.every("call", 200ms, [=] { call(self, me, hot); });
    me.every("flood", 10ms, [=] {
      if (const auto number = ++self->state.flooded; number < 400)
        call(self, me, hot, [=](const auto&) { self->state.has_late_response |= number > 300; });
    });
    return keep_listings(self);
  });
  e.eventually("requests have succeeded under overload",
               [](const world& w) { return w.count(&host_state::has_late_response, true) > 0; });
  const std::vector<std::string> clock_faults{"clock_drift"};
  const auto result = e.run({.last_seed = 3, .faults = clock_faults});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_FALSE(
    e.run({.last_seed = 1, .switches = {"serve-overdue"}, .faults = clock_faults, .shrink = false})
      .passed());
}

// -- Reminders

using sleeper = service::extend<caf::reacts_to<reminder>>;

/// Each request stores a key, and a reminder that erases it. Some reminders fail at first. One
/// whose key the actor does not know is ignored.
sleeper::behavior_type sleep(sleeper::stateful_pointer<std::set<std::string>> self, ownership owner,
                             node_base me) {
  const auto prefix = "sleeping/" + owner.id() + "/";
  owner.commit(self, kv::txn{}.then(kv::range{kv::prefix(prefix)}),
               [=](const kv::txn_result& read) {
                 for (const auto& stored : std::get<kv::range_result>(read.results[0]).entries)
                   self->state.insert(stored.key);
               });
  return {
    [=](const std::string& request) {
      auto promise = self->make_response_promise<std::string>();
      const auto due = owner.now() + std::chrono::milliseconds{me.random(0, 1000)};
      kv::txn txn;
      if (owner.now().time_since_epoch() < 5s)
        txn.then(kv::put{*self->state.insert(prefix + request).first}, owner.remind(request, due));
      owner.commit(self, txn, [=](const kv::txn_result&) mutable { promise.deliver(request); });
      return promise;
    },
    [=](const reminder& due) -> caf::result<void> {
      if (owner.now() < due.due)
        throw std::logic_error{"a reminder is early"};
      if (me.random(1, 20) == 1 && owner.now().time_since_epoch() < 6s)
        return caf::sec::invalid_argument;
      if (self->state.erase(prefix + due.name) > 0)
        owner.commit(self, kv::txn{}.then(kv::erase{prefix + due.name}),
                     [](const kv::txn_result&) {});
      return caf::unit;
    }};
}

experiment reminders() {
  auto e = make_experiment([](host_pointer self, node<host> me) {
    const auto entities = join(self, me, 1s, emulate_restores)
                            .host_entities("many", {.shards = 4, .idle_timeout = 200ms}, sleep, me);
    const auto overdue = meshes::reminder_bound(meshes::reminder_prefix("mesh/", "many"), {});
    kv::txn restored;
    for (const std::string name : {"/1/old", "/2/old", "/3/old"})
      restored.then(kv::put{"sleeping" + name}, kv::put{overdue + name});
    restore_soon(self, me, restored);
    me.every("call", 300ms, [=] { call(self, me, entities[std::to_string(me.random(1, 3))]); });
    me.every("audit", 1s, [=, store = connect(me)] {
      self
        ->request(store, caf::infinite,
                  kv::range{.keys = kv::prefix("sleeping/"), .count_only = true})
        .then([=](const kv::range_result& found) { self->state.sleeping = found.count; },
              [](const caf::error&) {});
    });
    return keep_listings(self);
  });
  // So n3 learns of the restore late, but still gets requests at once.
  e.add_fault({.name = "slow_store", .apply = [](const fault&, conditions& all) {
                 for (node_id member = 4; member <= all.size(); ++member)
                   all.link(member, 3).delay += 100ms;
               }});
  e.eventually("every reminder has fired",
               [](const world& w) { return w.count(&host_state::sleeping, 0) == 3; });
  e.sometimes("a reminder waits",
              [](const world& w) { return w.count(&host_state::sleeping, 2) > 0; });
  return e;
}

TEST(lab_mesh, every_stored_reminder_fires) {
  expect_pass(reminders(), 50);
}

TEST(lab_mesh, finds_a_reminder_that_is_deleted_after_a_failure) {
  expect_found(reminders(), "drop-failed-reminder", "crash", "every reminder has fired");
}

TEST(lab_mesh, finds_a_reminder_that_a_former_owner_acknowledges) {
  expect_found(reminders(), "any-owner-acknowledges", "slow_store", "every reminder has fired");
}

} // namespace
} // namespace troupe::lab::mesh_promises
