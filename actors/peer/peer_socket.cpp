#include "actors/peer/peer_socket.hpp"

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <sys/socket.h>
#include <utility>

namespace troupe::peer {

namespace {

/// Holds the largest TLS record, so no decrypted byte stays behind in OpenSSL.
constexpr std::size_t input_bytes = std::size_t{16} << 10;

std::optional<std::size_t> moved_by_tls(tls::outcome outcome, std::size_t moved) {
  if (outcome == tls::outcome::closed || outcome == tls::outcome::failed)
    return std::nullopt;
  return outcome == tls::outcome::done ? moved : 0;
}

std::optional<std::size_t> moved_by_system_call(ssize_t result) {
  if (result > 0)
    return static_cast<std::size_t>(result);
  if (result < 0 && (errno == EAGAIN || errno == EINTR))
    return 0;
  return std::nullopt;
}

} // namespace

peer_socket::peer_socket(int descriptor, std::optional<tls::session> tls,
                         std::shared_ptr<wire> line)
    : descriptor_(descriptor), wire_(std::move(line)), tls_(std::move(tls)), input_(input_bytes) {}

void peer_socket::on_full(std::function<void()> callback) {
  const std::scoped_lock lock{mutex_};
  on_full_ = std::move(callback);
}

void peer_socket::send(std::vector<char> messages) {
  const std::scoped_lock lock{mutex_};
  if (closed_ || messages.empty())
    return;
  wire_->queue(messages.size());
  queue_.push_back(std::move(messages));
  // With earlier bytes in the queue, the I/O thread is waiting for the socket already.
  if (queue_.size() == 1 && !write_queue())
    on_full_();
}

bool peer_socket::flush() {
  const std::scoped_lock lock{mutex_};
  return write_queue();
}

void peer_socket::close() {
  const std::scoped_lock lock{mutex_};
  closed_ = true;
  queue_.clear();
  on_full_ = nullptr;
}

bool peer_socket::write_queue() {
  while (!queue_.empty()) {
    const auto moved = write_some(std::span{queue_.front()}.subspan(written_));
    if (!moved) {
      closed_ = true;
      queue_.clear();
      wire_->hang_up();
      break;
    }
    if (*moved == 0)
      return false;
    wire_->send(*moved);
    written_ += *moved;
    if (written_ == queue_.front().size()) {
      queue_.pop_front();
      written_ = 0;
    }
  }
  return true;
}

std::optional<std::size_t> peer_socket::write_some(std::span<const char> bytes) {
  if (!tls_)
    return moved_by_system_call(::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  std::size_t moved = 0;
  const auto outcome = tls_->write(bytes.data(), bytes.size(), moved);
  return moved_by_tls(outcome, moved);
}

std::optional<std::size_t> peer_socket::read(std::span<char> to) {
  if (wire_->hung_up())
    return std::nullopt;
  if (unread_.empty()) {
    if (std::exchange(drained_, false))
      return 0;
    if (to.size() >= input_.size())
      return read_some(to);
    const auto moved = read_some(input_);
    if (!moved || *moved == 0)
      return moved;
    unread_ = std::span{input_}.first(*moved);
    drained_ = *moved < input_.size();
  }
  const auto size = std::min(to.size(), unread_.size());
  std::copy_n(unread_.data(), size, to.data());
  unread_ = unread_.subspan(size);
  return size;
}

std::optional<std::size_t> peer_socket::read_some(std::span<char> to) {
  std::optional<std::size_t> result;
  if (tls_) {
    const std::scoped_lock lock{mutex_};
    std::size_t moved = 0;
    const auto outcome = tls_->read(to.data(), to.size(), moved);
    result = moved_by_tls(outcome, moved);
  } else {
    result = moved_by_system_call(::recv(descriptor_, to.data(), to.size(), 0));
  }
  if (wire_->received() == 0
      && std::string_view{to.data(), result.value_or(0)}.starts_with("HTTP/"))
    wire_->note_http();
  wire_->receive(result.value_or(0));
  return result;
}

} // namespace troupe::peer
