#include "actors/api/service/http_query.hpp"

#include "actors/grpc/url_text.hpp"

#include <algorithm>

namespace troupe::service {

http_query::http_query(std::string_view encoded) {
  form_reader reader{encoded};
  while (auto field = reader.next())
    pairs_.emplace_back(std::move(field->name), std::move(field->value));
}

bool http_query::has(std::string_view name) const {
  return std::ranges::any_of(pairs_, [=](const auto& pair) { return pair.first == name; });
}

std::string_view http_query::first(std::string_view name) const {
  auto found = std::ranges::find(pairs_, name,
                                 [](const auto& pair) -> const std::string& { return pair.first; });
  return found == pairs_.end() ? std::string_view{} : found->second;
}

bool http_query::has(std::string_view name, std::string_view value) const {
  return std::ranges::any_of(
    pairs_, [=](const auto& pair) { return pair.first == name && pair.second == value; });
}

} // namespace troupe::service
