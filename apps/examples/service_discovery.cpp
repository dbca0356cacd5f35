// Actors register under a lease, and a cache tracks them. An actor that exits is removed.
//
// Output:
//   web servers:
//   web servers: 10.0.0.1:80
//   web servers: 10.0.0.1:80 10.0.0.2:80
//   web servers: 10.0.0.2:80

#include <caf/all.hpp>
#include <iostream>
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

int main() {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto cluster = troupe::cluster::launch(1);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto store = troupe::spawn_client(system, cluster->connect());

  const troupe::cache servers{cluster->connect(), kv::prefix("web/")};
  const caf::scoped_actor self{system};
  servers.notify(caf::actor{self});
  const auto print_update = [&] {
    self->receive([](const kv::changes&) { std::cout << "web servers:"; });
    for (const auto& server : servers.list().entries)
      std::cout << ' ' << server.value;
    std::cout << '\n';
  };
  print_update();
  const auto first = system.spawn(web_server, store, "10.0.0.1:80");
  print_update();
  const auto second = system.spawn(web_server, store, "10.0.0.2:80");
  print_update();
  self->send_exit(first, caf::exit_reason::kill);
  print_update();
  self->send_exit(second, caf::exit_reason::user_shutdown);
}
