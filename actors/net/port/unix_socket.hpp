#pragma once

#include "actors/net/port/tcp_socket.hpp"

#include <cstdint>
#include <filesystem>
#include <string>
#include <sys/un.h>
#include <utility>

namespace troupe {

/// Owns the file of a Unix domain socket and removes it on destruction, unless another file has
/// taken its place.
class socket_file {
public:
  socket_file() = default;

  /// Takes over the socket file that is at `path` now.
  explicit socket_file(const std::string& path);

  socket_file(socket_file&& other) noexcept {
    *this = std::move(other);
  }

  socket_file& operator=(socket_file&& other) noexcept {
    std::swap(path_, other.path_);
    std::swap(inode_, other.inode_);
    return *this;
  }

  ~socket_file();

private:
  /// Absolute; empty if there is no file.
  std::filesystem::path path_;
  std::uint64_t inode_ = 0;
};

struct unix_listener {
  /// Non-blocking.
  unique_socket socket;
  socket_file file;
};

/// @throws std::system_error if `path` is too long.
sockaddr_un unix_address(const std::string& path);

/// Listens on `path`. Replaces a socket file that a dead process left there, but neither a socket
/// that is in use nor another kind of file. @throws std::system_error naming the path.
unix_listener listen_unix(const std::string& path, int backlog);

} // namespace troupe
