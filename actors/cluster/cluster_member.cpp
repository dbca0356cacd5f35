#include "actors/cluster/cluster_member.hpp"

#include "actors/runtime/log/log.hpp"

#include <cerrno>
#include <netinet/in.h>
#include <stdexcept>
#include <sys/socket.h>
#include <system_error>
#include <utility>

namespace troupe::clusters {

// Linux lets a listener bind the same port, because both have SO_REUSEADDR and this socket does not
// listen.
reserved_port::reserved_port() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in loopback{};
  loopback.sin_family = AF_INET;
  loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int on = 1;
  if (!socket_ || setsockopt(socket_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0
      || bind(socket_.get(), reinterpret_cast<const sockaddr*>(&loopback), sizeof loopback) != 0)
    throw launch_error{"failed to reserve a port on 127.0.0.1: "
                       + std::generic_category().message(errno)};
  number_ = local_end(socket_.get()).port;
}

listen_address reserved_port::address() const {
  return {.host = "127.0.0.1", .port = number_};
}

std::string reserved_port::url(bool tls) const {
  return (tls ? "https://127.0.0.1:" : "http://127.0.0.1:") + std::to_string(number_);
}

cluster_member::cluster_member(std::size_t index, const std::filesystem::path& cluster_dir)
    : index_(index), name_("member-" + std::to_string(index)), data_dir_(cluster_dir / name_) {
  attachments_.embedded_port->expect_successor(true);
  attachments_.on_failure = [this](const std::string& reason) {
    log::error("a member of the in-process cluster failed",
               {{"member", index_}, {"error", reason}});
    const std::scoped_lock lock{failure_mutex_};
    failure_ = reason;
  };
}

node_config cluster_member::default_config() const {
  node_config config;
  config.name = name_;
  config.data_dir = data_dir_;
  config.listen_client = {client_port_.address()};
  config.listen_peer = {peer_port_.address()};
  config.cluster_token = data_dir_.parent_path().filename().string();
  config.heartbeat_interval_ms = 50;
  config.election_timeout_ms = 500;
  config.memory_budget_bytes = std::uint64_t{64} << 20;
  config.log_segment_bytes = std::uint64_t{4} << 20;
  return config;
}

void cluster_member::check_unchanged(const node_config& config) const {
  const auto starts_with = [](const std::vector<listen_address>& all, const reserved_port& port) {
    return !all.empty() && all.front().port == port.address().port;
  };
  if (config.data_dir != data_dir_ || !starts_with(config.listen_client, client_port_)
      || !starts_with(config.listen_peer, peer_port_))
    throw std::invalid_argument{"cluster_options::configure must keep data_dir and the first port "
                                "of listen_client and listen_peer (member "
                                + std::to_string(index_) + ")"};
}

void cluster_member::launch(node_config config,
                            std::span<const std::unique_ptr<cluster_member>> founders) {
  check_unchanged(config);
  const bool peer_tls = config.peer_tls.has_value();
  client_url_ = client_port_.url(config.listen_client.front().tls);
  has_witness_ = !config.witness.urls.empty();
  if (config.advertise_client_urls.empty())
    config.advertise_client_urls = {client_url_};
  config.advertise_peer_urls = {peer_port_.url(peer_tls)};
  config.initial_cluster.clear();
  for (const auto& each : founders)
    config.initial_cluster.push_back(
      {each.get() == this ? config.name : each->name_, {each->peer_port_.url(peer_tls)}});
  try {
    node_internals::launch(std::move(config), attachments_, node_);
  } catch (const launch_error& error) {
    throw launch_error{"failed to launch member " + std::to_string(index_) + ": " + error.what()};
  }
  id_ = node_->id();
}

std::unique_ptr<node> cluster_member::stop() {
  if (node_)
    node_internals::stop(*node_);
  const std::scoped_lock lock{failure_mutex_};
  failure_.reset();
  return std::move(node_);
}

std::optional<std::string> cluster_member::failure() const {
  const std::scoped_lock lock{failure_mutex_};
  return failure_;
}

} // namespace troupe::clusters
