#pragma once

#include "actors/client/dial/srv_records.hpp"
#include "actors/client/dial/tls_credentials.hpp"
#include "apps/troupe/flags/settings.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace troupe::options {

/// The Troupe or etcd cluster in which the members of a new cluster register.
struct discovery_service {
  std::string token;
  std::vector<std::string> endpoints;
  std::chrono::nanoseconds dial_timeout{};
  std::chrono::nanoseconds request_timeout{};
  std::chrono::nanoseconds keepalive_time{};
  std::chrono::nanoseconds keepalive_timeout{};
  /// Endpoints without a scheme use plaintext, unless a flag in `tls` is set.
  bool insecure_transport = true;
  dial::tls_flags tls;
  std::string user;
  std::string password;
};

/// How a new member finds its initial cluster. At most one is set; none: --initial-cluster.
struct discovery_options {
  std::optional<dial::srv_domain> srv;
  std::optional<discovery_service> service;
};

/// Returns whether discovery takes the place of --initial-cluster.
bool uses_discovery(const settings& given);

/// Checks that at most one way to bootstrap is chosen, and that its flags are complete.
/// @throws option_error (1)
void check_bootstrap_method(const settings& given);

/// Checks what applies only to a member without data. @throws option_error (1)
void check_new_member_discovery(const settings& given);

discovery_options discovery_of(const settings& given);

} // namespace troupe::options
