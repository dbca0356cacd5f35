// Actors register under a lease, and another actor tracks them. An actor that exits is removed.
//
// Output:
//   web servers:
//   web servers: 10.0.0.1:80
//   web servers: 10.0.0.1:80 10.0.0.2:80
//   web servers: 10.0.0.2:80

#include <caf/all.hpp>
#include <iostream>
#include <map>
#include <string>
#include <troupe/troupe.hpp>

namespace kv = troupe::kv;

/// Stays registered while it lives: the client renews its lease, and revokes it when it exits.
caf::behavior web_server(caf::event_based_actor* self, const troupe::client_actor& store,
                         const std::string& address) {
  const auto fail = [=](caf::error& error) { self->quit(error); };
  const auto announce = [=](const kv::granted& lease) {
    self->request(store, caf::infinite, kv::put{"web/" + address, address, lease.id})
      .then([](const kv::put_result&) {}, fail);
  };
  self->request(store, caf::infinite, kv::grant{}).then(announce, fail);
  return {[=](const kv::lease_lost&) { self->quit(); }};
}

/// Keeps a copy of the registrations, and sends the addresses to `listener` after each change.
caf::behavior tracker(caf::stateful_actor<std::map<std::string, std::string>>* self,
                      const troupe::client_actor& store, const caf::actor& listener) {
  self->request(store, caf::infinite, kv::follow{kv::prefix("web/")})
    .then([](kv::subscription_id) {}, [=](caf::error& error) { self->quit(error); });
  return {
    [=](const kv::changes& changes) {
      changes.apply_to(self->state);
      std::string addresses;
      for (const auto& [key, address] : self->state)
        addresses += " " + address;
      self->send(listener, addresses);
    },
    [=](const kv::subscription_ended&) { self->quit(); },
  };
}

int main() {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto cluster = troupe::cluster::launch(1);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto store = troupe::spawn_client(system, cluster->connect());

  const caf::scoped_actor self{system};
  const auto print_update = [&] {
    self->receive([](const std::string& list) { std::cout << "web servers:" << list << '\n'; });
  };
  const auto web = system.spawn(tracker, store, caf::actor{self});
  print_update();
  const auto first = system.spawn(web_server, store, "10.0.0.1:80");
  print_update();
  const auto second = system.spawn(web_server, store, "10.0.0.2:80");
  print_update();
  self->send_exit(first, caf::exit_reason::kill);
  print_update();

  self->send_exit(second, caf::exit_reason::user_shutdown);
  self->send_exit(web, caf::exit_reason::user_shutdown);
}
