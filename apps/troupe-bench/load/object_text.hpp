#pragma once

#include "apps/troupe-bench/options/key_space.hpp"

#include <cstdint>
#include <string>

namespace troupe::bench {

/// Describes what the values of one Kubernetes resource have in common.
struct object_profile {
  /// `bytes` in every `period` bytes of a value.
  struct stripes {
    std::uint64_t bytes, period;
  };

  std::uint64_t per_workload;   // objects with the same text, on average
  std::uint64_t shared_percent; // of a value, equal in all workloads
  std::uint64_t new_percent;    // of the words in the text; the others repeat earlier text
  stripes of_object, of_version;
};

// Fitted to the real values in docs/reference/benchmarks.md. object_text_test.cpp checks the fit.
inline constexpr object_profile pod_profile{8, 30, 20, {16, 2500}, {42, 1700}};
inline constexpr object_profile node_profile{1, 100, 50, {32, 400}, {14, 550}};
inline constexpr object_profile lease_profile{1, 100, 70, {28, 140}, {12, 500}};
inline constexpr object_profile event_profile{40, 50, 65, {32, 240}, {16, 750}};

/// Generates the values of Kubernetes objects of one size. An object is identified by the
/// `key_space::position` of its key, so that the objects of a workload have neighboring keys.
class object_text {
public:
  /// The first bytes of a value, which depend only on the object and its version.
  static constexpr std::uint64_t id_bytes = 8;

  /// @param objects how many exist at a time, which determines the number of workloads.
  /// @param compresses values follow `profile`. Otherwise they are random, as encrypted ones are.
  object_text(const object_profile& profile, std::uint64_t objects, std::uint64_t size,
              bool compresses);

  std::uint64_t size() const {
    return size_;
  }

  std::string value(std::uint64_t position, std::int64_t version) const;

  /// Returns the first `id_bytes` of `value`, at a fraction of its cost.
  std::string id(std::uint64_t position, std::int64_t version) const;

private:
  /// Fills the stripes of `value`, from offset `first` on, with letters that depend on `seed`.
  void overwrite(std::string& value, object_profile::stripes where, std::uint64_t first,
                 std::uint64_t seed) const;

  object_profile profile_;
  std::uint64_t size_, positions_per_workload_;
  key_space space_{"", 1, 0};
  /// Workloads are cut from `text_`, and stripes from `letters_`. Empty for random values.
  std::string text_, letters_;
};

} // namespace troupe::bench
