#pragma once

#include <caf/timeout_definition.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <troupe/client_actor.hpp>
#include <troupe/mesh/interface.hpp>
#include <troupe/mesh/status.hpp>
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
  /// The actor goes on after an error for which `is_refusal` holds.
  bool handles_refusal = false;
};

/// Whether a commit has failed without effect, and its actor is still the owner.
inline bool is_refusal(const kv::error& failure) {
  return failure.outcome() == kv::outcome::not_executed
         && failure.code() != kv::error_code::lock_lost;
}

caf::strong_actor_ptr copy_proxy(const caf::strong_actor_ptr& proxy,
                                 std::chrono::milliseconds timeout);

struct leave_mesh {};

struct get_status {};

template <class Result, class Self, class Request>
auto ask(const Self& self, const caf::strong_actor_ptr& router, Request request) {
  using handle = caf::typed_actor<typename caf::replies_to<Request>::template with<Result>>;
  return self->request(caf::actor_cast<handle>(router), caf::infinite, std::move(request));
}

} // namespace troupe::meshes

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::resolve_name)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::commit_guarded)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::leave_mesh)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::get_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::mesh_status)
