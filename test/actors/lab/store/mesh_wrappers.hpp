// Wrappers around the store and the transport of a router, which plant bugs and emulate restores.

#pragma once

#include "actors/mesh/codec.hpp"
#include "actors/mesh/router.hpp"
#include "actors/scheduler/callback_actor.hpp"

#include <algorithm>
#include <functional>
#include <map>

namespace troupe::lab::mesh_promises {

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

/// Passes each frame through `edit`.
struct edited_transport : meshes::transport {
  edited_transport(std::unique_ptr<transport> wrapped, std::function<void(meshes::frame&)> change)
      : inner{std::move(wrapped)}, edit{std::move(change)} {}

  void start(meshes::transport_sink sink) override {
    inner->start(sink);
    on_start(sink);
  }
  std::string address() const override {
    return advertised;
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
    edit(sent);
    return inner->send(link, sent, payload);
  }

  std::unique_ptr<transport> inner;
  std::function<void(meshes::frame&)> edit;
  std::string advertised = inner->address();
  std::function<void(const meshes::transport_sink&)> on_start = [](const auto&) {};
};

inline edited_transport& edit_frames(
  meshes::router_config& config, std::function<void(meshes::frame&)> edit = [](auto&) {}) {
  auto edited = std::make_unique<edited_transport>(std::move(config.network), std::move(edit));
  auto& result = *edited;
  config.network = std::move(edited);
  return result;
}

/// Turns the errors of requests that have reached an actor into another kind of frame.
inline void replace_errors(meshes::router_config& config, meshes::frame::Kind kind) {
  edit_frames(config, [kind](meshes::frame& sent) {
    if (sent.kind() == meshes::frame::ERROR && !sent.payload().contains("resolve the name")) {
      sent.set_kind(kind);
      sent.clear_payload();
    }
  });
}

/// Returns a store that passes each `Request` through `edit`.
template <class Request>
client_actor edit_requests(const client_actor& store, std::function<void(Request&)> edit) {
  return caf::actor_cast<client_actor>(
    make_callback_actor(store->home_system(), [=](auto& request, auto*) {
      caf::message content = request.move_content_to_message();
      if (content.match_elements<Request>())
        edit(content.get_mutable_as<Request>(0));
      store->enqueue(request.sender, request.mid, content, nullptr);
    }));
}

/// Returns a store that confirms each transaction that only reads an owner key, without running it.
inline client_actor skip_owner_checks(const client_actor& store) {
  return caf::actor_cast<client_actor>(
    make_callback_actor(store->home_system(), [=](auto& request, auto*) {
      const caf::message content = request.move_content_to_message();
      const auto txn = content.match_elements<kv::txn>() ? content.get_as<kv::txn>(0) : kv::txn{};
      const auto* read =
        txn.on_success.empty() ? nullptr : std::get_if<kv::get>(txn.on_success.data());
      if (read == nullptr || !read->key.starts_with("mesh/owners/"))
        return store->enqueue(request.sender, request.mid, content, nullptr);
      request.sender->enqueue(nullptr, request.mid.response_id(),
                              caf::make_message(kv::txn_result{.succeeded = true}), nullptr);
    }));
}

/// Returns a store that confirms each write of a durable state before it has run.
inline client_actor confirm_early(const client_actor& real) {
  // No revision may seem to fall.
  const auto newest = std::make_shared<std::int64_t>();
  const auto store = edit_responses<kv::txn>(real, [newest](caf::message& it) {
    if (it.match_elements<kv::txn_result>())
      *newest = std::max(*newest, it.get_as<kv::txn_result>(0).revision);
    return true;
  });
  return caf::actor_cast<client_actor>(
    make_callback_actor(store->home_system(), [=](auto& request, auto*) {
      const caf::message content = request.move_content_to_message();
      const auto txn = content.match_elements<kv::txn>() ? content.get_as<kv::txn>(0) : kv::txn{};
      const auto* write =
        txn.on_success.empty() ? nullptr : std::get_if<kv::put>(txn.on_success.data());
      if (write == nullptr || !write->key.starts_with("mesh/state/"))
        return store->enqueue(request.sender, request.mid, content, nullptr);
      store->enqueue(make_callback_actor(store->home_system(), [](auto&, auto*) {}), request.mid,
                     content, nullptr);
      request.sender->enqueue(nullptr, request.mid.response_id(),
                              caf::make_message(kv::txn_result{*newest, true}), nullptr);
    }));
}

inline const std::map<std::string, std::function<void(meshes::router_config&)>> bugs{
  {"respond-early", [](auto& config) { config.store = confirm_early(config.store); }},
  {"same-run", [](auto& config) { config.run = std::stoul(config.network->address().substr(1)); }},
  {"no-guard", [](auto& config) { config.fencing = false; }},
  {"resend", [](auto& config) { replace_errors(config, meshes::frame::RETRY); }},
  {"drop-failed-reminder", [](auto& config) { replace_errors(config, meshes::frame::RESULT); }},
  {"no-depth", [](auto& config) { edit_frames(config, [](auto& sent) { sent.clear_depth(); }); }},
  {"serve-overdue",
   [](auto& config) { edit_frames(config, [](auto& sent) { sent.clear_begin_within_ms(); }); }},
  {"no-address-check", [](auto& config) { config.options.check_own_address = false; }},
  {"always-renew",
   [](auto& config) {
     config.store =
       edit_requests<kv::grant>(config.store, [](auto& grant) { grant.may_renew = {}; });
   }},
  {"any-cluster",
   [](auto& config) {
     config.store = edit_requests<kv::txn>(config.store, [](auto& txn) {
       for (auto& condition : txn.conditions)
         condition.cluster = {};
     });
   }},
  {"any-owner-acknowledges",
   [](auto& config) {
     config.store = skip_owner_checks(config.store);
     // As from release 0.5, so that the owner does not first read the reminder's key.
     edit_frames(config, [](auto& sent) { sent.clear_attempt(); });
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

/// The simulated cluster cannot be restored, so each put of this key stands for a restore that
/// keeps the mesh's keys. Its version is added to the cluster's ID.
inline constexpr const char* history_key = "mesh/names/history";

/// Makes the store act as the real client and server do after such a restore.
inline void emulate_restores(meshes::router_config& config) {
  struct view {
    std::map<std::string, kv::event> keys;
    cluster_id real;
  };
  const auto seen = std::make_shared<view>();
  config.store = edit_responses<kv::follow>(config.store, [seen](caf::message& it) {
    if (!it.match_elements<kv::changes>())
      return true;
    auto& update = it.get_mutable_as<kv::changes>(0);
    if (update.reset)
      *seen = {{}, update.cluster};
    for (const auto& event : update.events) {
      seen->keys[event.current.key] = event;
      update.reset = update.reset || event.current.key == history_key;
    }
    if (update.reset) {
      update.events.clear();
      for (const auto& [key, event] : seen->keys)
        update.events.push_back(event);
      const auto restores =
        seen->keys.contains(history_key) ? seen->keys[history_key].current.version : 0;
      update.cluster = {seen->real.value + static_cast<std::uint64_t>(restores)};
    }
    return true;
  });
  // The server refuses a transaction of another cluster, and so does this condition.
  config.store = edit_requests<kv::txn>(config.store, [seen](kv::txn& txn) {
    const auto guard = std::ranges::find_if(
      txn.conditions, [](const auto& each) { return each.cluster != cluster_id{}; });
    if (guard == txn.conditions.end())
      return;
    const auto restores = guard->cluster.value - seen->real.value;
    for (auto& each : txn.conditions)
      each.cluster = seen->real;
    txn.when(kv::version(history_key) == static_cast<std::int64_t>(restores));
    std::ranges::fill(txn.on_failure, kv::get{"absent"});
  });
}

} // namespace troupe::lab::mesh_promises
