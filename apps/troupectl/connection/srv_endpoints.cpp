#include "apps/troupectl/connection/srv_endpoints.hpp"

#include "actors/client/dial/srv_records.hpp"
#include "apps/troupectl/command_line/exit.hpp"

#include <ostream>
#include <utility>

namespace troupe::ctl {

void use_srv_endpoints(const flag_values& flags, client_options& connection,
                       std::ostream& err) try {
  const dial::srv_domain where{flags.text("discovery-srv"), flags.text("discovery-srv-name")};
  if (where.domain.empty())
    return;
  const bool insecure = flags.boolean("insecure-discovery");
  if (!insecure)
    connection.tls.server_name = where.server_name();
  std::vector<std::string> found;
  for (const auto& record : dial::look_up_srv("etcd-client", where)) {
    if (record.tls || insecure)
      found.push_back(record.url());
    else
      err << "ignoring discovered insecure endpoint \"" << record.url() << "\"\n";
  }
  if (!found.empty())
    connection.endpoints = std::move(found);
  else if (!flags.given("endpoints"))
    throw command_failed(exit_error, "the SRV records of " + where.domain
                                       + " have no endpoint with TLS, which "
                                         "--insecure-discovery=false requires");
} catch (const dial::srv_error& error) {
  throw command_failed(exit_error, error.what());
}

} // namespace troupe::ctl
