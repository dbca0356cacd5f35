#pragma once

#include "actors/mesh/incoming_calls.hpp"
#include "actors/mesh/registrar.hpp"

#include <caf/response_promise.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::meshes {

/// The actors that a process has published, and its lookups of names.
class name_table {
public:
  name_table(router_context& context, registrar& keys, incoming_calls& calls)
      : context_{context}, registrar_{keys}, calls_{calls} {}

  void publish(const publish_actor& request);
  void serve(link_id link, const frame& request);

  /// Removes the registrations. Requests in progress continue.
  void unpublish_all();

  void resolve(const resolve_name& request, caf::response_promise promise);
  void subscribe(const subscribe_to_name& request);

  /// Updates the lookups of one name, or of all.
  void on_changed(const std::optional<std::string>& name);

  /// Fails the lookups that wait.
  void cancel();

private:
  struct publication {
    mesh_key key;
    const interface_type* interface;
    std::shared_ptr<hosted_actor> actor;
  };

  /// A name, and a sequence number.
  using lookup_id = std::pair<std::string, std::uint64_t>;

  /// A `resolve` that waits, or a subscription.
  struct lookup {
    const interface_type* interface = nullptr;
    caf::response_promise promise = {};
    caf::strong_actor_ptr subscriber = {};
    /// The handles of the last listing.
    std::optional<std::map<destination, caf::strong_actor_ptr>> listed = {};
    /// The subscriber has not handled that listing yet.
    bool is_busy = false;
  };

  struct matches {
    /// Oldest first.
    std::vector<destination> actors;
    /// Describes an actor that was left out.
    std::string mismatch;
  };

  matches find(const std::string& name, const interface_type& interface) const;
  void update(const lookup_id& id);
  void send_listing(const lookup_id& id, lookup& subscription, const matches& found);

  router_context& context_;
  registrar& registrar_;
  incoming_calls& calls_;
  std::map<std::uint64_t, publication> published_;
  std::map<lookup_id, lookup> lookups_;
  std::size_t subscriptions_ = 0;
  std::uint64_t last_number_ = 0;
};

} // namespace troupe::meshes
