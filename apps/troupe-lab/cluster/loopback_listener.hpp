#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/runtime/log/log.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <string>
#include <utility>

namespace troupe::lab_cluster {

/// Accepts TCP connections on 127.0.0.1.
class loopback_listener {
public:
  using tcp = boost::asio::ip::tcp;

  /// With port 0 the system picks one. @throws std::system_error
  loopback_listener(boost::asio::io_context& io, std::uint16_t port)
      : acceptor_{io, tcp::v4(), listen_tcp({"127.0.0.1", port}, {.backlog = SOMAXCONN}).release()},
        url_{"http://127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port())} {}

  const std::string& url() const {
    return url_;
  }

  void accept(const std::function<void(tcp::socket)>& serve) {
    acceptor_.async_accept([this, serve](boost::system::error_code error, tcp::socket client) {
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
  tcp::acceptor acceptor_;
  std::string url_;
  boost::asio::steady_timer pause_{acceptor_.get_executor()};
};

} // namespace troupe::lab_cluster
