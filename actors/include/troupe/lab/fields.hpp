#pragma once

#include <caf/deep_to_string.hpp>
#include <caf/meta/type_name.hpp>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>

/// Written inside a message or state type. Defines CAF's `inspect` over the listed fields, and a
/// `to_string` that shows their names. A field that is not listed does not cross the network.
#define TROUPE_LAB_FIELDS(type, ...)                                                               \
  template <class Inspector>                                                                       \
  typename Inspector::result_type inspect_fields(Inspector& troupe_inspector) {                    \
    return troupe_inspector(::caf::meta::type_name(#type) __VA_OPT__(, ) __VA_ARGS__);             \
  }                                                                                                \
  template <class Inspector>                                                                       \
  friend typename Inspector::result_type inspect(Inspector& f, struct type& x) {                   \
    return x.inspect_fields(f);                                                                    \
  }                                                                                                \
  std::string describe_fields() const {                                                            \
    return ::troupe::lab::detail::describe_fields(#__VA_ARGS__ __VA_OPT__(, ) __VA_ARGS__);        \
  }                                                                                                \
  friend std::string to_string(const struct type& x) {                                             \
    return ::troupe::lab::detail::with_arguments(#type, x.describe_fields());                      \
  }                                                                                                \
  static_assert(true)

namespace troupe::lab::detail {

/// Returns "a=1, b=2" for the names "a, b".
std::string join_fields(std::string_view names, std::initializer_list<std::string> values);

/// Returns "name(arguments)", or "name" if there are no arguments.
std::string with_arguments(std::string_view name, std::string_view arguments);

/// Returns a value as text, by its `to_string` or `inspect`.
template <class T>
std::string describe(const T& value) {
  if constexpr (std::is_enum_v<T> && !caf::detail::has_to_string<T>::value)
    return std::to_string(static_cast<long long>(value));
  else
    return caf::deep_to_string(value);
}

template <class... Ts>
std::string describe_fields(std::string_view names, const Ts&... values) {
  return join_fields(names, {describe(values)...});
}

} // namespace troupe::lab::detail
