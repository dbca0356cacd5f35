#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/node/wiring/node_internals.hpp"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace troupe::clusters {

/// A loopback port that stays bound while no node listens on it. The kernel gives it to no other
/// socket that asks for a free port, and connections to it are refused.
class reserved_port {
public:
  /// @throws launch_error
  reserved_port();

  listen_address address() const;
  std::string url(bool tls) const;

private:
  unique_socket socket_;
  std::uint16_t number_ = 0;
};

/// One member of an in-process cluster: its ports, its directory, and its node if it runs. Not
/// thread-safe.
class cluster_member {
public:
  cluster_member(std::size_t index, const std::filesystem::path& cluster_dir);

  /// Returns the configuration that the user's hook starts from.
  node_config default_config() const;

  /// Sets the name under which the other members list this one in `initial_cluster`.
  void set_name(const std::string& name) {
    name_ = name;
  }

  /// Sets the URLs in `config`, except given client URLs, and launches a node. The member must be
  /// stopped, and must be stopped again after an exception.
  /// @throws std::invalid_argument if `config` has another directory or port; launch_error.
  void launch(node_config config, std::span<const std::unique_ptr<cluster_member>> founders);

  /// Stops the node, if it runs, and forgets its failure. Destroying the result waits for the
  /// node's callbacks, which may call the cluster, so do that without a lock.
  std::unique_ptr<node> stop();

  /// Null while the member is stopped.
  node* running() const {
    return node_.get();
  }

  /// Returns the reason if the running node has had a fatal failure.
  std::optional<std::string> failure() const;

  /// These three are known from the first launch on.
  member_id id() const {
    return id_;
  }

  const std::string& client_url() const {
    return client_url_;
  }

  bool has_witness() const {
    return has_witness_;
  }

  const node_attachments& attachments() const {
    return attachments_;
  }

private:
  void check_unchanged(const node_config& config) const;

  std::size_t index_;
  std::string name_;
  std::filesystem::path data_dir_;
  reserved_port client_port_;
  reserved_port peer_port_;
  node_attachments attachments_{.link_filter = std::make_shared<peer::link_filter>()};
  member_id id_;
  std::string client_url_;
  bool has_witness_ = false;
  /// The node's threads set `failure_`.
  mutable std::mutex failure_mutex_;
  std::optional<std::string> failure_;
  /// Last, because it uses the members above until it has ended.
  std::unique_ptr<node> node_;
};

} // namespace troupe::clusters
