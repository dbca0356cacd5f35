#pragma once

#include "actors/mesh/router_context.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace troupe::meshes {

/// Sends the reminders of one service when they are due, and deletes each after its response. One
/// process of the service does so; a second one would only cause repeats.
///
/// It reads the keys of the next minute in pages, and watches for new ones. So it does not touch
/// the reminders that are due later.
class reminder_sender {
public:
  reminder_sender(router_context& context, std::string service);

  const std::string& prefix() const {
    return prefix_;
  }

  void set_active(bool is_active);

  /// Forgets what it has read, because the store may have another history.
  void restart();

  /// Returns how many of the reminders that it has read are due and not done.
  std::size_t overdue() const;

  /// These two ignore other subscriptions.
  void on_changes(const kv::changes& update);
  void on_ended(const kv::subscription_ended& ended);

private:
  struct attempt {
    std::int64_t mod_revision;
    std::uint32_t number;
    /// The key may have changed since it was read.
    bool is_outdated = false;
  };

  /// A due reminder that waits for its entity, or after a failure.
  struct held_reminder {
    std::int64_t mod_revision = 0;
    std::uint32_t failures = 0;
    /// The wait is over, and it is in `loaded_`.
    bool is_released = false;
  };

  /// An entity that has not responded to a reminder.
  struct busy_entity {
    time_point since;
    std::size_t sent = 0;
    /// Some may have been deleted since.
    std::deque<std::string> waiting = {};
  };

  static constexpr std::chrono::minutes horizon{1};
  static constexpr std::chrono::seconds retry_delay{1};
  static constexpr std::chrono::seconds max_retry_delay{60};
  static constexpr std::int64_t page_keys = 256;
  /// Later ones are dropped, and read again in time.
  static constexpr std::size_t max_loaded = 4096;
  /// Further ones are read again after `retry_delay`, and their attempts are not counted.
  static constexpr std::size_t max_held = 100'000;

  void unsubscribe(kv::subscription_id watch) const;
  void on_store_failed(const kv::error& failure);
  /// Returns the id in a key, which is empty for a singleton; nothing if it is no reminder's key.
  std::optional<std::string> entity_of(const std::string& key) const;
  /// Sends the reminder or holds it. Returns false if there is no room for either.
  bool dispatch(const std::string& key, std::int64_t mod_revision);
  bool hold(const std::string& key, std::int64_t mod_revision);
  void step();
  void wake_at(time_point when);
  void read_page(reminder::time now);
  void load(const kv::entry& stored);
  void send(const std::string& key, std::int64_t mod_revision, const std::string& entity);
  void read_again(const std::string& key);
  void back_off(const std::string& key, const attempt& failed);
  enum class result : std::uint8_t { deleted, changed, failed };
  void finish(const std::string& key, const std::string& entity, result outcome);

  router_context& context_;
  const std::string service_;
  const std::string prefix_;
  bool is_active_ = false;
  /// Counts the restarts. The response to an earlier read is ignored.
  std::uint64_t generation_ = 0;
  std::optional<kv::subscription_id> watch_;
  /// Each stored key before this one is loaded, being read, being sent, held, or after `retry_`.
  std::string loaded_until_;
  bool is_reading_ = false;
  /// The page may still show them.
  std::set<std::string> deleted_while_reading_;
  /// Keys with their mod revisions.
  std::map<std::string, std::int64_t> loaded_;
  /// At most `max_loaded`.
  std::map<std::string, attempt> sending_;
  std::map<std::string, held_reminder> held_;
  /// At most `mesh_options::window` are of the last `retry_delay`. So an actor that does not
  /// respond holds up the others only for that long.
  std::map<std::string, busy_entity> busy_;
  /// The first key to read again, and the time for that. It waits until no other reminder is due,
  /// so that it cannot delay those.
  std::optional<std::pair<std::string, time_point>> retry_;
  time_point wakeup_ = time_point::max();
};

} // namespace troupe::meshes
