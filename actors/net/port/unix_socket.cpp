#include "actors/net/port/unix_socket.hpp"

#include <cerrno>
#include <sys/socket.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace troupe {

namespace {

/// 0 unless `path` is a socket file.
std::uint64_t socket_inode(const char* path) {
  struct stat seen = {};
  return lstat(path, &seen) == 0 && S_ISSOCK(seen.st_mode) ? seen.st_ino : 0;
}

unique_socket new_unix_socket() {
  return unique_socket{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
}

bool is_stale(const sockaddr_un& address) {
  const auto probe = new_unix_socket();
  return probe && socket_inode(address.sun_path) != 0
         && connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0
         && errno == ECONNREFUSED;
}

} // namespace

socket_file::socket_file(const std::string& path)
    : path_(std::filesystem::absolute(path)), inode_(socket_inode(path_.c_str())) {}

socket_file::~socket_file() {
  if (inode_ != 0 && socket_inode(path_.c_str()) == inode_)
    unlink(path_.c_str());
}

sockaddr_un unix_address(const std::string& path) {
  sockaddr_un result{};
  result.sun_family = AF_UNIX;
  if (path.size() >= sizeof result.sun_path)
    throw std::system_error{ENAMETOOLONG, std::generic_category(), "unix socket " + path};
  path.copy(result.sun_path, path.size());
  return result;
}

unix_listener listen_unix(const std::string& path, int backlog) {
  const auto address = unix_address(path);
  const auto check = [&](bool succeeded) {
    if (const int error = errno; !succeeded)
      throw std::system_error{error, std::generic_category(), "listen unix " + path};
  };
  if (is_stale(address))
    unlink(path.c_str());
  unix_listener result{new_unix_socket(), {}};
  check(result.socket
        && bind(result.socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address)
             == 0);
  result.file = socket_file{path};
  check(listen(result.socket.get(), backlog) == 0);
  return result;
}

} // namespace troupe
