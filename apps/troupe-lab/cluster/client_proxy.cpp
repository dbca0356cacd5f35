#include "apps/troupe-lab/cluster/client_proxy.hpp"

#include "apps/troupe-lab/cluster/fault.hpp"

#include <boost/asio/post.hpp>
#include <future>

namespace troupe::lab_cluster {

client_proxy::client_proxy(std::uint16_t first_port) {
  for (std::size_t member = 0; member < member_count; ++member)
    listeners_.emplace_back(io_, first_port == 0 ? 0 : first_port + member);
}

client_proxy::~client_proxy() {
  io_.stop();
}

std::vector<std::string> client_proxy::urls() const {
  std::vector<std::string> result(member_count);
  std::ranges::transform(listeners_, result.begin(), &loopback_listener::url);
  return result;
}

void client_proxy::start(const std::vector<std::uint16_t>& member_ports,
                         const std::function<void(std::size_t, bool)>& on_connection) {
  for (std::size_t member = 0; member < member_count; ++member)
    listeners_[member].accept([=, this, port = member_ports[member]](auto client) {
      on_connection(member, connect(std::move(client), port));
    });
  thread_ = std::jthread{[this] { io_.run(); }};
}

bool client_proxy::connect(loopback_listener::tcp::socket client, std::uint16_t port) {
  const auto now = mode_.load();
  loopback_listener::tcp::socket server{io_};
  boost::system::error_code error;
  if (now == mode::close
      || server.connect({boost::asio::ip::address_v4::loopback(), port}, error)) {
    if (error == boost::asio::error::no_descriptors)
      log::error("cannot forward a connection; raise RLIMIT_NOFILE", {{"error", error.message()}});
    return false;
  }
  const auto tunnel = std::make_shared<tcp_tunnel>(std::move(client), std::move(server));
  if (now == mode::drop_responses)
    tunnel->drop_responses();
  tunnel->start();
  std::erase_if(tunnels_, [](const auto& each) { return each.expired(); });
  tunnels_.push_back(tunnel);
  return true;
}

std::size_t client_proxy::for_each_tunnel(const std::function<void(tcp_tunnel&)>& action) {
  std::packaged_task<std::size_t()> visit{[&] {
    std::size_t count = 0;
    for (const auto& each : tunnels_)
      if (const auto tunnel = each.lock(); tunnel && !tunnel->drops_requests()) {
        action(*tunnel);
        ++count;
      }
    return count;
  }};
  auto count = visit.get_future();
  boost::asio::post(io_, [task = std::move(visit)]() mutable { task(); });
  return count.get();
}

std::size_t client_proxy::set_mode(mode next) {
  const auto before = mode_.exchange(next);
  return for_each_tunnel([&](tcp_tunnel& tunnel) {
    if (next == mode::drop_responses)
      tunnel.drop_responses();
    else if (next == mode::close || before == mode::drop_responses)
      tunnel.close();
  });
}

std::size_t client_proxy::silence() {
  return for_each_tunnel([](tcp_tunnel& tunnel) {
    tunnel.drop_requests();
    tunnel.drop_responses();
  });
}

} // namespace troupe::lab_cluster
