#include "apps/troupe/tcp_gateway.hpp"

#include "actors/net/port/tcp_socket.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupe/tcp_tunnel.hpp"

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cmath>
#include <csignal>
#include <memory>
#include <optional>
#include <random>
#include <stdexcept>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using std::chrono::steady_clock;

constexpr std::chrono::seconds gateway_connect_timeout{2};

struct backend {
  std::string name() const {
    return to_string(host_and_port{record.host, record.port});
  }

  dial::srv_endpoint record;
  /// Empty if the last attempt succeeded.
  std::optional<steady_clock::time_point> failed_at = {};
  steady_clock::time_point last_tried = {};
};

/// The listener, and the choice of endpoints.
class tcp_gateway {
public:
  tcp_gateway(asio::io_context& io, const tcp_gateway_config& config)
      : io_(io), retry_delay_(config.retry_delay), acceptor_(io), pause_(io) {
    // Asio uses the protocol only for accepted sockets, where the family has no effect.
    acceptor_.assign(tcp::v6(), listen_tcp(config.listen, {.backlog = SOMAXCONN}).release());
    own_ = acceptor_.local_endpoint();
    for (const auto& record : config.endpoints) {
      backends_.push_back({record});
      if (record.port != own_.port())
        continue;
      error_code unresolved;
      for (const auto& found :
           tcp::resolver{io}.resolve(record.host, std::to_string(record.port), unresolved))
        if (is_own(found.endpoint()))
          throw std::runtime_error{"the endpoint " + backends_.back().name()
                                   + " is the gateway's own --listen-addr"};
    }
  }

  void accept();

  /// Returns whether a connection to `target` would come back to the listener.
  bool is_own(const tcp::endpoint& target) const {
    if (target.port() != own_.port())
      return false;
    // Connecting a UDP socket selects a route and sends nothing.
    asio::ip::udp::socket route{io_};
    error_code error;
    std::ignore = route.connect({target.address(), target.port()}, error);
    const auto remote = route.remote_endpoint(error).address();
    if (error || !own_.address().is_unspecified())
      return !error && remote == own_.address();
    return remote.is_loopback() || remote == route.local_endpoint(error).address();
  }

  /// Returns all endpoints, the best last: by priority, then randomly by weight, then in turn.
  std::vector<backend*> candidates() {
    const auto now = steady_clock::now();
    std::vector<std::tuple<bool, int, double, steady_clock::time_point, backend*>> ranked;
    for (auto& one : backends_) {
      const double weight = one.record.weight;
      ranked.emplace_back(one.failed_at && now - *one.failed_at < retry_delay_, one.record.priority,
                          weight > 0 ? std::exponential_distribution{weight}(random_) : HUGE_VAL,
                          one.last_tried, &one);
    }
    std::ranges::sort(ranked, std::greater{});
    std::vector<backend*> result(ranked.size());
    std::ranges::transform(ranked, result.begin(),
                           [](const auto& one) { return std::get<backend*>(one); });
    return result;
  }

private:
  asio::io_context& io_;
  std::chrono::nanoseconds retry_delay_;
  tcp::acceptor acceptor_;
  tcp::endpoint own_;
  asio::steady_timer pause_;
  std::vector<backend> backends_;
  std::minstd_rand random_{std::random_device{}()};
};

/// Connects one client to an endpoint. Its pending operations keep it alive.
class connector : public std::enable_shared_from_this<connector> {
public:
  connector(tcp_gateway& owner, tcp::socket client)
      : owner_(owner), untried_(owner.candidates()), client_(std::move(client)) {}

  /// Closes the client's connection if no endpoint is left.
  void try_next() {
    if (untried_.empty())
      return;
    auto& next = *untried_.back();
    next.last_tried = steady_clock::now();
    resolver_.async_resolve(
      next.record.host, std::to_string(next.record.port),
      [self = shared_from_this()](error_code error, const tcp::resolver::results_type& found) {
        if (error)
          self->on_connect(error);
        else
          self->connect(found);
      });
  }

private:
  void connect(const tcp::resolver::results_type& addresses) {
    const auto before_each = [this](error_code, const tcp::endpoint& address) {
      deadline_.expires_after(gateway_connect_timeout);
      deadline_.async_wait([self = shared_from_this()](error_code error) {
        if (self->deadline_.expiry() <= steady_clock::now())
          std::ignore = self->server_.cancel(error);
      });
      return !owner_.is_own(address);
    };
    asio::async_connect(server_, addresses, before_each,
                        [self = shared_from_this()](error_code error, const tcp::endpoint&) {
                          self->on_connect(error);
                        });
  }

  void on_connect(error_code error) {
    deadline_.expires_at(steady_clock::time_point::max());
    auto& tried = *untried_.back();
    untried_.pop_back();
    if (error) {
      tried.failed_at = steady_clock::now();
      log::warn("deactivated endpoint",
                {{"address", tried.name()},
                 {"error", error == asio::error::operation_aborted ? "failed to connect in time"
                                                                   : error.message()}});
      return try_next();
    }
    if (std::exchange(tried.failed_at, std::nullopt))
      log::info("activated", {{"address", tried.name()}});
    std::make_shared<tcp_tunnel>(std::move(client_), std::move(server_))->start();
  }

  tcp_gateway& owner_;
  std::vector<backend*> untried_;
  tcp::socket client_;
  tcp::socket server_{client_.get_executor()};
  tcp::resolver resolver_{client_.get_executor()};
  asio::steady_timer deadline_{client_.get_executor()};
};

void tcp_gateway::accept() {
  acceptor_.async_accept([this](error_code error, tcp::socket client) {
    if (!error) {
      std::make_shared<connector>(*this, std::move(client))->try_next();
      return accept();
    }
    log::warn("paused accepting client connections", {{"error", error.message()}});
    pause_.expires_after(std::chrono::milliseconds{100});
    pause_.async_wait([this](error_code) { accept(); });
  });
}

} // namespace

void run_tcp_gateway(const tcp_gateway_config& config, const std::function<void()>& on_ready) {
  asio::io_context io;
  tcp_gateway listener{io, config};
  listener.accept();
  asio::signal_set signals{io, SIGINT, SIGTERM};
  signals.async_wait([&](error_code, int) { io.stop(); });
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  on_ready();
  io.run();
}

} // namespace troupe
