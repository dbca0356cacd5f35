#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/client/dial/tls_credentials.hpp"

#include <chrono>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

namespace troupe::ctl {

/// The API server rejected the token, or the service account lacks a permission.
struct kubernetes_denied : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Reads and writes objects in a pod's own namespace, with its service account. Each request is
/// sent once, and throws std::runtime_error if it fails.
class kubernetes_api {
public:
  /// Takes the server's address from KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
  /// @param account_dir has the files `token`, `ca.crt` and `namespace`.
  kubernetes_api(std::filesystem::path account_dir, std::chrono::nanoseconds timeout);

  /// Returns an empty object if there is none of that name.
  /// @param group "api/v1" or "apis/apps/v1".
  /// @param object the path below the namespace, such as "/pods/troupe-0"; empty for the namespace.
  nlohmann::json get(const std::string& group, const std::string& object) const;

  /// Creates the ConfigMap, or sets these keys in it.
  void apply_config_map(const std::string& name, const nlohmann::json& data) const;

  /// Deletes the pod, unless another one has taken its name.
  void delete_pod(const std::string& name, const std::string& uid) const;

  /// Whether the API server reports that it has started. False if the request fails.
  bool is_ready() const;

private:
  nlohmann::json send(const std::string& method, const std::string& group,
                      const std::string& object, const std::string& body) const;

  std::filesystem::path account_dir_;
  std::chrono::nanoseconds timeout_;
  dial::address server_;
  std::string namespace_;
  std::shared_ptr<const dial::tls_credentials> credentials_;
};

} // namespace troupe::ctl
