#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/transport/grpc_options.hpp"
#include "actors/node/node_config.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// A validated `witness_config`, with the content of its files.
struct witness_target {
  std::vector<dial::address> addresses;
  std::string key = {};
  std::string user = {};
  std::string password = {};
  std::string password_file = {};
  clients::grpc_options transport = {};
};

/// Returns nothing if no witness is set. Does not use the network.
/// @throws launch_error that names the flag, and never quotes a URL: it might hold a password.
std::optional<witness_target> load_witness_target(const witness_config& config);

/// @throws launch_error that names the flag.
std::string read_witness_password(const std::string& path);

/// Replaces etcdctl's names of the TLS flags in an error of the client with the server's names.
std::string with_witness_flag_names(std::string error);

} // namespace troupe
