// The program that a test suite finds as `etcd`. It listens on the client addresses of its flags,
// and forwards each connection to a cluster in the lab's process.
//
// It connects to a Unix domain socket in the lab's private directory, and sends its working
// directory, arguments and variables. The response is a port on loopback, or the text of an error.
// Both end with a zero byte. The connection stays open until either process ends.

#pragma once

#include "actors/net/port/tcp_socket.hpp"

#include <span>
#include <string>
#include <string_view>

namespace troupe::lab_cluster {

/// The first argument of troupe-lab in this role. The lab's directory and etcd's flags follow.
inline constexpr std::string_view stand_in_command = "stand-in";

/// Returns the exit status.
int run_stand_in(const std::string& lab_directory, std::span<const std::string> arguments);

/// Returns the lab's end. @throws std::system_error
unique_socket listen_for_stand_ins(const std::string& lab_directory);

} // namespace troupe::lab_cluster
