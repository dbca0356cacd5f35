#pragma once

#include <caf/timeout_definition.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <troupe/client_actor.hpp>
#include <troupe/mesh/interface.hpp>
#include <utility>

/// Internal: the requests that the templates of <troupe/mesh.hpp> send to a process's router.
namespace troupe::meshes {

struct hosted_actor;
struct router_inbox;

struct resolve_name {
  std::string name;
  const interface_type* interface = nullptr;
  std::chrono::milliseconds max_wait{0};
};

struct commit_guarded {
  std::shared_ptr<hosted_actor> owner;
  kv::txn txn;
};

struct leave_mesh {};

template <class Result, class Self, class Request>
auto ask(const Self& self, const caf::strong_actor_ptr& router, Request request) {
  using handle = caf::typed_actor<typename caf::replies_to<Request>::template with<Result>>;
  return self->request(caf::actor_cast<handle>(router), caf::infinite, std::move(request));
}

} // namespace troupe::meshes

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::resolve_name)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::commit_guarded)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::leave_mesh)
