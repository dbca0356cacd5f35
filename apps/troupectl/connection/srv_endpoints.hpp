#pragma once

#include "apps/troupectl/command_line/flags.hpp"
#include "apps/troupectl/connection/client.hpp"

#include <iosfwd>

namespace troupe::ctl {

/// With --discovery-srv, replaces the endpoints of `connection` by those in the domain's SRV
/// records. With --insecure-discovery=false it skips those without TLS, with a line on `err`, and
/// requires certificates for the domain.
/// @throws command_failed if that leaves no endpoint.
void use_srv_endpoints(const flag_values& flags, client_options& connection, std::ostream& err);

} // namespace troupe::ctl
