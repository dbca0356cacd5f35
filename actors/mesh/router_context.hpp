#pragma once

#include "actors/mesh/directory.hpp"
#include "actors/mesh/router_inbox.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace troupe::meshes {

/// What the parts of a router share. Each callback runs in the router, unless that has exited.
class router_context : public router_config {
public:
  router_context(router_actor::pointer router, router_config config);

  time_point now() const;
  void after(std::chrono::milliseconds delay, std::function<void()> callback) const;
  void on_exit(const caf::strong_actor_ptr& actor,
               std::function<void(const caf::error&)> callback) const;

  /// Sends a request of any type. The response is an error if the actor drops its promise.
  void request(const caf::strong_actor_ptr& actor, caf::message content,
               std::function<void(const caf::message&)> on_response) const;

  /// Calls back when the actor has started, has handled its earlier messages and awaits no commit,
  /// or when it ends.
  void after_mailbox(const caf::strong_actor_ptr& actor, std::function<void()> callback) const;

  /// `transport::send`, also for `local_link`. Flushes after the messages that are in the mailbox
  /// now.
  bool send(link_id link, const frame& content, const tuple_type* payload = nullptr);

  /// Returns a record with the address and run of this process.
  troupepb::MeshRecord own_record() const;

  /// Logs at most one problem per second, and counts the others.
  void report(std::string problem, std::size_t count = 1);

  /// Reports that the mesh's keys could not be read or written, and calls `retry` after a delay.
  void retry_store_call(const char* verb, const kv::error& failure, std::function<void()> retry);

  /// Logs the last problem that `report` has held back. Returns false if there is none.
  bool flush_problems();

  router_actor::pointer self;
  directory keys;
  /// "; " and the last error of the store, for the text of a timeout. Empty after a success.
  std::string store_problem;

private:
  void report_next();

  std::string last_problem_;
  std::size_t unreported_ = 0;
  bool has_reported_ = false;
  bool is_flush_scheduled_ = false;
};

} // namespace troupe::meshes
