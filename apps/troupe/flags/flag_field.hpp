#pragma once

#include "apps/troupe/flags/settings.hpp"

#include <boost/algorithm/string/join.hpp>
#include <chrono>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

/// Binds flags to the fields of `node_config` and `relay_config`.
namespace troupe::options {

namespace field_detail {

/// These write a value as a user would, in the largest unit that divides it.
std::string size_text(std::uint64_t bytes);
std::string duration_text(std::chrono::nanoseconds span);

template <class Value>
std::string to_text(const Value& value, flag_kind kind) {
  if constexpr (std::is_same_v<Value, bool>)
    return value ? "true" : "false";
  else if constexpr (std::is_integral_v<Value>)
    return kind == flag_kind::bytes ? size_text(value) : std::to_string(value);
  else if constexpr (std::is_convertible_v<Value, std::chrono::nanoseconds>)
    return kind == flag_kind::duration ? duration_text(value) : std::to_string(value.count());
  else if constexpr (std::is_same_v<Value, std::vector<std::string>>)
    return boost::algorithm::join(value, ",");
  else
    return value;
}

template <class Value>
Value from_text(const settings& given, const server_flag& which) {
  const auto name = which.name;
  if constexpr (std::is_same_v<Value, bool>)
    return given.boolean(name);
  else if constexpr (std::is_integral_v<Value>)
    return is_unsigned(which.kind) ? static_cast<Value>(given.bytes(name))
                                   : static_cast<Value>(given.signed_bytes(name));
  else if constexpr (std::is_convertible_v<Value, std::chrono::nanoseconds>)
    return which.kind == flag_kind::duration ? std::chrono::ceil<Value>(given.duration(name))
                                             : Value{given.integer(name)};
  else if constexpr (std::is_same_v<Value, std::vector<std::string>>)
    return which.kind == flag_kind::urls ? url_texts(given.urls(name)) : given.list(name);
  else
    return given.text(name);
}

template <class Config>
const Config& defaults() {
  static const Config config;
  return config;
}

/// Follows a path of member pointers.
template <auto... Path, class Config>
auto& member_at(Config& config) {
  return (config.*....*Path);
}

template <class Config, class Member, class... Nested>
Config config_of(Member Config::*, Nested...);

template <auto... Path>
constexpr flag_field bind_field() {
  using config = decltype(config_of(Path...));
  using value = std::remove_cvref_t<decltype(member_at<Path...>(defaults<config>()))>;
  const auto store = +[](const settings& given, const server_flag& which, config& to) {
    member_at<Path...>(to) = from_text<value>(given, which);
  };
  // Under clang, libstdc++ 12 cannot assign to a variant at compile time.
  flag_field result{.store = store};
  result.preset = [](flag_kind kind) -> std::string_view {
    static const auto written = to_text(member_at<Path...>(defaults<config>()), kind);
    return written;
  };
  if constexpr (std::is_integral_v<value>)
    result.most = std::numeric_limits<value>::max();
  else if constexpr (std::is_convertible_v<value, std::chrono::nanoseconds>)
    result.most = value::max().count();
  return result;
}

} // namespace field_detail

/// The field at a path of member pointers, such as `field<&node_config::max_txn_ops>` or
/// `field<&node_config::keepalive, &keepalive_config::timeout>`. It is a bool, an integer, a
/// duration, a string, a path or a vector of strings. A number for a duration counts its units.
template <auto... Path>
constexpr flag_field field = field_detail::bind_field<Path...>();

/// Sets the fields of `config` that are bound to flags. @pre `check_ranges` has passed.
template <class Config>
void store_fields(const settings& given, Config& config) {
  for (const auto* which : given.known().all)
    if (const auto* store = std::get_if<flag_field::setter<Config>>(&which->field.store))
      (*store)(given, *which, config);
}

} // namespace troupe::options
