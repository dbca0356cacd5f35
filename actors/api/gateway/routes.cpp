#include "actors/api/gateway/routes.hpp"

#include "messages/rpc_table.hpp"

#include <algorithm>
#include <array>

namespace troupe::gateway {

namespace {

constexpr std::array<std::string_view, 3> prefixes{"/v3/", "/v3beta/", "/v3alpha/"};

} // namespace

std::span<const route> routes() {
  static const auto all = [] {
    std::vector<route> result;
    for (const auto& rule : rpc_table())
      for (const auto path : rule.routes)
        if (!path.empty())
          result.push_back({path, rule.method});
    return result;
  }();
  return all;
}

std::span<const std::string_view> path_prefixes() {
  return prefixes;
}

std::optional<rpc_method> find_route(std::string_view path) {
  const auto table = routes();
  for (auto prefix : prefixes) {
    if (!path.starts_with(prefix))
      continue;
    auto found = std::ranges::find(table, path.substr(prefix.size()), &route::path);
    if (found != table.end())
      return found->method;
  }
  return std::nullopt;
}

std::vector<std::string> streamed_paths() {
  std::vector<std::string> result;
  for (const auto& [path, method] : routes())
    if (shape_of(method).client_stream)
      for (auto prefix : prefixes)
        result.push_back(std::string{prefix} + std::string{path});
  return result;
}

} // namespace troupe::gateway
