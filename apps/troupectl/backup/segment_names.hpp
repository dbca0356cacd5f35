#pragma once

#include "actors/cli/value_text.hpp"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <string>

/// The names of segments in a backup location. A folder is identified by any number in it.
namespace troupe::ctl {

/// One page of an S3 listing.
inline constexpr std::uint64_t segments_per_folder = 1000;

inline std::uint64_t folder_of(std::uint64_t number) {
  return number - number % segments_per_folder;
}

/// Segments count from 1.
inline std::uint64_t first_in_folder(std::uint64_t number) {
  return std::max<std::uint64_t>(folder_of(number), 1);
}

inline std::uint64_t last_in_folder(std::uint64_t number) {
  return folder_of(number) + segments_per_folder - 1;
}

inline std::string segment_folder(std::uint64_t number) {
  return fmt::format("changes/{:012}/", folder_of(number));
}

inline std::string segment_name(std::uint64_t number) {
  return fmt::format("{}{:012}", segment_folder(number), number);
}

inline std::string merged_name(std::uint64_t number) {
  return fmt::format("merged/{:012}", folder_of(number));
}

/// Returns the number of a name that consists of one and `suffix_bytes` more, or else UINT64_MAX.
inline std::uint64_t number_in_name(std::string_view name, std::size_t suffix_bytes = 0) {
  constexpr std::size_t digits = 12;
  if (name.size() != digits + suffix_bytes)
    return UINT64_MAX;
  return cli::parse_number<std::uint64_t>(name.substr(0, digits)).value_or(UINT64_MAX);
}

} // namespace troupe::ctl
