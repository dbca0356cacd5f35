#pragma once

#include "actors/api/v2/routes.hpp"
#include "messages/v2.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::v2_http {

/// Finds the waits that a change wakes, by etcd's rules.
class wait_table {
public:
  void add(std::uint64_t number, const wait_options& wait);
  void remove(std::uint64_t number, const wait_options& wait);

  /// Returns each of these once: the waits on the changed node and on the nodes removed with it,
  /// and the recursive waits above it, unless a hidden node lies between. A refresh wakes none.
  std::vector<std::uint64_t> woken_by(const v2::change& change) const;

private:
  void collect(std::string_view path, bool only_recursive, std::vector<std::uint64_t>& to) const;

  /// Whether each wait is recursive, by path and number. No inner map is empty.
  std::map<std::string, std::map<std::uint64_t, bool>, std::less<>> waits_;
};

} // namespace troupe::v2_http
