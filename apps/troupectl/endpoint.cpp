#include "apps/troupectl/endpoint.hpp"

#include "actors/runtime/port/host_and_port.hpp"
#include "actors/runtime/port/url_parts.hpp"
#include "apps/troupectl/go_text.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <netdb.h>

namespace troupe::ctl {

namespace {

/// Reduces an HTTP URL to its lower-case scheme, host and port. Returns other endpoints as they
/// are, except for the final slash of "host:port/".
std::string simplify_endpoint(std::string text) {
  if (const auto url = split_url(text, scheme_case::any); url && !url->is_unix) {
    const auto authority = url->rest.substr(0, url->rest.find_first_of("/?#"));
    return std::string{url->prefix}.append(authority.substr(authority.rfind('@') + 1));
  }
  if (text.find("://") == text.npos && text.ends_with('/'))
    text.pop_back();
  return text;
}

/// Applies the rules of Go's dialer: no host means this machine, and a port may be a service name.
void complete_address(dial::address& address) {
  if (address.port.empty())
    return;
  if (address.host.empty())
    address.host = "localhost";
  if (address.port.starts_with('+'))
    address.port.erase(0, 1);
  if (address.port.find_first_not_of("0123456789") == std::string::npos)
    return;
  servent entry{};
  servent* found = nullptr;
  std::array<char, 1024> buffer{};
  getservbyname_r(address.port.c_str(), "tcp", &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr)
    address.port = std::to_string(ntohs(static_cast<std::uint16_t>(found->s_port)));
}

bool is_dialable(dial::address address) {
  // gRPC's resolver URL: dns://[server]/host:port.
  if (address.host.starts_with("dns://"))
    address.host.erase(0, address.host.rfind('/') + 1);
  const auto without_zone = address.host.substr(0, address.host.find('%'));
  return address.is_well_formed()
         && (without_zone.find(':') == std::string::npos || is_ip_literal(without_zone));
}

std::string malformed_endpoint(std::string text) {
  // The part before an @ may hold a password.
  if (const auto at = text.rfind('@'); at != text.npos)
    text.replace(0, at, "***");
  return "malformed endpoint " + go::quote(text)
         + ": expected host:port with a port from 1 to 65535, such as 127.0.0.1:2379, or an http, "
           "https, unix or unixs URL";
}

} // namespace

parsed_endpoints parse_endpoints(std::span<const std::string> endpoints, bool tls_by_default) {
  std::vector<std::string> simplified(endpoints.size());
  std::ranges::transform(endpoints, simplified.begin(), simplify_endpoint);
  auto addresses = dial::parse_addresses(simplified, tls_by_default);
  parsed_endpoints result;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    complete_address(addresses[i]);
    if (is_dialable(addresses[i]))
      result.addresses.push_back(std::move(addresses[i]));
    else
      result.problems.push_back(malformed_endpoint(endpoints[i]));
  }
  return result;
}

std::string call_problem(int status, std::string_view message) {
  static constexpr std::array<std::string_view, 17> names{
    "OK",       "Canceled",        "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",   "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",      "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated",
  };
  if (message.starts_with("etcdserver: "))
    return std::string{message};
  auto known = status >= 0 && status < static_cast<int>(names.size());
  auto name = known ? std::string{names[status]} : "Code(" + std::to_string(status) + ")";
  return "rpc error: code = " + name + " desc = " + std::string{message};
}

} // namespace troupe::ctl
