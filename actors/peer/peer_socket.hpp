#pragma once

#include "actors/net/tls/tls_session.hpp"
#include "actors/peer/wire.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::peer {

/// Reads and writes the non-blocking socket of a peer connection, with or without TLS.
///
/// Any thread may send, so an outgoing message wakes the I/O thread only if the socket is full. All
/// other members are for the I/O thread. A failed write hangs up the `wire`.
class peer_socket {
public:
  /// `descriptor` stays open until `close`. Counts the traffic in `line`.
  peer_socket(int descriptor, std::optional<tls::session> tls, std::shared_ptr<wire> line);

  /// Sets the callback that asks for calls of `flush` whenever the socket is writable, until one
  /// returns true. It runs on the sending thread, under a lock. Must be set before the first
  /// `send`.
  void on_full(std::function<void()> callback);

  /// Sends whole messages, and queues the part that the socket does not take. The caller bounds the
  /// queue (see `wire::backlog`). Does nothing after `close`. Thread-safe.
  void send(std::vector<char> messages);

  /// Writes queued bytes. Returns whether the queue is empty.
  bool flush();

  /// Returns the number of bytes read, 0 if there are none now, and nothing if the connection has
  /// ended. After a 0, the caller waits until the socket is readable.
  std::optional<std::size_t> read(std::span<char> to);

  /// Whether `read` has bytes that the socket no longer reports as readable.
  bool has_buffered_input() const {
    return !unread_.empty();
  }

  /// Those bytes; valid until the next `read`.
  std::string_view buffered_input() const {
    return {unread_.data(), unread_.size()};
  }

  /// Discards the first `count` of them.
  void skip(std::size_t count) {
    unread_ = unread_.subspan(count);
  }

  /// Drops the queue and stops using the descriptor.
  void close();

private:
  bool write_queue();
  std::optional<std::size_t> write_some(std::span<const char> bytes);
  std::optional<std::size_t> read_some(std::span<char> to);

  const int descriptor_;
  const std::shared_ptr<wire> wire_;

  /// Guards the next five members.
  std::mutex mutex_;
  std::optional<tls::session> tls_;
  std::function<void()> on_full_;
  std::deque<std::vector<char>> queue_;
  /// Of the first element of `queue_`.
  std::size_t written_ = 0;
  bool closed_ = false;

  /// Lets one system call read the headers and payloads of several small messages.
  std::vector<char> input_;
  /// A part of `input_`.
  std::span<const char> unread_;
  /// The last read did not fill `input_`, so another one would probably find nothing.
  bool drained_ = false;
};

} // namespace troupe::peer
