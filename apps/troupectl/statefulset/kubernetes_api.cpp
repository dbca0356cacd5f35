#include "apps/troupectl/statefulset/kubernetes_api.hpp"

#include "apps/troupectl/transfer/metrics_page.hpp"

#include <cstdlib>
#include <fmt/format.h>
#include <fstream>
#include <utility>

namespace troupe::ctl {

namespace {

std::string pod_variable(const char* name) {
  const auto* value = std::getenv(name);
  if (value == nullptr || *value == '\0')
    throw std::runtime_error{fmt::format("{} is not set: run this in a Kubernetes pod", name)};
  return value;
}

std::string account_file(const std::filesystem::path& path) {
  std::string word;
  if (!(std::ifstream{path} >> word))
    throw std::runtime_error{
      fmt::format("cannot read {}: the pod needs a service account token", path.string())};
  return word;
}

} // namespace

kubernetes_api::kubernetes_api(std::filesystem::path account_dir, std::chrono::nanoseconds timeout)
    : account_dir_(std::move(account_dir)), timeout_(timeout),
      server_{.host = pod_variable("KUBERNETES_SERVICE_HOST"),
              .port = pod_variable("KUBERNETES_SERVICE_PORT"),
              .tls = true},
      namespace_(account_file(account_dir_ / "namespace")),
      credentials_(dial::load_credentials({.ca = account_dir_ / "ca.crt"})) {}

nlohmann::json kubernetes_api::get(const std::string& group, const std::string& object) const {
  return send("GET", group, object, "");
}

void kubernetes_api::apply_config_map(const std::string& name, const nlohmann::json& data) const {
  const nlohmann::json object{
    {"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"metadata", {{"name", name}}}, {"data", data}};
  // Unlike a POST, server-side apply lets a role restrict the creation to one name.
  send("PATCH", "api/v1", "/configmaps/" + name + "?fieldManager=troupectl&force=true",
       object.dump());
}

void kubernetes_api::delete_pod(const std::string& name, const std::string& uid) const {
  send("DELETE", "api/v1", "/pods/" + name,
       nlohmann::json{{"preconditions", {{"uid", uid}}}}.dump());
}

bool kubernetes_api::is_ready() const try {
  return http_status(fetch_page(server_, credentials_, timeout_, "GET /readyz")) == 200;
} catch (const std::runtime_error&) {
  return false;
}

nlohmann::json kubernetes_api::send(const std::string& method, const std::string& group,
                                    const std::string& object, const std::string& body) const {
  const auto request = fmt::format("{} /{}/namespaces/{}{}", method, group, namespace_, object);
  // The kubelet rotates the token.
  auto headers = "Authorization: Bearer " + account_file(account_dir_ / "token") + "\r\n";
  if (!body.empty())
    headers += fmt::format("Content-Type: application/{}\r\nContent-Length: {}\r\n",
                           method == "PATCH" ? "apply-patch+yaml" : "json", body.size());
  const auto response = fetch_page(server_, credentials_, timeout_, request, headers, body);
  const auto status = http_status(response);
  if (status == 404 && method == "GET")
    return nlohmann::json::object();
  const auto start = response.find("\r\n\r\n");
  auto document =
    nlohmann::json::parse(start == response.npos ? "" : response.substr(start), nullptr, false);
  if (status / 100 == 2 && document.is_object())
    return document;
  const auto problem =
    fmt::format("the Kubernetes API answered {} with status {}: {}", request, status,
                document.is_object() ? document.value("message", "") : "no JSON object");
  if (status == 401 || status == 403)
    throw kubernetes_denied{problem};
  throw std::runtime_error{problem};
}

} // namespace troupe::ctl
