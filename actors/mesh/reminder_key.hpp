// The keys of reminders: PREFIX + "reminders/SIZE:SERVICE/DUE/ENTITY/NAME". They sort by their time
// within a service, and do not depend on its number of shards. Pure.

#pragma once

#include <algorithm>
#include <charconv>
#include <fmt/format.h>
#include <optional>
#include <string>
#include <string_view>
#include <troupe/mesh/interface.hpp>
#include <troupe/mesh/reminder.hpp>

namespace troupe::meshes {

using reminded_actor = caf::typed_actor<caf::reacts_to<reminder>>;

inline bool is_reminder(const signature& type) {
  return type.hash == interface_of<reminded_actor>()->signatures.front().hash;
}

/// The digits of DUE, in milliseconds since 1970.
inline constexpr std::size_t due_digits = 15;

/// The size keeps the keys of "a" apart from those of "a/0".
inline std::string reminder_prefix(std::string_view mesh_prefix, std::string_view service) {
  return fmt::format("{}reminders/{}:{}/", mesh_prefix, service.size(), service);
}

/// Returns the start of the keys that are due at this time.
inline std::string reminder_bound(std::string_view prefix, reminder::time due) {
  return fmt::format(
    "{}{:0{}}", prefix,
    std::clamp<std::int64_t>(due.time_since_epoch().count(), 0, 999'999'999'999'999), due_digits);
}

inline std::string reminder_key(std::string_view prefix, reminder::time due,
                                std::string_view entity, std::string_view name) {
  return fmt::format("{}/{}/{}", reminder_bound(prefix, due), entity, name);
}

/// Returns the time of a key or bound, given without its prefix.
inline std::optional<reminder::time> due_of(std::string_view key) {
  std::int64_t count = 0;
  const auto digits = key.substr(0, due_digits);
  if (std::from_chars(digits.data(), digits.data() + digits.size(), count).ptr
      != digits.data() + due_digits)
    return std::nullopt;
  return reminder::time{std::chrono::milliseconds{count}};
}

} // namespace troupe::meshes
