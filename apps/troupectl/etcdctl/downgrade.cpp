#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/transfer/metrics_page.hpp"

#include <ostream>

namespace troupe::ctl {

namespace {

/// Whether the first endpoint that responds is Troupe. Its gRPC responses are the same as etcd's,
/// but its metrics are not.
bool is_troupe_cluster(const client_options& options) {
  for (const auto& address : options.addresses()) {
    try {
      return fetch_page(address, options.credentials, options.dial_timeout).contains("\ntroupe_");
    } catch (const std::runtime_error&) {
      continue; // The member is down.
    }
  }
  return false;
}

std::string downgrade_target(const context& it) {
  require_usage(!it.arguments.empty(), "TARGET_VERSION not provided");
  require_usage(it.arguments.size() <= 1, "too many arguments");
  require_usage(!it.arguments[0].empty(), "target version not provided");
  return it.arguments[0];
}

int request_downgrade(context& it, pb::DowngradeRequest::DowngradeAction action,
                      std::string_view action_name, const std::string& target) {
  it.try_display([&](printer& to) { to.downgrade(action_name, {}); });
  pb::DowngradeRequest request;
  request.set_action(action);
  request.set_version(target);
  pb::DowngradeResponse response;
  it.client().call(rpc_method::maintenance_downgrade, request, response,
                   it.connection().command_timeout);
  it.display().downgrade(action_name, response);
  it.out.flush();
  if (action != pb::DowngradeRequest::CANCEL && !it.how.as_etcdctl()
      && is_troupe_cluster(it.connection()))
    it.err
      << "Warning: this cluster runs Troupe, which only records a downgrade. Its data format "
         "and feature level do not change.\n"
         "To move to etcd or an older release of Troupe, use snapshot convert, which leaves out "
         "quotas, authors and v2 keys.\n";
  return exit_success;
}

} // namespace

int downgrade_validate(context& it) {
  return request_downgrade(it, pb::DowngradeRequest::VALIDATE, "validate", downgrade_target(it));
}

int downgrade_enable(context& it) {
  return request_downgrade(it, pb::DowngradeRequest::ENABLE, "enable", downgrade_target(it));
}

int downgrade_cancel(context& it) {
  it.refuse_surplus(0, "downgrade cancel takes no arguments");
  return request_downgrade(it, pb::DowngradeRequest::CANCEL, "cancel", "");
}

} // namespace troupe::ctl
