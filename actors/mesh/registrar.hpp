#pragma once

#include "actors/mesh/router_context.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::meshes {

/// Holds the one lease of a process, and creates and deletes keys until the directory shows the
/// wanted ones under it. It has one request in progress. The directory, and not a response, says
/// what the process has, so a write with an unknown outcome needs no special case.
class registrar {
public:
  explicit registrar(router_context& context) : context_{context} {}

  /// Whether the entry has the lease, and that cannot have expired.
  bool owns(const mesh_entry* entry) const {
    return entry != nullptr && is_own(entry->lease);
  }

  bool is_own(lease_id lease) const {
    return state_ == lease_state::held && lease == lease_;
  }

  /// Whether there is no lease and no request in progress.
  bool is_idle() const {
    return state_ == lease_state::none && !is_busy_;
  }

  /// Whether the directory shows all wanted names and offers under the lease.
  bool is_registered() const;

  /// Creates the key whenever it is missing.
  void want(const mesh_key& key, const troupepb::MeshRecord& record);

  /// Deletes the key if it has the lease.
  void drop(const mesh_key& key);

  void on_changed(const std::vector<mesh_key>& changed, bool reset);

  /// Stops using the lease. It is revoked, and replaced if keys are wanted.
  void abandon_lease();

  /// Takes no further lease until the directory is reset. Returns false if that is so already.
  bool suspend() {
    return !std::exchange(is_suspended_, true);
  }

  /// Sends the next request, if one is due. An abandoned lease is revoked only if `may_revoke`.
  void step(bool may_revoke);

private:
  enum class lease_state : std::uint8_t { none, held, abandoned };

  void compare(const mesh_key& key);
  std::function<bool()> renewal_gate() const;
  void write_keys();

  template <class Request, class Handler>
  void call(Request request, Handler on_result);

  router_context& context_;
  lease_state state_ = lease_state::none;
  lease_id lease_;
  std::map<mesh_key, troupepb::MeshRecord> wanted_;
  /// The keys that differ from `wanted_`.
  std::set<mesh_key> to_create_;
  std::set<mesh_key> to_delete_;
  /// The next write waits until the directory has this revision.
  std::int64_t awaited_revision_ = 0;
  bool is_busy_ = false;
  bool is_suspended_ = true;
};

} // namespace troupe::meshes
