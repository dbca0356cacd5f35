#include "apps/troupe/flags/security_keys.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>

namespace troupe::options {

bool is_protective(const server_flag& which) {
  return which.treated == treatment::honoured && which.name != "self-signed-cert-validity"
         && (sounds_protective(which.name) || which.name == "cors");
}

bool sounds_protective(std::string_view key) {
  constexpr std::array words{"tls",  "ssl",     "cert",    "key-file",  "crl",  "cipher",
                             "auth", "ca-file", "allowed", "whitelist", "secur"};
  const auto has = [&](std::string_view word) { return key.find(word) != std::string_view::npos; };
  return key != "author" && !has("skip") && std::ranges::any_of(words, has);
}

std::string normalized_key(std::string key) {
  boost::algorithm::to_lower(key);
  std::ranges::replace(key, '_', '-');
  key.erase(0, key.find_first_not_of('-'));
  constexpr std::string_view prefix = "etcd-";
  return key.substr(key.starts_with(prefix) ? prefix.size() : 0);
}

const server_flag* protective_flag_of(std::string_view section, std::string_view key) {
  constexpr std::string_view peer = "peer-";
  const bool in_client = section == "client-transport-security";
  const bool in_peer = section == "peer-transport-security";
  const bool names_peer = key.starts_with(peer);
  if (in_client ? names_peer : !in_peer && !section.empty())
    return nullptr;
  std::string name{key.substr(names_peer ? peer.size() : 0)};
  if (name == "ca-file")
    name = "trusted-ca-file";
  else if (name == "cert-auth")
    name = "client-cert-auth";
  else if (name.starts_with("allowed-"))
    name.insert(0, "cert-");
  const bool is_for_both = key == "cipher-suites" || key.starts_with("tls-");
  const auto* found = find_flag((in_peer || names_peer) && !is_for_both ? "peer-" + name : name);
  if (found == nullptr && in_client)
    found = find_flag("client-" + name);
  return found != nullptr && is_protective(*found) ? found : nullptr;
}

} // namespace troupe::options
