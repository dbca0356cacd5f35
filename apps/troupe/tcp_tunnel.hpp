#pragma once

#include <array>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <functional>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

namespace troupe {

/// Copies bytes between two connected sockets, which may also be Unix domain sockets. Its pending
/// operations keep it alive. Use it only on the sockets' thread.
class tcp_tunnel : public std::enable_shared_from_this<tcp_tunnel> {
public:
  using socket = boost::asio::generic::stream_protocol::socket;

  tcp_tunnel(socket client, socket server)
      : client_{std::move(client)}, server_{std::move(server)} {}

  void start() {
    for (auto* each : {&client_.end, &server_.end}) {
      error_code ignored;
      std::ignore = each->set_option(boost::asio::ip::tcp::no_delay{true}, ignored);
      std::ignore = each->set_option(socket::keep_alive{true}, ignored);
      constexpr int keepalive_seconds = 15;
      for (const int option : {TCP_KEEPIDLE, TCP_KEEPINTVL})
        ::setsockopt(each->native_handle(), IPPROTO_TCP, option, &keepalive_seconds, sizeof(int));
    }
    copy(client_, server_);
    copy(server_, client_);
  }

  /// Shows `filter` the client's bytes before they are passed on. If it returns false, the
  /// connection closes instead.
  void filter_requests(std::function<bool(std::string_view)> filter) {
    client_.filter = std::move(filter);
  }

  /// These last until the connection ends, because TCP leaves no gap in a stream.
  void drop_requests() {
    client_.is_muted = true;
  }

  /// The client also does not see the server close.
  void drop_responses() {
    server_.is_muted = true;
  }

  bool drops_requests() const {
    return client_.is_muted;
  }

  void close() {
    error_code ignored;
    std::ignore = client_.end.close(ignored);
    std::ignore = server_.end.close(ignored);
  }

private:
  using error_code = boost::system::error_code;

  struct side {
    socket end;
    bool is_muted = false;
    std::function<bool(std::string_view)> filter = nullptr;
    std::array<char, std::size_t{16} << 10> received = {};
  };

  void copy(side& from, side& to) {
    // After a failed write, the other direction delivers what `to` has sent, and then ends too.
    auto on_written = [&, self = shared_from_this()](error_code error, std::size_t) {
      if (!error)
        copy(from, to);
    };
    const auto on_read = [&, on_written](error_code error, std::size_t count) {
      if (from.is_muted && !error)
        copy(from, to);
      else if (!error && from.filter && !from.filter({from.received.data(), count}))
        close();
      else if (!error)
        async_write(to.end, boost::asio::buffer(from.received, count), on_written);
      else if (from.is_muted && &from == &server_)
        return;
      else if (error == boost::asio::error::eof)
        std::ignore = to.end.shutdown(socket::shutdown_send, error);
      else
        std::ignore = to.end.close(error);
    };
    from.end.async_read_some(boost::asio::buffer(from.received), on_read);
  }

  side client_;
  side server_;
};

} // namespace troupe
