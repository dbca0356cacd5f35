#pragma once

#include "actors/mesh/transport.hpp"
#include "actors/net/connection.hpp"
#include "actors/peer/peer_socket.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::meshes {

/// A connection between two processes of a mesh. Each side sends a greeting, and then frames that
/// follow their size. One thread may call `send`, `send_batch` and `backlog`, and another the rest.
class framed_connection {
public:
  /// `on_full` asks for calls of `flush` while there is a backlog.
  framed_connection(peer::connection opened, std::size_t max_frame_bytes,
                    std::function<void()> on_full);

  int descriptor() const {
    return descriptor_.get();
  }

  std::uint64_t backlog() const {
    return wire_->backlog();
  }

  /// Whether the other end has accepted this one's certificate, and speaks the same protocol.
  bool is_greeted() const {
    return expected_ != part::greeting;
  }

  /// Adds a frame to the batch, which is sent once it is large.
  void send(const frame& content);

  void send_batch() {
    socket_.send(std::exchange(batch_, {}));
  }

  void flush() {
    socket_.flush();
  }

  /// Reads from the socket, and passes on the frames that this completes. Returns the reason
  /// if the connection has ended.
  std::optional<std::string> receive(const std::function<void(frame, std::size_t bytes)>& on_frame);

private:
  enum class part : std::uint8_t { greeting, size, body };

  void expect(part next, std::size_t bytes);

  unique_socket descriptor_;
  std::shared_ptr<peer::wire> wire_;
  peer::peer_socket socket_;
  std::vector<char> batch_;
  part expected_ = part::greeting;
  /// Has the size of the expected part.
  std::string input_;
  std::size_t filled_ = 0;
};

} // namespace troupe::meshes
