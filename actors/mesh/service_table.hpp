#pragma once

#include "actors/mesh/registrar.hpp"
#include "actors/mesh/reminder_sender.hpp"
#include "actors/mesh/shard_plan.hpp"
#include "actors/mesh/shard_supervisor.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::meshes {

/// The singletons and entities that a process offers to host. It takes and releases their shards as
/// `plan_shards` says. A shard runs only while the directory shows its key under the process's
/// lease, and the key is deleted only after the shard has stopped.
class service_table {
public:
  service_table(router_context& context, registrar& keys, incoming_calls& calls);

  bool has_shards() const {
    return shards_ > 0;
  }

  /// Offers are stored only after `open`.
  void offer(const offer_service& request);
  void open();

  std::vector<service_status> status() const;
  std::size_t overdue_reminders() const;

  /// Calls `action` for the services that have reminders.
  void for_each_reminder_sender(const std::function<void(reminder_sender&)>& action);

  void serve(link_id link, const frame& request);

  void commit(commit_guarded request, caf::response_promise promise) {
    supervisor_.commit(std::move(request), std::move(promise));
  }

  state_saver& saver() {
    return supervisor_.saver();
  }

  /// Follows a change of the directory or the lease, for one name or for all.
  void on_changed(const std::optional<std::string>& name);

  /// Withdraws the offers, and releases each shard when its actors have finished.
  void withdraw();

  /// Kills all actors.
  void discard();

private:
  struct service {
    offer_service offered;
    /// The value of its keys.
    troupepb::MeshRecord record;
    std::map<std::uint32_t, std::shared_ptr<hosted_shard>> shards = {};
    /// Null if its interface has no handler for reminders.
    std::unique_ptr<reminder_sender> reminders = nullptr;
    bool has_reported_conflict = false;
    bool is_update_scheduled = false;
  };

  mesh_key offer_key(const std::string& name) const;
  void store_offer(const service& of);
  shard_owners plan(service& of);
  void update(service& of);
  /// Returns whether the shard was started.
  bool update_shard(service& of, std::uint32_t number, bool is_assigned);

  router_context& context_;
  registrar& registrar_;
  incoming_calls& calls_;
  shard_supervisor supervisor_;
  std::map<std::string, service> services_;
  std::size_t shards_ = 0;
  bool is_open_ = false;
  bool is_withdrawn_ = false;
};

} // namespace troupe::meshes
