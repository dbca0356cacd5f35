#include "actors/edge/sockets/listener.hpp"

#include <cerrno>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <system_error>
#include <utility>

namespace troupe {

namespace {

void set(int descriptor, int level, int option, int value) {
  setsockopt(descriptor, level, option, &value, sizeof value);
}

void turn_on(int descriptor, int level, int option) {
  set(descriptor, level, option, 1);
}

/// Every connection that is accepted here is probed as soon as it is quiet: what lies between keeps
/// it, and a quiet client that has vanished is noticed within a minute.
void probe_quiet_clients(int descriptor) {
  turn_on(descriptor, SOL_SOCKET, SO_KEEPALIVE);
  set(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, 30); // seconds
  set(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

} // namespace

listener listener::tcp(const std::string& host, std::uint16_t port, bool shared) {
  auto prepare = [shared](int descriptor) {
    probe_quiet_clients(descriptor);
    if (shared)
      turn_on(descriptor, SOL_SOCKET, SO_REUSEPORT);
  };
  auto result = listen_tcp({host, port}, {.backlog = backlog, .prepare = prepare});
  auto chosen = local_end(result.get()).port;
  return {std::move(result), chosen};
}

listener listener::unix_socket(const unix_listener& shared) {
  unique_socket result{fcntl(shared.socket.get(), F_DUPFD_CLOEXEC, 0)};
  if (!result)
    throw std::system_error{errno, std::generic_category(), "listen unix"};
  return {std::move(result), 0};
}

std::string peer_address(int descriptor) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0)
    return "unknown";
  const auto where = host_and_port_of(address);
  return where.host.empty() ? "unix" : to_string(where);
}

} // namespace troupe
