#pragma once

#include "actors/net/port/host_and_port.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

struct sockaddr_storage;

namespace troupe {

/// Owns a descriptor.
class unique_socket {
public:
  unique_socket() = default;

  explicit unique_socket(int descriptor) : descriptor_(descriptor) {}

  unique_socket(unique_socket&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)) {}

  unique_socket& operator=(unique_socket&& other) noexcept {
    std::swap(descriptor_, other.descriptor_);
    return *this;
  }

  ~unique_socket();

  explicit operator bool() const {
    return descriptor_ >= 0;
  }

  int get() const {
    return descriptor_;
  }

  int release() {
    return std::exchange(descriptor_, -1);
  }

private:
  int descriptor_ = -1;
};

/// An address as the kernel gives it; IPv4 as such, also where it comes as IPv6. Empty host if it
/// is neither.
host_and_port host_and_port_of(const sockaddr_storage& address);

/// Of whoever is at the other end of a connection; empty host if it has gone.
host_and_port other_end(int descriptor);

/// Of this end.
host_and_port local_end(int descriptor);

struct listen_options {
  /// Connections that may wait until they are accepted.
  int backlog = 0;
  /// Takes IP literals only, and looks no name up.
  bool literal_only = false;
  /// Sets options of the socket before it is bound.
  std::function<void(int descriptor)> prepare = {};
};

/// A non-blocking socket that takes connections; on every interface for IPv4 and IPv6 alike, with
/// either wildcard, as Go does it and so etcd. @throws std::system_error naming the address.
unique_socket listen_tcp(const host_and_port& where, const listen_options& options);

} // namespace troupe
