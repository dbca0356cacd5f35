// Implements <troupe/mesh.hpp>.

#include "actors/client/api/call_context.hpp"
#include "actors/mesh/hosted_actor.hpp"
#include "actors/mesh/reminder_key.hpp"
#include "actors/mesh/router_inbox.hpp"
#include "actors/mesh/tcp_transport.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <array>
#include <caf/send.hpp>
#include <random>
#include <troupe/mesh.hpp>
#include <unistd.h>
#include <utility>

namespace troupe {

namespace {

constexpr std::uint32_t max_shards = 4096;

template <class Message>
void send_to_router(const caf::strong_actor_ptr& router, Message message) {
  caf::anon_send(caf::actor_cast<meshes::router_actor>(router), std::move(message));
}

} // namespace

const std::string& ownership::id() const {
  return actor_->id;
}

std::int64_t ownership::fencing_token() const {
  actor_->has_own_writes = true;
  return actor_->shard->token;
}

kv::condition ownership::guard() const {
  actor_->has_own_writes = true;
  return actor_->shard->guard;
}

mesh ownership::mesh() const {
  return troupe::mesh{actor_->shard->inbox};
}

reminder::time ownership::now() const {
  return actor_->shard->inbox->now();
}

kv::put ownership::remind(const std::string& name, reminder::time due) const {
  const auto& prefix = actor_->shard->reminders;
  meshes::require(!prefix.empty(),
                  "a reminder needs caf::reacts_to<troupe::reminder> in the actor's interface");
  meshes::require(name.size() <= meshes::max_name_bytes && !name.contains('/'),
                  "a reminder's name must have at most 1024 bytes, and no slash");
  meshes::require(due >= reminder::time{}, "a reminder cannot be due before 1970");
  return {meshes::reminder_key(prefix, due, id(), name)};
}

kv::put ownership::remind(const std::string& name, std::chrono::milliseconds delay) const {
  return remind(name, now() + clients::bounded(delay));
}

kv::erase ownership::cancel_reminder(const std::string& name, reminder::time due) const {
  return {remind(name, std::max(due, reminder::time{})).key};
}

const caf::strong_actor_ptr& ownership::router() const {
  return actor_->shard->inbox->router;
}

durable_base::durable_base(ownership owner, std::shared_ptr<void> value, meshes::state_type type)
    : ownership{std::move(owner)} {
  actor_->state = std::make_unique<meshes::entity_state>(*actor_, std::move(value), type);
}

void durable_base::remind(const std::string& name, reminder::time due) const {
  ownership::remind(name, due); // Checks the arguments.
  actor_->state->set_reminder(name, due);
}

void durable_base::remind(const std::string& name, std::chrono::milliseconds delay) const {
  remind(name, now() + clients::bounded(delay));
}

void durable_base::cancel_reminder(const std::string& name) const {
  actor_->state->set_reminder(name, std::nullopt);
}

void durable_base::touch() const {
  actor_->state->touch();
}

void durable_base::erase_key() const {
  actor_->state->erase();
}

bool durable_base::is_loaded() const {
  return actor_->state->is_loaded;
}

const caf::strong_actor_ptr& mesh::router() const {
  meshes::require(inbox_ != nullptr, "this mesh is empty or has been moved from");
  return inbox_->router;
}

const caf::strong_actor_ptr& mesh::router_for(const std::string& name) const {
  meshes::require(!name.empty() && name.size() <= meshes::max_name_bytes,
                  "a name must have 1 to 1024 bytes");
  return router();
}

void mesh::publish(const std::string& name, const meshes::interface_type* interface,
                   caf::strong_actor_ptr actor) const {
  meshes::require(actor && actor->home_system == router()->home_system,
                  "a published actor must belong to the actor system of the mesh");
  send_to_router(router_for(name), meshes::publish_actor{name, interface, std::move(actor)});
}

void mesh::subscribe(const std::string& name, const meshes::interface_type* interface,
                     caf::strong_actor_ptr subscriber) const {
  meshes::require(subscriber->home_system == router()->home_system,
                  "a subscriber must belong to the actor system of the mesh");
  send_to_router(router_for(name),
                 meshes::subscribe_to_name{name, interface, std::move(subscriber)});
}

void mesh::offer(const std::string& name, const std::optional<shard_options>& options,
                 const meshes::interface_type* interface, spawner spawn) const {
  if (options) {
    meshes::require(options->shards > 0 && options->shards <= max_shards,
                    "shard_options::shards must be from 1 to 4096");
    meshes::require(options->idle_timeout.count() > 0,
                    "shard_options::idle_timeout must be positive");
  }
  send_to_router(router_for(name),
                 meshes::offer_service{name, options.value_or(shard_options{.shards = 0}),
                                       interface, std::move(spawn)});
}

caf::strong_actor_ptr mesh::proxy(const std::string& name, std::optional<std::string> entity,
                                  const meshes::interface_type* interface) const {
  router_for(name);
  return meshes::make_proxy(inbox_, {name, std::move(entity)}, interface);
}

mesh_membership& mesh_membership::operator=(mesh_membership&& other) noexcept {
  mesh_membership previous{std::move(other)};
  inbox_.swap(previous.inbox_);
  return *this;
}

mesh_membership::~mesh_membership() {
  if (inbox_)
    send_to_router(inbox_->router, meshes::leave_mesh{});
}

mesh_membership join_mesh(caf::actor_system& system, const client& store,
                          const mesh_options& options) {
  std::random_device random;
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  auto network = meshes::make_tcp_transport(options);
  const auto write_log = [prefix = options.prefix](bool is_problem, const std::string& text) {
    if (is_problem)
      log::warn("mesh problem", {{"prefix", prefix}, {"error", text}});
    else
      log::info("mesh ownership changed", {{"prefix", prefix}, {"change", text}});
  };
  return meshes::spawn_router(system,
                              {.options = options,
                               .store = spawn_client(system, store),
                               .network = std::move(network),
                               .run = std::uniform_int_distribution<std::uint64_t>{}(random),
                               .log = write_log,
                               .host = host.data(),
                               .pid = static_cast<std::uint32_t>(getpid())});
}

} // namespace troupe
