// A process of a mesh, which also builds against the previous release. It hosts counters. For each
// id on standard input it prints the next count and the NAME of its owner, and for "1/NUMBER" the
// quotient that a singleton returns. It leaves when the input ends.
//
// Usage: mesh_peer STORE_URL NAME LISTEN

#include <caf/all.hpp>
#include <iostream>
#include <troupe/log.hpp>
#include <troupe/mesh.hpp>

namespace {

namespace kv = troupe::kv;
using counter = caf::typed_actor<caf::replies_to<caf::add_atom>::with<std::string>>;

counter::behavior_type count(counter::stateful_pointer<int> self, const troupe::ownership& owner,
                             const std::string& name) {
  const auto key = "counts/" + owner.id();
  owner.commit(self, kv::txn{}.then(kv::get{key}), [=](const kv::txn_result& read) {
    if (const auto& stored = std::get<kv::get_result>(read.results[0]).found)
      self->state = std::stoi(stored->value);
  });
  return {[=](caf::add_atom) {
    auto promise = self->make_response_promise<std::string>();
    const auto next = std::to_string(++self->state);
    owner.commit(self, kv::txn{}.then(kv::put{key, next}),
                 [=](const kv::txn_result&) mutable { promise.deliver(next + " " + name); });
    return promise;
  }};
}

using divider = caf::typed_actor<caf::replies_to<double>::with<double>>;

divider::behavior_type invert(divider::pointer, const troupe::ownership&) {
  return {[](double x) { return 1 / x; }};
}

/// Releases up to 0.6 lack the option, and need none.
auto without_tls(auto options) {
  if constexpr (requires { options.allow_unauthenticated; })
    options.allow_unauthenticated = true;
  return options;
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  troupe::log_to_outputs(troupe::log_level::warn);
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto mesh = troupe::join_mesh(system, troupe::client::connect({{argv[1]}}),
                                      without_tls(troupe::mesh_options{.listen = argv[3]}));
  const auto counters = mesh.host_entities("counters", {.shards = 4}, count, std::string{argv[2]});
  const auto inverse = mesh.host_singleton("inverse", invert);
  const caf::scoped_actor self{system};
  const auto fail = [](const caf::error& why) {
    std::cout << "failed " << kv::to_error(why).what() << '\n';
  };
  std::cout << std::unitbuf;
  for (std::string id; std::cin >> id;)
    if (id.starts_with("1/"))
      self->request(inverse, caf::infinite, std::stod(id.substr(2)))
        .receive([](double quotient) { std::cout << quotient << '\n'; }, fail);
    else
      self->request(counters[id], caf::infinite, caf::add_atom_v)
        .receive([](const std::string& response) { std::cout << response << '\n'; }, fail);
}
