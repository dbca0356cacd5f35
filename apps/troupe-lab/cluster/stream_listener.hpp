#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/runtime/log/log.hpp"

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <string>
#include <utility>

namespace troupe::lab_cluster {

/// Accepts connections on a TCP or Unix domain socket.
class stream_listener {
public:
  using protocol = boost::asio::generic::stream_protocol;
  using socket = protocol::socket;

  stream_listener(boost::asio::io_context& io, unique_socket listening)
      : port_{local_end(listening.get()).port},
        acceptor_{io, protocol{AF_UNSPEC, 0}, listening.release()} {}

  /// Listens on 127.0.0.1. With port 0 the system picks one. @throws std::system_error
  stream_listener(boost::asio::io_context& io, std::uint16_t port)
      : stream_listener{io, listen_tcp({"127.0.0.1", port}, {.backlog = SOMAXCONN})} {}

  std::uint16_t port() const {
    return port_;
  }

  std::string loopback_url() const {
    return "http://127.0.0.1:" + std::to_string(port_);
  }

  void accept(const std::function<void(socket)>& serve) {
    acceptor_.async_accept([this, serve](boost::system::error_code error, socket client) {
      if (!error)
        serve(std::move(client));
      else
        log::error("cannot accept a connection; raise RLIMIT_NOFILE", {{"error", error.message()}});
      // An error, such as too many open files, would repeat at once.
      pause_.expires_after(std::chrono::milliseconds{error ? 1000 : 0});
      pause_.async_wait([this, serve](boost::system::error_code) { accept(serve); });
    });
  }

private:
  const std::uint16_t port_;
  boost::asio::basic_socket_acceptor<protocol> acceptor_;
  boost::asio::steady_timer pause_{acceptor_.get_executor()};
};

} // namespace troupe::lab_cluster
