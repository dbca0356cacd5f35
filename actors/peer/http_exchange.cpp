#include "actors/peer/http_exchange.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>
#include <sys/socket.h>

namespace troupe::peer {

namespace {

/// Translates the result of recv or send. `blocked` is the outcome if the call has to be repeated.
tls::outcome outcome_of_call(ssize_t result, tls::outcome blocked, std::size_t& moved) {
  if (result <= 0)
    return result < 0 && (errno == EAGAIN || errno == EINTR) ? blocked : tls::outcome::closed;
  moved = static_cast<std::size_t>(result);
  return tls::outcome::done;
}

short events_for(tls::outcome outcome) {
  if (outcome == tls::outcome::wants_read)
    return POLLIN;
  return outcome == tls::outcome::wants_write ? POLLOUT : 0;
}

} // namespace

short http_exchange::advance(connection& client, const peer_pages& pages) {
  if (response_.empty())
    return read_request(client, pages);
  return sent_ < response_.size() ? write_response(client) : drain(client);
}

short http_exchange::read_request(connection& client, const peer_pages& pages) {
  std::array<char, 4096> buffer;
  while (received_ < max_request_bytes) {
    std::size_t moved = 0;
    const auto outcome =
      client.tls ? client.tls->read(buffer.data(), buffer.size(), moved)
                 : outcome_of_call(recv(client.socket.get(), buffer.data(), buffer.size(), 0),
                                   tls::outcome::wants_read, moved);
    if (outcome != tls::outcome::done)
      return events_for(outcome);
    request_.append(buffer.data(), moved);
    const auto unsearched = std::max<std::size_t>(received_, 2) - 2;
    received_ += moved;
    // As in etcd, lines may end in a bare LF.
    const auto end =
      std::min(request_.find("\n\r\n", unsearched), request_.find("\n\n", unsearched));
    if (end != std::string::npos) {
      response_ = pages.respond(std::string_view{request_}.substr(0, end));
      return write_response(client);
    }
  }
  return 0;
}

short http_exchange::write_response(connection& client) {
  while (sent_ < response_.size()) {
    const auto rest = std::string_view{response_}.substr(sent_);
    std::size_t moved = 0;
    const auto outcome =
      client.tls
        ? client.tls->write(rest.data(), rest.size(), moved)
        : outcome_of_call(send(client.socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL),
                          tls::outcome::wants_write, moved);
    if (outcome != tls::outcome::done)
      return events_for(outcome);
    sent_ += moved;
  }
  if (client.tls)
    client.tls->shutdown();
  shutdown(client.socket.get(), SHUT_WR);
  return POLLIN;
}

short http_exchange::drain(const connection& client) {
  std::array<char, 4096> buffer;
  while (received_ < max_request_bytes) {
    std::size_t moved = 0;
    const auto outcome = outcome_of_call(recv(client.socket.get(), buffer.data(), buffer.size(), 0),
                                         tls::outcome::wants_read, moved);
    if (outcome != tls::outcome::done)
      return events_for(outcome);
    received_ += moved;
  }
  return 0;
}

} // namespace troupe::peer
