#pragma once

#include "apps/troupe-bench/options/key_space.hpp"

#include <cstdint>
#include <string>

namespace troupe::bench {

/// Generates the values of Kubernetes objects of one size.
class object_text {
public:
  /// The first bytes of a value, which depend only on the object and its version.
  static constexpr std::uint64_t id_bytes = 8;

  /// @param compresses values repeat fields and have unique ids, so that LZ4 shrinks one of 10 KB
  /// four times, as it does a real pod. Otherwise they are random, as encrypted objects are.
  object_text(std::uint64_t size, bool compresses);

  std::uint64_t size() const {
    return size_;
  }

  std::string value(std::uint64_t number, std::int64_t version) const;

  /// Returns the first `id_bytes` of `value`, at a fraction of its cost.
  std::string id(std::uint64_t number, std::int64_t version) const;

private:
  std::string random(std::uint64_t number, std::int64_t version, std::uint64_t bytes) const;

  std::uint64_t size_;
  key_space space_{"", 1, 0};
  /// Each value is cut from this text. Empty for random values.
  std::string fields_;
};

} // namespace troupe::bench
