#pragma once

#include <caf/deep_to_string.hpp>
#include <caf/deserializer.hpp>
#include <caf/sec.hpp>
#include <caf/serializer.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

/// Internal: lets CAF serialize and print `std::optional` and `std::variant`.
namespace troupe::meshes {

template <class T, template <class...> class... Templates>
inline constexpr bool is_one_of = (caf::detail::is_specialization<Templates, T>::value || ...);

/// Makes the variant hold a default value. Returns false if it has no such alternative.
template <class... Ts>
bool emplace_at(std::variant<Ts...>& value, std::size_t index) {
  return [&]<std::size_t... Is>(std::index_sequence<Is...>) {
    return ((index == Is && (value.template emplace<Is>(), true)) || ...);
  }(std::index_sequence_for<Ts...>{});
}

} // namespace troupe::meshes

// These are less specialized than a program's own functions for the same types, which so win.
namespace caf {

template <class Inspector, class T>
  requires(troupe::meshes::is_one_of<T, std::optional, std::variant>
           && (std::is_base_of_v<serializer, Inspector>
               || std::is_base_of_v<deserializer, Inspector>))
error inspect(Inspector& f, T& value) {
  if constexpr (troupe::meshes::is_one_of<T, std::optional>) {
    bool has_value = value.has_value();
    if (auto failure = f(has_value))
      return failure;
    if constexpr (Inspector::writes_state)
      has_value ? void(value.emplace()) : value.reset();
    return value ? f(*value) : error{};
  } else {
    auto index = static_cast<std::uint16_t>(value.index());
    if (auto failure = f(index))
      return failure;
    if constexpr (Inspector::writes_state)
      if (!troupe::meshes::emplace_at(value, index))
        return sec::invalid_argument;
    return std::visit([&](auto& held) { return f(held); }, value);
  }
}

namespace detail {

template <std::same_as<stringification_inspector> Inspector, class T>
  requires troupe::meshes::is_one_of<T, std::optional, std::variant>
void inspect(Inspector& f, T& value) {
  if constexpr (troupe::meshes::is_one_of<T, std::optional>)
    value ? f(*value) : f(none);
  else
    std::visit([&](auto& held) { f(held); }, value);
}

} // namespace detail

} // namespace caf
