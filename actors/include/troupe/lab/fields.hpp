#pragma once

#include <caf/deep_to_string.hpp>
#include <caf/meta/type_name.hpp>
#include <initializer_list>
#include <ranges>
#include <string>
#include <string_view>
#include <troupe/mesh/std_inspect.hpp>
#include <tuple>
#include <type_traits>
#include <utility>

/// Written inside a message or state type. Defines CAF's `inspect` over the listed fields, and a
/// `to_string` that shows their names. A field that is not listed does not cross the network.
#define TROUPE_LAB_FIELDS(type, ...)                                                               \
  template <class Inspector>                                                                       \
  typename Inspector::result_type inspect_fields(Inspector& troupe_inspector) {                    \
    return ::troupe::lab::detail::inspect_all(troupe_inspector, ::caf::meta::type_name(#type)      \
                                                                  __VA_OPT__(, ) __VA_ARGS__);     \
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

template <class T>
consteval bool is_inspectable();

template <template <class...> class Holder, class... Ts>
consteval bool holds_inspectable(std::type_identity<Holder<Ts...>>) {
  return (is_inspectable<std::remove_cvref_t<Ts>>() && ...);
}

/// Reports a type that CAF cannot serialize, once. Callers then leave it out, because CAF's own
/// errors run to hundreds of lines.
template <class T>
void report_missing_fields() {
  static_assert(false, "this type needs TROUPE_LAB_FIELDS(type, fields...) or an inspect function");
}

template <class T>
consteval bool is_inspectable() {
  if constexpr (std::disjunction_v<std::is_void<T>, std::is_convertible<T, std::string>,
                                   caf::meta::is_annotation<T>,
                                   caf::allowed_unsafe_message_type<T>>) {
    return true;
  } else if constexpr (meshes::is_one_of<T, std::optional, std::variant, std::pair, std::tuple>) {
    return holds_inspectable(std::type_identity<T>{});
  } else if constexpr (std::ranges::range<T>
                       && !caf::detail::is_inspectable<caf::serializer, T>::value) {
    return is_inspectable<std::ranges::range_value_t<T>>();
  } else {
    constexpr bool can_apply = requires(caf::serializer& sink, T& value) { sink.apply(value); };
    if constexpr (!can_apply)
      static_cast<void>(&report_missing_fields<T>);
    return can_apply;
  }
}

template <class... Ts>
concept inspectable = (is_inspectable<std::remove_cvref_t<Ts>>() && ...);

/// CAF can print any type.
template <class Inspector, class... Ts>
concept can_inspect = std::is_void_v<typename Inspector::result_type> || inspectable<Ts...>;

template <class Inspector, class... Ts>
Inspector::result_type inspect_all(Inspector& f, caf::meta::type_name_t name, Ts&&... fields) {
  if constexpr (can_inspect<Inspector, Ts...>)
    return f(name, std::forward<Ts>(fields)...);
  else
    return {};
}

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
