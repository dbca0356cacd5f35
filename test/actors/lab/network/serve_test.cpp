// With the arguments `probe FLAGS...` or `echo FLAGS...`, this program is an experiment for
// serve_test.py.

#include "actors/lab/core/definition.hpp"
#include "actors/lab/network/addresses.hpp"
#include "actors/lab/network/serve.hpp"
#include "test/actors/mesh/sample_values.hpp"

#include <caf/event_based_actor.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sstream>
#include <troupe/lab.hpp>

namespace troupe::lab {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::ThrowsMessage;

struct progress {
  int starts = 0;
  TROUPE_LAB_FIELDS(progress, starts);
};

using doubler = caf::typed_actor<caf::replies_to<int>::with<int>, caf::reacts_to<std::string>>;

struct doubling_model {
  using input = int;
  using output = int;
};

/// Counts its starts on disk, and notes the texts that it receives.
doubler::behavior_type serve_doubles(doubler::stateful_pointer<progress> self, node<doubler> me) {
  me.disk().append("starts", "x");
  me.disk().sync();
  self->state.starts = static_cast<int>(me.disk().read("starts").size());
  return {[](int number) { return 2 * number; }, [me](const std::string& text) { me.note(text); }};
}

/// Sends numbered texts at its start, and then a request every 50 ms.
doubler::behavior_type ask_for_doubles(doubler::stateful_pointer<progress> self, node<doubler> me) {
  for (int i = 1; i <= 2000; ++i)
    me.send(1, "text " + std::to_string(i));
  me.send(me.id(), std::string{"two\nlines \x1b[31m"});
  // This actor never ends by itself, and ignores exit messages while it waits.
  self->spawn([me](caf::event_based_actor* child) {
    child->request(caf::actor_cast<caf::actor>(child), caf::infinite, 1).await([me](int) {});
  });
  if (me.enabled("throw"))
    me.set_timer("throw", 1ms, [] { throw std::runtime_error{"broken\non purpose"}; });
  return {[](int number) { return number; },
          [self, me](const std::string& text) {
            me.note(text);
            if (me.enabled("ask"))
              me.every("ask", 50ms, [=] {
                const auto asked = me.invoke<doubling_model>(21);
                self->request(me.link(1), 1s, 21)
                  .then([asked](int answer) { asked.complete(answer); },
                        [asked](const caf::error&) { asked.cancel(); });
              });
          }};
}

experiment probe_experiment() {
  experiment result{"probe"};
  result.add_nodes("server", 1, serve_doubles);
  result.add_nodes("client", 1, ask_for_doubles);
  result.add_switch("ask", "The client sends requests.");
  result.add_switch("throw", "The client throws an exception.");
  return result;
}

using troupe::test::sample;
using sample_echo = caf::typed_actor<caf::replies_to<sample>::with<sample>>;

/// Node 1 sends samples to node 2, and counts those that return unchanged.
sample_echo::behavior_type echo_samples(sample_echo::stateful_pointer<int> self,
                                        node<sample_echo> me) {
  for (std::uint64_t seed = 0; seed < 100 && me.id() == 1; ++seed)
    self->request(me.link(2), 10min, troupe::test::sample_of(seed)).then([=](const sample& x) {
      if (x == troupe::test::sample_of(seed))
        me.note("intact " + std::to_string(++self->state));
    });
  return {[](const sample& x) { return x; }};
}

/// Has the names of `probe_experiment`, and other messages.
experiment echo_experiment() {
  experiment result{"probe"};
  result.add_nodes("server", 1, echo_samples);
  result.add_nodes("client", 1, echo_samples);
  return result;
}

auto rejects_with(const std::string& text) {
  return ThrowsMessage<std::invalid_argument>(HasSubstr(text));
}

TEST(lab_addresses, default_to_consecutive_loopback_ports) {
  EXPECT_THAT(detail::node_addresses({}, 2),
              ElementsAre(host_and_port{"127.0.0.1", 7401}, host_and_port{"127.0.0.1", 7402}));
}

TEST(lab_addresses, accept_names_and_ipv6) {
  EXPECT_THAT(detail::node_addresses({"a.example:1", "[::1]:65535"}, 2),
              ElementsAre(host_and_port{"a.example", 1}, host_and_port{"::1", 65535}));
}

TEST(lab_addresses, reject_malformed_repeated_and_missing_entries) {
  for (const std::string bad :
       {"", "a", "a:", ":1", "a:0", "a:65537", "a:-1", "a:1x", "::1:1", "[]:1", "http://a:1"})
    EXPECT_THAT([&] { detail::node_addresses({bad}, 1); }, rejects_with("HOST:PORT")) << bad;
  EXPECT_THAT([] { detail::node_addresses({"a:1", "a:1"}, 2); }, rejects_with("twice"));
  EXPECT_THAT([] { detail::node_addresses({"a:1"}, 2); }, rejects_with("each of the 2 nodes"));
}

class unused_store final : public detail::store_provider {
  std::unique_ptr<detail::simulated_store> simulate(sim::stage&, sim::network&, sim::trace&,
                                                    std::uint64_t) const override {
    return nullptr;
  }

  caf::strong_actor_ptr connect(caf::actor_system&, const std::vector<std::string>&,
                                std::chrono::milliseconds) const override {
    return nullptr;
  }
};

TEST(lab_serve, rejects_options_that_do_not_fit_the_experiment) {
  auto probe = probe_experiment().definition();
  const auto serving = [&](detail::serve_options options) {
    // The invalid address keeps the node from starting if a check is missing.
    options.peers = {"invalid"};
    return [&probe, options] {
      std::ostringstream out;
      detail::serve(probe, options, out);
    };
  };
  EXPECT_THAT(serving({.node = "3"}), rejects_with("server, client, or an id from 1 to 2"));
  EXPECT_THAT(serving({.node = "1", .switches = {"x"}}), rejects_with("unknown switch"));
  EXPECT_THAT(serving({.node = "1", .endpoints = {"a:1"}}), rejects_with("--endpoints is only"));
  probe.store = std::make_shared<unused_store>();
  probe.members = {{.name = "troupe1"}};
  EXPECT_THAT(serving({.node = "server"}), rejects_with("with --endpoints"));
  EXPECT_THAT(serving({.node = "troupe1"}), rejects_with("cannot serve"));
}

} // namespace
} // namespace troupe::lab

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == std::string_view{"probe"})
    return troupe::lab::probe_experiment().main(argc - 1, argv + 1);
  if (argc > 1 && argv[1] == std::string_view{"echo"})
    return troupe::lab::echo_experiment().main(argc - 1, argv + 1);
  testing::InitGoogleMock(&argc, argv);
  return RUN_ALL_TESTS();
}
