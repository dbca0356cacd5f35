#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// Reads a password from the next line of standard input.
/// @throws command_failed if it is empty or not text, unless invoked as etcdctl.
std::string read_password(context& it);

/// Prints `prompt` and calls read_password(), without echo on a terminal. A signal
/// that ends the process meanwhile restores the terminal first.
std::string ask_password(context& it, std::string_view prompt);

/// Returns whether session_of() prompts for these values of --user and --password.
inline bool needs_prompt(const std::string& user, const std::string& password) {
  return !user.empty() && password.empty() && !user.contains(':');
}

/// Returns the session for the values of --user and --password, and prompts if neither has the
/// password. Returns null if the name or the password is empty: etcdctl then does not log in.
std::shared_ptr<auth_session> session_of(context& it, std::string user, std::string password,
                                         std::string_view prompt);

} // namespace troupe::ctl
