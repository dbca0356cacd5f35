#pragma once

#include "actors/mesh/delivery.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <troupe/error.hpp>
#include <troupe/mesh/reminder.hpp>
#include <troupe/mesh/state_codec.hpp>
#include <troupe/txn.hpp>
#include <utility>
#include <vector>

namespace troupe::meshes {

struct hosted_actor;
class state_saver;

/// The writes that bring the store from an actor's previous snapshot to this one.
struct state_snapshot {
  std::vector<kv::operation> operations = {};
  std::size_t bytes = 0;
  /// Why the state cannot be saved.
  std::optional<kv::error> failure = {};
};

/// The state and the reminders of a durable actor. The router sets them before the actor starts.
/// From then on only the actor uses them, and sends snapshots to the `state_saver`.
class entity_state {
public:
  static constexpr std::size_t max_bytes = std::size_t{1} << 20;

  /// `owner` owns this object.
  entity_state(const hosted_actor& owner, std::shared_ptr<void> value, state_type type)
      : owner_{owner}, value_{std::move(value)}, type_{type} {}

  /// @throws std::runtime_error if the stored value does not fit the type.
  void load(const std::optional<kv::entry>& stored);

  void touch();
  /// Without `due`, cancels the reminder.
  void set_reminder(const std::string& name, std::optional<reminder::time> due);
  /// @pre the value is reset.
  void erase();

  /// Called between two messages. Sends a snapshot if the saver wants one, or if a later one could
  /// have too many operations.
  void send_snapshot_if_due();

  /// Returns false if the reminder was canceled, replaced or done. Otherwise it is removed with the
  /// first snapshot after `request` has succeeded.
  bool begin_reminder(const reminder& due, std::shared_ptr<const delivery> request);

  /// The saver sets these before the actor starts.
  state_saver* saver = nullptr;
  caf::actor_id actor_id = 0;
  std::string key;

  std::atomic<bool> is_loaded = false;
  std::atomic<bool> is_snapshot_wanted = false;

private:
  using digest = std::pair<std::uint64_t, std::uint64_t>;

  struct stored_reminder {
    reminder::time due;
    std::shared_ptr<const delivery> request = nullptr;
  };

  static digest digest_of(const std::string& bytes);
  std::string encode() const;
  state_snapshot take_snapshot();
  void add_reminder_keys(state_snapshot& snapshot);

  const hosted_actor& owner_;
  const std::shared_ptr<void> value_;
  const state_type type_;
  unknown_fields unknown_;
  std::map<std::string, stored_reminder> reminders_;
  /// The reminders that were set or canceled since the last snapshot, with their times in it.
  std::map<std::string, std::optional<reminder::time>> changed_reminders_;
  digest saved_;
  /// Of the state after `erase`, until the next snapshot.
  std::optional<digest> erased_;
  bool is_touched_ = false;
};

} // namespace troupe::meshes
