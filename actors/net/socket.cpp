#include "actors/net/socket.hpp"

#include <algorithm>
#include <cstdint>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace troupe::peer {

namespace {

constexpr int waiting_connections = 512;

/// What the kernel takes beyond what is on its way. More would hide from us how fast the other end
/// takes it, and pings would wait behind it.
constexpr int unsent_bytes = 128 * 1024;

void set_option(int descriptor, int level, int option, int value) {
  setsockopt(descriptor, level, option, &value, sizeof value);
}

} // namespace

unique_socket listen_on(const host_and_port& where) {
  return listen_tcp(where, {.backlog = waiting_connections, .literal_only = true});
}

unix_listener listen_on_path(const std::string& path) {
  return listen_unix(path, waiting_connections);
}

void set_connection_options(int descriptor, std::chrono::milliseconds silence) {
  using std::chrono::ceil, std::chrono::seconds;
  auto milliseconds = static_cast<int>(std::max<std::int64_t>(silence.count(), 1));
  auto whole_seconds = std::max(static_cast<int>(ceil<seconds>(silence).count()), 1);
  set_option(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, milliseconds);
  set_option(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, unsent_bytes);
  set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, whole_seconds);
  set_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

void close_hard(unique_socket socket) {
  linger reset{.l_onoff = 1, .l_linger = 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

} // namespace troupe::peer
