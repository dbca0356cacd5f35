#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// Those of --endpoints, or with --cluster the client URLs of all members.
/// @throws command_failed
std::vector<std::string> chosen_endpoints(context& it);

/// A client of one endpoint that shares the command's login. Its calls wait no longer than a
/// connection may take. @throws command_failed
client probe_client(context& it, const std::string& endpoint);

/// Returns the first endpoint that serves a linearizable read, and reports on standard error why
/// it skips the ones before. A NOSPACE alarm does not count. @throws command_failed
std::optional<std::string> first_healthy_endpoint(context& it);

} // namespace troupe::ctl
