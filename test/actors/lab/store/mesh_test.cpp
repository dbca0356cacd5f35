// The promises of names, singletons and shards under faults. Each planted bug is a wrapper around
// the router's store or transport.

#include "actors/lab/store/node_mesh.hpp"
#include "actors/mesh/codec.hpp"
#include "actors/scheduler/callback_actor.hpp"
#include "test/support/sweep.hpp"

#include <fmt/format.h>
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

/// Returns a store whose messages to the sender of a `Request` pass through `edit`, which returns
/// false to drop one.
template <class Request>
client_actor edit_responses(const client_actor& store, std::function<bool(caf::message&)> edit) {
  auto& system = store->home_system();
  return caf::actor_cast<client_actor>(
    make_callback_actor(system, [=, &system](auto& request, auto*) {
      const caf::message content = request.move_content_to_message();
      auto sender = request.sender;
      if (content.match_elements<Request>())
        sender = make_callback_actor(system, [edit, sender](auto& response, auto*) {
          if (auto edited = response.move_content_to_message(); edit(edited))
            sender->enqueue(response.sender, response.mid, edited, nullptr);
        });
      store->enqueue(sender, request.mid, content, nullptr);
    }));
}

/// Asks for a retry of a request that has failed.
struct retrying_transport final : meshes::transport {
  explicit retrying_transport(std::unique_ptr<transport> wrapped) : inner{std::move(wrapped)} {}

  void start(meshes::transport_sink sink) override {
    inner->start(sink);
  }
  std::string address() const override {
    return inner->address();
  }
  void connect(const std::string& address) override {
    inner->connect(address);
  }
  bool is_flushed() const override {
    return true;
  }

  bool send(meshes::link_id link, const meshes::frame& content,
            const meshes::tuple_type* payload) override {
    auto sent = content;
    if (sent.kind() == meshes::frame::ERROR)
      sent.set_kind(meshes::frame::RETRY);
    return inner->send(link, sent, payload);
  }

  std::unique_ptr<transport> inner;
};

const std::map<std::string, std::function<void(meshes::router_config&)>> bugs{
  {"same-run", [](auto& config) { config.run = std::stoul(config.network->address().substr(1)); }},
  {"no-guard", [](auto& config) { config.fencing = false; }},
  {"resend",
   [](auto& config) {
     config.network = std::make_unique<retrying_transport>(std::move(config.network));
   }},
  {"ignore-lost-lease",
   [](auto& config) {
     config.store = edit_responses<kv::grant>(
       config.store, [](caf::message& it) { return !it.match_elements<kv::lease_lost>(); });
   }},
  {"ignore-unknown-outcome", [](auto& config) {
     config.store = edit_responses<kv::txn>(config.store, [](caf::message& it) {
       if (it.match_elements<caf::error>())
         it = caf::make_message(meshes::refusal(kv::error_code::other, "failed"));
       return true;
     });
   }}};

mesh join(host_pointer self, const node_base& me, std::chrono::seconds ttl = 1s) {
  auto config = detail::router_config_of(me, {.ttl = ttl, .timeout = 400ms, .stop_timeout = 300ms});
  for (const auto& [name, plant] : bugs)
    if (me.enabled(name))
      plant(config);
  return self->state.mesh = meshes::spawn_router(self->system(), std::move(config));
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
        if (kv::to_error(failure).outcome() == kv::outcome::not_executed)
          state_once(me, request);
      });
}

host::behavior_type keep_listings(host_pointer self) {
  return {[self](const actor_listing<service>& listing) { self->state.listed = listing.actors; }};
}

template <class Behavior>
experiment make_experiment(Behavior behavior, experiment_options options = {}) {
  options.recovery_period = 6s;
  experiment e{"mesh", options};
  e.add_nodes("n", 3, behavior);
  e.add_troupe();
  for (const auto& [name, plant] : bugs)
    e.add_switch(name, "A planted bug.");
  e.linearizable<unique_facts>("nothing happens twice");
  e.eventually("every request has ended, and new ones succeed", [](const world& w) {
    return std::ranges::count_if(
             w.states<host_state>(),
             [](const auto& node) { return node.state.pending == 0 && node.state.responses >= 3; })
           == 3;
  });
  return e;
}

void expect_pass(const experiment& e) {
  const auto result = e.run({.last_seed = troupe::test::sweep(100)});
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

} // namespace
} // namespace troupe::lab::mesh_promises
