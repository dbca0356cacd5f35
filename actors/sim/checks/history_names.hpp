// The names of enumerators in the JSON form of a history.
#pragma once

#include "actors/sim/checks/history.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace troupe::sim {

template <class Enum>
using five_names = std::array<std::pair<std::string_view, Enum>, 5>;

inline constexpr five_names<kv_compare::field> field_names = {{
  {"version", kv_compare::field::version},
  {"create_revision", kv_compare::field::create_revision},
  {"mod_revision", kv_compare::field::mod_revision},
  {"value", kv_compare::field::value},
  {"lease", kv_compare::field::lease},
}};

inline constexpr std::array<std::pair<std::string_view, kv_compare::relation>, 4> relation_names = {
  {
    {"=", kv_compare::relation::equal},
    {"!=", kv_compare::relation::not_equal},
    {">", kv_compare::relation::greater},
    {"<", kv_compare::relation::less},
  }};

inline constexpr std::array<std::pair<std::string_view, kv_request::type>, 3> request_names = {{
  {"range", kv_request::type::range},
  {"put", kv_request::type::put},
  {"delete", kv_request::type::delete_range},
}};

inline constexpr five_names<lease_operation::type> lease_names = {{
  {"grant", lease_operation::type::grant},
  {"keep_alive", lease_operation::type::keep_alive},
  {"time_to_live", lease_operation::type::time_to_live},
  {"revoke", lease_operation::type::revoke},
  {"gone", lease_operation::type::gone},
}};

} // namespace troupe::sim
