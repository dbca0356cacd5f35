#pragma once

#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/network/event_log.hpp"
#include "actors/lab/network/peer_connection.hpp"
#include "storage/fs/posix_file_system.hpp"

#include <atomic>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::lab::detail {

struct process_settings {
  node_id id = 0;
  /// Of all of the user's nodes.
  std::vector<host_and_port> addresses = {};
  /// Exists, and is locked by the caller.
  std::string directory = {};
  std::vector<std::string> endpoints = {};
  std::set<std::string> switches = {};
  /// Called at most once, on any thread, when the node has failed.
  std::function<void(const std::string& reason)> on_failure = {};
};

/// Runs one node in an actor system of its own, on the real network, clock and disk.
class process_host final : public node_host {
public:
  /// Starts the node, and accepts its peers' connections on `listener`.
  process_host(const definition& experiment, process_settings settings, unique_socket listener,
               event_log& log);

  /// @pre `stop` has returned true.
  ~process_host() override;

  /// Ends the node's actors. Returns false if one of them is still running after `timeout`.
  bool stop(std::chrono::seconds timeout);

  void send(packet outgoing, const caf::message& content) override;
  void fail(std::string reason) override;
  void record(sim::trace_event::type kind, const std::string& text) override;
  storage::file_system& files() override;
  std::string directory() const override;
  void disk_failed(const std::string& reason) override;
  caf::strong_actor_ptr connect_store(std::chrono::milliseconds timeout) override;
  std::size_t invoke(operation invoked) override;
  void complete(std::size_t index, std::any output, const std::string& text) override;
  void cancel(std::size_t index) override;

private:
  /// Beyond this, the end of the oldest operation is not printed.
  static constexpr std::size_t max_operations = 65'536;

  void configure();
  void on_worker(std::function<void()> task);
  void receive(const packet& incoming);
  void after_step();
  void end_operation(std::size_t index, const std::string& outcome);

  const definition& experiment_;
  const process_settings settings_;
  event_log& log_;
  storage::posix_file_system files_;
  /// Set when the node fails or stops. It then sends and prints nothing more.
  std::atomic<bool> is_down_ = false;
  /// Held in `send`, so that no thread uses `peers_` or `gateway_` after `stop`.
  std::mutex send_mutex_;

  // Worker thread only.
  std::string printed_state_;
  bool has_reported_bad_packet_ = false;
  /// The texts of the operations in progress.
  std::map<std::size_t, std::string> operations_;
  std::size_t last_operation_ = 0;

  std::optional<node_runtime> runtime_;
  caf::actor gateway_;
  std::map<node_id, peer_connection> peers_;
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
};

} // namespace troupe::lab::detail
