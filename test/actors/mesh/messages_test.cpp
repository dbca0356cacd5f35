#include "actors/net/dialer.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "test/actors/mesh/mesh_fixture.hpp"
#include "test/actors/mesh/other_version.hpp"
#include "test/actors/mesh/sample_values.hpp"
#include "test/actors/peer/certificates.hpp"

namespace troupe::test {
namespace {

using mesh_messages = mesh_fixture;

TEST_F(mesh_messages, arrive_whole_and_in_order) {
  join("b").publish("p");
  auto& a = join("a");
  const auto remote = a.resolve("p");
  const auto text = [](int i) {
    return std::string(i % 50 == 0 ? 3'000'000 : i, 'x') + std::to_string(i);
  };
  for (int i = 0; i < 300; ++i)
    a.self->send(remote, text(i));
  for (int i = 0; i < 300; ++i)
    a.self->receive([&](const std::string& echo) { EXPECT_TRUE(echo == text(i)) << i; });
}

TEST_F(mesh_messages, carry_every_value_unchanged) {
  using echo =
    caf::typed_actor<caf::replies_to<sample>::with<sample>, caf::replies_to<double>::with<double>>;
  join("b").mesh.host_singleton("echo", [](echo::pointer, const ownership&) -> echo::behavior_type {
    return {[](const sample& x) { return x; }, [](double x) { return 1 / x; }};
  });
  auto& a = join("a");
  const auto remote = a.mesh.singleton<echo>("echo");
  EXPECT_EQ(a.await<double>(a.self->request(remote, caf::infinite, -0.0)), -HUGE_VAL);
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    const auto sent = sample_of(seed);
    ASSERT_TRUE(a.await<sample>(a.self->request(remote, caf::infinite, sent)) == sent) << seed;
  }
}

struct transfer {
  int from = 0;
  int to = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, transfer& x) {
    return f(x.from, x.to);
  }
};

struct balance {
  int amount = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, balance& x) {
    return f(x.amount);
  }
};

TEST_F(mesh_messages, with_changed_fields_are_refused_although_their_bytes_fit) {
  using bank = caf::typed_actor<caf::replies_to<transfer>::with<int>,
                                caf::replies_to<caf::get_atom>::with<balance>,
                                caf::replies_to<int>::with<int>>;
  host_other_version_of_bank(join("b").mesh);
  auto& a = join("a");
  const auto ask = [&](auto message) {
    return a.self->request(a.mesh.singleton<bank>("bank"), caf::infinite, message);
  };
  const auto is_refused = fails_as(wrong_interface, not_executed, "the fields differ");
  EXPECT_THAT(error_of([&] { a.await<int>(ask(transfer{1, 2})); }), is_refused);
  EXPECT_THAT(error_of([&] { a.await<balance>(ask(caf::get_atom_v)); }), is_refused);
  EXPECT_EQ(a.await<int>(ask(7)), 7);
}

TEST_F(mesh_messages, each_failure_says_whether_the_request_may_have_run) {
  join("b").publish("p");
  auto& a = join("a");
  const auto remote = a.resolve("p");
  EXPECT_THAT(a.failure(remote, std::string(5 << 20, 'x')), fails_as(too_large, not_executed));
  EXPECT_THAT(a.failure(remote, "large"), fails_as(too_large, unknown));
  EXPECT_THAT(a.failure(a.host_singleton(), "delegate"), fails_as(invalid_argument, unknown));
  EXPECT_THAT(a.failure(remote, "drop"), fails_as(other, unknown, "dropped"));
  a.begin(remote, "error")
    .receive([](const std::string&) { ADD_FAILURE(); },
             [](const caf::error& failure) {
               EXPECT_TRUE(failure == caf::sec::invalid_argument);
               EXPECT_EQ(failure.context().get_as<std::string>(0), "why");
             });
  EXPECT_EQ(a.failure(remote, "crash").outcome(), unknown);
}

TEST_F(mesh_messages, cannot_carry_an_actor_handle) {
  using receiver = caf::typed_actor<caf::replies_to<probe>::with<std::string>>;
  auto& a = join("a");
  auto pending = a.self->request(a.mesh.singleton<receiver>("one"), caf::infinite, a.publish("p"));
  EXPECT_THAT(error_of([&] { a.await(pending); }),
              fails_as(invalid_argument, not_executed, "handles"));
}

TEST_F(mesh_messages, wait_for_an_owner_within_the_bounds) {
  options.max_requests = 4;
  auto& a = join("a");
  const auto proxy = a.mesh.singleton<probe>("one");
  a.publish("healthy");
  ASSERT_TRUE(a.becomes_ready());
  for (int i = 0; i < 5; ++i) {
    a.self->send(proxy, "where");
    EXPECT_EQ(a.ask(a.resolve("healthy"), "x"), "x");
  }
  EXPECT_THAT(a.failure(proxy, "where"), fails_as(overloaded, not_executed, "no process"));
  EXPECT_TRUE(logs(R"(a one-way message to "one" failed)"));
  options.max_requests = 100;
  options.timeout = 50ms;
  auto& b = join("b");
  EXPECT_THAT(b.failure(b.mesh.singleton<probe>("one"), "x"),
              fails_as(timeout, not_executed, "no process"));
  b.host_singleton();
  for (int i = 0; i < 4; ++i)
    a.self->receive([](const std::string& place) { EXPECT_EQ(place, "b"); });
  EXPECT_EQ(b.counts.handled, 4);
  EXPECT_THAT(b.failure(b.mesh.singleton<probe>("one"), "hold"), fails_as(timeout, unknown));
  a.failure(proxy, "quit");
}

TEST_F(mesh_messages, beyond_the_window_wait_in_the_sender_and_follow_a_move) {
  options.window = 1;
  options.stop_timeout = 50ms;
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  auto& b = join("b");
  const auto proxy = b.host_singleton();
  b.self->send(proxy, "hold");
  auto pending = b.begin(proxy, "where");
  ASSERT_TRUE(eventually([&] { return a.counts.handled >= 2; }));
  a.leave();
  EXPECT_EQ(b.await(pending), "b");
}

TEST_F(mesh_messages, each_request_of_a_flood_runs_once_or_is_refused) {
  options.max_requests = 50;
  auto& a = join("a");
  a.host_singleton();
  auto& b = join("b");
  const auto proxy = b.mesh.singleton<probe>("one");
  std::list<decltype(b.begin(proxy, ""))> pending;
  while (pending.size() < 2000)
    pending.push_back(b.begin(proxy, "x"));
  int responses = 0;
  for (auto& each : pending)
    each.receive([&](const std::string&) { ++responses; },
                 [](const caf::error& failure) {
                   EXPECT_THAT(kv::to_error(failure), fails_as(overloaded, not_executed));
                 });
  EXPECT_GE(responses, 50);
  EXPECT_EQ(a.counts.handled, responses);
  EXPECT_EQ(b.ask(proxy, "x"), "x");
}

TEST_F(mesh_messages, a_stuck_actor_takes_at_most_half_of_the_requests) {
  auto& a = join("a");
  options.max_requests = 4;
  options.max_entities = 2;
  options.stop_timeout = 50ms;
  auto& b = join("b");
  b.host_entities({.shards = 1});
  const auto entities = a.mesh.entities<probe>("many");
  a.ask(entities["stuck"], "where");
  for (int i = 0; i < 2; ++i)
    a.self->send(entities["stuck"], "hold");
  EXPECT_THAT(a.failure(entities["stuck"], "x"), fails_as(overloaded, not_executed, "the actor"));
  EXPECT_EQ(a.ask(entities["second"], "x"), "x");
  EXPECT_THAT(a.failure(entities["third"], "x"),
              fails_as(overloaded, not_executed, "max_entities"));
  b.leave();
}

TEST_F(mesh_messages, tls_admits_only_certificates_of_the_ca) {
  const temporary_directory own_files{std::filesystem::temp_directory_path(), "troupe-mesh"};
  const temporary_directory other_files{std::filesystem::temp_directory_path(), "troupe-mesh"};
  peer::certificate_authority authority{own_files.path()};
  peer::certificate_authority stranger{other_files.path()};
  const auto join_with = [&](const peer::certificate_files& files) {
    options.tls = {files.certificate, files.key, authority.file()};
    return &join("secure");
  };
  auto* plain = &join("plain");
  auto* server = join_with(authority.issue());
  server->publish("p");
  for (auto* refused : {plain, join_with(stranger.issue())})
    EXPECT_THAT(refused->failure(refused->resolve("p"), "x"), fails_as(unavailable, not_executed));
  auto* admitted = join_with(authority.issue());
  const std::string large(3'000'000, 'x');
  EXPECT_TRUE(admitted->ask(admitted->resolve("p"), large) == large);
  EXPECT_EQ(server->counts.handled, 1);
}

TEST_F(mesh_messages, a_port_beyond_loopback_needs_mutual_tls_or_permission) {
  const temporary_directory files{std::filesystem::temp_directory_path(), "troupe-mesh"};
  peer::certificate_authority authority{files.path()};
  const auto own = authority.issue();
  const auto is_refused = fails_as(invalid_argument, not_executed, "allow_unauthenticated");
  options.listen = "0.0.0.0:0";
  options.advertise = "127.0.0.1:0";
  EXPECT_THAT(error_of([&] { join("plain"); }), is_refused);
  options.tls = {own.certificate, own.key, authority.file()};
  options.tls->client_certificates = false;
  EXPECT_THAT(error_of([&] { join("one-sided"); }), is_refused);
  options.tls->client_certificates = true;
  EXPECT_NO_THROW(join("mutual"));
  options.tls.reset();
  options.allow_unauthenticated = true;
  EXPECT_NO_THROW(join("permitted"));
}

TEST_F(mesh_messages, the_port_serves_protocol_1_and_closes_on_other_input) {
  using namespace std::string_literals;
  auto& a = join("a");
  a.publish("p");
  a.resolve("p");
  peer::dialer dialer{{{parse_host_port(address_of(keys("names/").at(0))).value()}},
                      {.patience = 60s},
                      std::make_shared<monotonic_clock>(),
                      nullptr};
  // Returns the first `size` bytes of the response, or all of them until the connection closes.
  const auto exchange = [&](const std::string& input, std::size_t size = 1000) {
    std::string why;
    const auto socket = dialer.dial(why).value().socket;
    ::send(socket.get(), input.data(), input.size(), MSG_NOSIGNAL);
    std::string output;
    EXPECT_TRUE(eventually([&] {
      char byte = 0;
      const auto count = ::recv(socket.get(), &byte, 1, MSG_DONTWAIT);
      return count > 0 ? (output += byte).size() == size : count == 0 || errno != EAGAIN;
    }));
    return output;
  };
  const auto greeting = "\1\0\0\0\0\0\0\1troupe mesh protocol 1\r\n"s;
  for (const auto& input :
       {std::string(40, 'G'), greeting.substr(0, 29) + "2\r\n", greeting + "\0\0\0\0"s,
        greeting + "\xff\xff\xff\xff", greeting + "\0\0\0\1\xff"s})
    EXPECT_TRUE(greeting.starts_with(exchange(input)));
  // A request with the id "requests" for the unknown service "s", and its RETRY.
  const auto retry = greeting + "\0\0\0\x0b\x08\x03\x11requests"s;
  EXPECT_EQ(exchange(greeting + "\0\0\0\x0c\x11requests\x32\x01s"s, retry.size()), retry);
}

} // namespace
} // namespace troupe::test
