#include "apps/troupe/options/discovery_options.hpp"

#include <string_view>

namespace troupe::options {

namespace {

bool uses_srv(const settings& given) {
  return !given.text("discovery-srv").empty();
}

bool uses_service(const settings& given) {
  return !given.list("discovery-endpoints").empty();
}

/// As in etcd's configuration files, the default value counts as not set.
bool lists_initial_cluster(const settings& given) {
  return given.is_set("initial-cluster") && !given.list("initial-cluster").empty()
         && given.text("initial-cluster") != "default=http://localhost:2380";
}

std::chrono::nanoseconds positive_or_default(const settings& given, std::string_view name) {
  const auto value = given.duration(name);
  return value.count() > 0 ? value : settings{}.duration(name);
}

discovery_service service_of(const settings& given) {
  discovery_service result{
    .token = given.text("discovery-token"),
    .endpoints = given.list("discovery-endpoints"),
    .dial_timeout = positive_or_default(given, "discovery-dial-timeout"),
    .request_timeout = positive_or_default(given, "discovery-request-timeout"),
    .keepalive_time = positive_or_default(given, "discovery-keepalive-time"),
    .keepalive_timeout = positive_or_default(given, "discovery-keepalive-timeout"),
    .insecure_transport = given.boolean("discovery-insecure-transport"),
    .tls = {.ca = given.text("discovery-cacert"),
            .certificate = given.text("discovery-cert"),
            .key = given.text("discovery-key"),
            .skip_verify = given.boolean("discovery-insecure-skip-tls-verify"),
            .prefix = "--discovery-"},
    .user = given.text("discovery-user"),
    .password = given.text("discovery-password")};
  if (const auto colon = result.user.find(':');
      result.password.empty() && colon != std::string::npos) {
    result.password = result.user.substr(colon + 1);
    result.user.resize(colon);
  }
  return result;
}

} // namespace

bool uses_discovery(const settings& given) {
  return uses_srv(given) || uses_service(given);
}

void check_bootstrap_method(const settings& given) {
  if ((uses_srv(given) && uses_service(given))
      || (uses_discovery(given) && lists_initial_cluster(given)))
    throw option_error(1, "multiple discovery or bootstrap flags are set. Choose one of "
                          "--initial-cluster, --discovery-endpoints or --discovery-srv");
  if (given.text("discovery-token").empty() == uses_service(given))
    throw option_error(1, "both --discovery-token and --discovery-endpoints must be set");
}

void check_new_member_discovery(const settings& given) {
  // With an empty variable for the domain, each member would start a cluster of its own.
  if (!given.text("discovery-srv-name").empty() && !uses_discovery(given)
      && !given.is_set("initial-cluster"))
    throw option_error(1, "--discovery-srv-name requires --discovery-srv");
  if (uses_srv(given) && given.urls("initial-advertise-peer-urls").size() != 1)
    throw option_error(1, "--discovery-srv requires exactly one URL in "
                          "--initial-advertise-peer-urls: each SRV record is one member");
  if (!uses_service(given))
    return;
  if (given.text("initial-cluster-state") == "existing")
    throw option_error(1, "--discovery-endpoints only bootstraps a new cluster; to join an "
                          "existing one, use --initial-cluster or --discovery-srv");
  if (given.text("name").find_first_of(",=") != std::string::npos)
    throw option_error(1, "--name must not contain ',' or '=' with --discovery-endpoints");
  if (const auto service = service_of(given); service.user.empty() != service.password.empty())
    throw option_error(1, "--discovery-user and --discovery-password must be set together");
}

discovery_options discovery_of(const settings& given) {
  discovery_options result;
  if (uses_srv(given))
    result.srv = dial::srv_domain{given.text("discovery-srv"), given.text("discovery-srv-name")};
  if (uses_service(given))
    result.service = service_of(given);
  return result;
}

} // namespace troupe::options
