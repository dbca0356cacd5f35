// A chat service. Users and rooms are durable entities. A room pushes each post to the gateways
// that have its name, and a user's session ends by a reminder after two seconds without a post.
//
//   chat --store URL    a real process. CHAT_USER and CHAT_PASS log in, and CHAT_CA, CHAT_CERT and
//                       CHAT_KEY turn on TLS, for the store and for the mesh
//   chat                the same actors in the lab

#include <caf/all.hpp>
#include <csignal>
#include <iostream>
#include <random>
#include <syncstream>
#include <troupe/lab.hpp>
#include <troupe/log.hpp>

using namespace std::literals;
using std::to_string, troupe::durable, troupe::reminder;
namespace kv = troupe::kv;
namespace lab = troupe::lab;

struct post {
  std::string room, user, text;
  TROUPE_LAB_FIELDS(post, room, user, text);
};

using printer = std::function<void(const std::string&)>;
using gateway = caf::typed_actor<caf::reacts_to<post>>;
using gateways = troupe::actor_listing<gateway>;
using poster = caf::typed_actor<caf::replies_to<post>::with<int>>;
using room = poster::extend<caf::reacts_to<gateways>>;
using user = poster::extend<caf::reacts_to<reminder>>;

struct tally {
  int posts = 0;
};

// Numbers the posts. A post is pushed once its number is saved.
room::behavior_type run_room(room::stateful_pointer<gateways> self, durable<tally> me) {
  me.mesh().subscribe<gateway>(self, "gateways/" + me.id());
  return {[=](const post& sent) {
            for (const auto& subscriber : self->state.actors)
              self->send(subscriber, sent);
            return ++me->posts;
          },
          [=](const gateways& listing) { self->state = listing; }};
}

// Each post moves the end of the session.
user::behavior_type run_user(user::pointer self, durable<tally> me) {
  return {[=](const post& sent) {
            ++me->posts;
            me.remind("end", 2s);
            return self->delegate(me.mesh().entities<poster>("rooms")[sent.room], sent);
          },
          [=](const reminder&) { me.erase(); }};
}

// Hosts a share of the entities, and subscribes to the lobby.
gateway::behavior_type run_gateway(gateway::pointer self, troupe::mesh mesh, printer print) {
  mesh.host_entities("rooms", {.shards = 8}, run_room);
  mesh.host_entities("users", {.shards = 8}, run_user);
  mesh.publish("gateways/lobby", gateway{self});
  return {[=](const post& pushed) { print(pushed.user + " says " + pushed.text); }};
}

void visit(caf::event_based_actor* self, troupe::mesh mesh, printer print, std::uint64_t random) {
  const post sent{random % 2 == 0 ? "lobby" : "attic", "user" + to_string(random % 199), "hello"};
  self->request(mesh.entities<poster>("users")[sent.user], caf::infinite, sent)
    .then([=](int number) { print("posted " + sent.room + " #" + to_string(number)); },
          [=](const caf::error& why) { print("failed: "s + kv::to_error(why).what()); });
}

int run_process(const std::string& url) try {
  const auto env = [](const char* name) { return getenv(name) != nullptr ? getenv(name) : ""; };
  const printer print = [](const auto& line) { std::osyncstream{std::cout} << line << std::endl; };
  sigset_t signals{};
  for (const int number : {SIGINT, SIGTERM})
    sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr); // Before any thread starts.
  troupe::log_to_outputs(troupe::log_level::warn);
  const auto ca = env("CHAT_CA"), cert = env("CHAT_CERT"), key = env("CHAT_KEY");
  const troupe::client_options login{{url}, 10s, env("CHAT_USER"), env("CHAT_PASS"), ca, cert, key};
  // A user that moves waits for its posts, which may be queued in a room while the store is slow.
  troupe::mesh_options options{.ttl = 5s, .stop_timeout = 10s};
  if (!login.cert_file.empty())
    options.tls = {cert, key, ca};
  caf::actor_system_config config;
  caf::actor_system system{config}; // Its destructor waits until the mesh has handed over.
  const auto membership = troupe::join_mesh(system, troupe::client::connect(login), options);
  const troupe::mesh& mesh = membership;
  system.spawn(run_gateway, mesh, print);
  for (const timespec pause{0, 40'000'000}; sigtimedwait(&signals, nullptr, &pause) < 0;)
    system.spawn(visit, mesh, print, std::random_device{}());
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}

int main(int argc, char** argv) {
  if (argc == 3 && argv[1] == std::string{"--store"})
    return run_process(argv[2]);
  using state = std::pair<troupe::mesh_membership, bool>; // The store has no session.
  lab::experiment e{"chat", {.fault_period = 3s, .recovery_period = 12s}};
  e.add_nodes("n", 3, [](gateway::stateful_pointer<state> self, lab::node<gateway> me) {
    const troupe::mesh mesh = self->state.first = lab::join_mesh(me, {.ttl = 1s, .timeout = 2s});
    const printer print = [me](const auto& line) { me.note(line); };
    for (int i = 1; i <= 10; ++i)
      me.set_timer(to_string(i), i * 300ms,
                   [=] { self->spawn(visit, mesh, print, me.generator()()); });
    me.every("audit", 1s, [=, store = lab::connect(me)] {
      self->request(store, caf::infinite, kv::range{kv::prefix("mesh/state/5:users/")})
        .then([=](const kv::range_result& all) { self->state.second = all.count == 0; },
              [](const caf::error&) {});
    });
    return run_gateway(self, mesh, print);
  });
  e.add_troupe();
  e.eventually("sessions end", [](const auto& w) { return w.count(&state::second, true) == 3; });
  return e.main(argc, argv);
}
