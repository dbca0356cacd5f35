#pragma once

#include "actors/client/dial/http_proxy.hpp"
#include "actors/client/transport/grpc_session.hpp"
#include "actors/net/dialer.hpp"

#include <functional>
#include <memory>
#include <thread>

namespace troupe::clients {

struct grpc_socket_config {
  dial::address to;
  grpc_options options;
  /// For one socket at a time. A socket that is destroyed while it dials cancels it for good.
  std::shared_ptr<peer::dialer> dialer;
  /// If set, `dialer` connects to this proxy.
  std::optional<dial::http_proxy> proxy;
};

/// Does the I/O of one `grpc_session` on its event loop. Only dialing takes another thread. The
/// session outlives the connection, so that late calls fail as not executed.
class grpc_socket : public std::enable_shared_from_this<grpc_socket> {
public:
  /// May release the socket.
  using event_handler = std::function<void(std::vector<grpc_event>)>;

  grpc_socket(std::shared_ptr<io_loop> loop, grpc_socket_config config, event_handler on_events);
  ~grpc_socket();

  /// To be called once.
  void connect();

  /// Returns the session for a change. The changes of one turn of the loop are sent in one write.
  grpc_session& session();

  time_point last_received() const {
    return last_received_;
  }

private:
  /// Returns a task that runs `step` and then `advance`, unless this object is gone.
  event_loop::task task_for(auto step);
  void on_dialed(unique_socket socket, const std::string& problem);
  void receive();
  void close(const std::string& reason);
  void advance();
  void send();
  void schedule_tick(time_point due);

  const std::shared_ptr<io_loop> loop_;
  const grpc_socket_config config_;
  const event_handler on_events_;
  grpc_session session_;
  std::thread dialing_;
  /// Set until a proxy has opened the tunnel. The session starts afterwards.
  std::optional<dial::proxy_handshake> tunnel_;
  std::string tunnel_request_;
  unique_socket socket_;
  operation_ptr socket_watch_, tick_;
  /// What the socket has not taken of the session's last output, or of `tunnel_request_`.
  std::string_view unsent_;
  bool waits_for_room_ = false;
  bool is_advance_posted_ = false;
  time_point last_received_;
  time_point tick_due_ = time_point::max();
};

} // namespace troupe::clients
