#pragma once

#include "storage/mvcc/event.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::mvcc {

/// Estimates which key ranges hold the obsolete versions, from a random sample of their bytes. One
/// thread calls `add`, and one at a time the other functions.
class garbage_map {
public:
  /// A range is dense if a rewrite reads at most this many bytes for each one that it frees.
  static constexpr std::uint64_t max_rewrite_ratio = 4;

  struct range {
    std::string begin;
    std::string end;
    std::uint64_t garbage_bytes = 0;
  };

  /// Returns the size of all stored versions in [begin, end).
  using size_estimator = std::function<std::uint64_t(std::string_view begin, std::string_view end)>;

  /// Takes the events of a batch.
  void add(std::span<const event> events);

  /// Returns the dense ranges, ascending, and forgets their garbage. Counts only what was obsolete
  /// at revision `floor`.
  std::vector<range> take_dense(std::int64_t floor, const size_estimator& stored_bytes);

  /// Forgets what was obsolete at revision `floor`.
  void clear(std::int64_t floor);

private:
  struct sample {
    std::int64_t obsolete_at = 0;
    std::string key;
  };

  void release(std::int64_t floor);

  /// A fixed distance between samples could miss one of two keys that alternate.
  std::minstd_rand random_{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): simulations must repeat
  std::int64_t bytes_to_next_sample_ = 0;
  std::mutex mutex_;
  std::deque<sample> above_floor_;
  std::vector<std::string> below_floor_;
};

} // namespace troupe::mvcc
