#include "actors/net/port/tcp_socket.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <memory>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>

namespace troupe {

namespace {

[[noreturn]] void fail(int error, const std::string& what) {
  throw std::system_error{error, std::generic_category(), what};
}

void set_option(int descriptor, int level, int option, int value) {
  setsockopt(descriptor, level, option, &value, sizeof value);
}

/// The address family of one socket that takes both; IPv4 where the kernel knows no other.
int family_of_every_interface() {
  const unique_socket probe{socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  return probe ? AF_INET6 : AF_INET;
}

} // namespace

unique_socket::~unique_socket() {
  if (descriptor_ >= 0)
    close(descriptor_);
}

host_and_port host_and_port_of(const sockaddr_storage& address) {
  char host[INET6_ADDRSTRLEN] = {};
  if (address.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &v4.sin_addr, host, sizeof host);
    return {host, ntohs(v4.sin_port)};
  }
  if (address.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address);
    if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr))
      inet_ntop(AF_INET, &v6.sin6_addr.s6_addr[12], host, sizeof host);
    else
      inet_ntop(AF_INET6, &v6.sin6_addr, host, sizeof host);
    return {host, ntohs(v6.sin6_port)};
  }
  return {};
}

host_and_port other_end(int descriptor) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0)
    return {};
  return host_and_port_of(address);
}

host_and_port local_end(int descriptor) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0)
    return {};
  return host_and_port_of(address);
}

unique_socket listen_tcp(const host_and_port& where, const listen_options& options) {
  auto what = "listen tcp " + to_string(where);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV | (options.literal_only ? AI_NUMERICHOST : 0);
  const bool everywhere = is_wildcard(where.host);
  hints.ai_family = everywhere ? family_of_every_interface() : AF_UNSPEC;
  addrinfo* found = nullptr;
  auto error = getaddrinfo(everywhere ? nullptr : where.host.c_str(),
                           std::to_string(where.port).c_str(), &hints, &found);
  if (error != 0)
    fail(error == EAI_SYSTEM ? errno : EADDRNOTAVAIL, what + ": " + gai_strerror(error));
  std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner{found, freeaddrinfo};
  unique_socket result{socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!result)
    fail(errno, what);
  set_option(result.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (found->ai_family == AF_INET6)
    set_option(result.get(), IPPROTO_IPV6, IPV6_V6ONLY, everywhere ? 0 : 1);
  if (options.prepare)
    options.prepare(result.get());
  if (bind(result.get(), found->ai_addr, found->ai_addrlen) != 0
      || listen(result.get(), options.backlog) != 0)
    fail(errno, what);
  return result;
}

} // namespace troupe
