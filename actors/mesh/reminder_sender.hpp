#pragma once

#include "actors/mesh/router_context.hpp"

#include <cstdint>
#include <map>
#include <optional>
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

  /// These two ignore other subscriptions.
  void on_changes(const kv::changes& update);
  void on_ended(const kv::subscription_ended& ended);

private:
  struct attempt {
    std::int64_t mod_revision;
    time_point sent;
  };

  static constexpr std::chrono::minutes horizon{1};
  static constexpr std::chrono::seconds retry_delay{1};
  static constexpr std::int64_t page_keys = 256;
  /// Later ones are dropped, and read again in time.
  static constexpr std::size_t max_loaded = 4096;

  void unsubscribe(kv::subscription_id watch) const;
  void on_store_failed(const kv::error& failure);
  bool has_room() const;
  void step();
  void wake_at(time_point when);
  void read_page(reminder::time now);
  void load(const kv::entry& stored);
  void send(const std::string& key, std::int64_t mod_revision);
  void retry_later(const std::string& key);
  void finish(const std::string& key, bool is_deleted);

  router_context& context_;
  const std::string service_;
  const std::string prefix_;
  bool is_active_ = false;
  /// Counts the restarts. The response to an earlier read is ignored.
  std::uint64_t generation_ = 0;
  std::optional<kv::subscription_id> watch_;
  /// Each stored key before this one is loaded, being read, being sent, or has failed.
  std::string loaded_until_;
  bool is_reading_ = false;
  /// Keys with their mod revisions.
  std::map<std::string, std::int64_t> loaded_;
  /// At most `max_loaded`, and `mesh_options::window` of the last `retry_delay`. So an actor that
  /// does not respond holds up the others only for that long.
  std::map<std::string, attempt> sending_;
  /// The first key that has failed, and the time from which it may be read again. That waits until
  /// no other reminder is due, so that failures cannot delay those.
  std::optional<std::pair<std::string, time_point>> retry_;
  time_point wakeup_ = time_point::max();
};

} // namespace troupe::meshes
