#pragma once

#include "actors/runtime/tls/tls_options.hpp"
#include "apps/troupe/flags/settings.hpp"
#include "apps/troupe/options/server_options.hpp"

#include <optional>
#include <vector>

/// Turns the TLS flags into options for both ports. As in etcd, the scheme of a listen URL decides
/// whether it uses TLS. Each function throws option_error (1) for flags that contradict each other.
namespace troupe::options {

/// Checks the cipher suites and versions, even if no URL uses TLS.
void check_tls_protocol(const settings& given);

/// Returns the options for the client, HTTP and metrics listeners, or none if all are plaintext.
/// Appends lines for the log to `notices`.
std::optional<tls::tls_options> client_tls_of(const settings& given, std::vector<notice>& notices);

/// The same for the peer port.
std::optional<tls::tls_options> peer_tls_of(const settings& given, std::vector<notice>& notices);

/// Checks that each member of --initial-cluster has a URL that this member would connect to: it
/// uses TLS, or plaintext, only if one of its own peer listeners does.
void check_peer_schemes(const settings& given);

} // namespace troupe::options
