#pragma once

#include "messages/proto/mesh.pb.h"

#include <cstdint>
#include <map>
#include <string>
#include <troupe/kv.hpp>
#include <vector>

namespace troupe::meshes {

/// A key of a mesh, which is stored as PREFIX + "SECTION/NAME/MEMBER". Only NAME may have slashes.
struct mesh_key {
  enum class section : std::uint8_t {
    /// The published actors. MEMBER is "RUN-ACTOR".
    names,
    /// The processes that offer to host a singleton or entities. MEMBER is the run.
    offers,
    /// The locks of the shards. MEMBER is the number of the shard; a singleton has shard 0.
    owners,
    /// The processes that publish or offer anything. NAME is "reachable" or "unreachable", and
    /// MEMBER "RUN-NUMBER".
    processes,
  };

  static mesh_key of_owner(const std::string& name, std::uint32_t shard) {
    return {section::owners, name, std::to_string(shard)};
  }

  section in = section::names;
  std::string name;
  std::string member;

  friend auto operator<=>(const mesh_key&, const mesh_key&) = default;
};

struct mesh_entry {
  /// A key without one is a copy, such as from `make-mirror`, and would never expire.
  bool has_lease() const {
    return lease != lease_id{};
  }

  /// Empty if the value cannot be read, or the key has no lease.
  troupepb::MeshRecord record;
  lease_id lease;
  std::int64_t create_revision = 0;
};

/// A copy of a mesh's keys at one revision. Pure.
class directory {
public:
  explicit directory(std::string prefix) : prefix_{std::move(prefix)} {}

  /// Returns the range of all sections. It leaves out the reminders.
  kv::key_range range() const {
    return kv::between(prefix_ + "names/", prefix_ + "processes0");
  }

  /// Applies an update of `kv::follow`, and returns the keys that may have changed.
  std::vector<mesh_key> apply(const kv::changes& update);

  /// 0 before the first update.
  std::int64_t revision() const {
    return revision_;
  }

  /// The revision of the last reset. The history before it may differ from the one seen earlier.
  std::int64_t reset_revision() const {
    return reset_revision_;
  }

  cluster_id cluster() const {
    return cluster_;
  }

  const std::map<mesh_key, mesh_entry>& entries() const {
    return entries_;
  }

  /// Returns null if the key does not exist. Entries are valid until the next `apply`.
  const mesh_entry* find(const mesh_key& key) const;

  /// Returns the readable entries of a name, oldest first.
  std::vector<const mesh_entry*> list(mesh_key::section in, const std::string& name) const;

  /// Returns the owner of an entity's shard, or null.
  const mesh_entry* owner_of(const std::string& name, const std::string& entity) const;

  std::string stored_key(const mesh_key& key) const;
  static std::string stored_value(const troupepb::MeshRecord& record);

private:
  std::string prefix_;
  std::map<mesh_key, mesh_entry> entries_;
  std::int64_t revision_ = 0;
  std::int64_t reset_revision_ = 0;
  cluster_id cluster_;
};

} // namespace troupe::meshes
