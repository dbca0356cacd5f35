#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace troupe::sim {

/// Shrinks the fault script of a failed run, for the cluster simulator and the protocol lab. It
/// drops faults until each one left is needed, and makes those shorter and their times rounder.
/// `Fault` has the fields `at` and `lasts`, in milliseconds. Deterministic if `fails` is.
template <class Fault>
class fault_shrinker {
public:
  using script = std::vector<Fault>;

  struct rules {
    /// Runs a script, which is ordered by time, and returns whether it still shows the failure.
    std::function<bool(const script&)> fails;
    /// Returns whether a changed fault may be tried.
    std::function<bool(const Fault&)> is_valid;
    /// Simplifies the other fields of the fault at an index, before its times. Optional.
    std::function<void(fault_shrinker&, std::size_t)> simplify = {};
    /// The limit for calls of `fails`.
    std::size_t max_attempts = SIZE_MAX;
  };

  /// Returns `faults` or a script that `fails` has accepted.
  static script shrink(script faults, rules given) {
    fault_shrinker shrinker{std::move(faults), std::move(given)};
    shrinker.drop_faults();
    // A simpler fault can make another one unnecessary, or let it become simpler.
    for (int pass = 0; pass < 2; ++pass) {
      for (std::size_t index = 0; index < shrinker.faults_.size(); ++index)
        shrinker.simplify(index);
      shrinker.drop_faults();
    }
    return ordered_by_time(shrinker.faults_);
  }

  /// The result is valid until the next change.
  const Fault& at(std::size_t index) const {
    return faults_[index];
  }

  /// Keeps the change to one fault if it is valid and the run still fails.
  template <class Change>
  bool try_change(std::size_t index, Change change) {
    auto candidate = faults_;
    change(candidate[index]);
    if (!rules_.is_valid(candidate[index]) || !still_fails(candidate))
      return false;
    faults_ = std::move(candidate);
    return true;
  }

  /// Tries the neighbours of `current` that end in more zeros than it does, the roundest first.
  template <class SetField>
  void round_field(std::size_t index, std::int64_t current, SetField set_field) {
    if (current <= 0 || current > 1'000'000'000)
      return;
    const auto try_value = [&](std::int64_t value) {
      return try_change(index, [&](Fault& x) { set_field(x, value); });
    };
    for (const std::int64_t unit : {1000, 100, 10}) {
      const auto below = current - current % unit;
      if (below == current || try_value(below) || (current > unit && try_value(below + unit)))
        return;
    }
  }

private:
  using milliseconds = std::chrono::milliseconds;

  struct attempt {
    script faults;
    bool fails = false;
  };

  fault_shrinker(script faults, rules given)
      : rules_(std::move(given)), faults_(std::move(faults)) {}

  static script ordered_by_time(script faults) {
    std::ranges::stable_sort(faults, {}, &Fault::at);
    return faults;
  }

  bool still_fails(const script& candidate) {
    auto ordered = ordered_by_time(candidate);
    if (const auto known = std::ranges::find(attempts_, ordered, &attempt::faults);
        known != attempts_.end())
      return known->fails;
    if (attempts_.size() >= rules_.max_attempts)
      return false;
    const bool fails = rules_.fails(ordered);
    attempts_.push_back({std::move(ordered), fails});
    return fails;
  }

  /// Drops halves, then quarters and at last single faults. It repeats that, because a drop can
  /// make a fault unnecessary that was kept before it.
  void drop_faults() {
    for (auto before = faults_.size() + 1; faults_.size() < before;) {
      before = faults_.size();
      for (auto chunk = std::max<std::ptrdiff_t>(std::ssize(faults_) / 2, 1); chunk > 0; chunk /= 2)
        drop_chunks(chunk);
    }
  }

  void drop_chunks(std::ptrdiff_t chunk) {
    for (std::ptrdiff_t first = 0; first < std::ssize(faults_);) {
      auto fewer = faults_;
      const auto end = std::min(first + chunk, std::ssize(fewer));
      fewer.erase(fewer.begin() + first, fewer.begin() + end);
      if (still_fails(fewer))
        faults_ = std::move(fewer);
      else
        first += chunk;
    }
  }

  void simplify(std::size_t index) {
    if (rules_.simplify)
      rules_.simplify(*this, index);
    if (at(index).lasts != milliseconds::max()) {
      shorten(index, [](Fault& x, auto length) { x.lasts = length; });
      shorten(index,
              [](Fault& x, auto length) { x.at += std::exchange(x.lasts, length) - length; });
      round_field(index, at(index).lasts.count(),
                  [](Fault& x, auto value) { x.lasts = milliseconds{value}; });
    }
    round_field(index, at(index).at.count(),
                [](Fault& x, auto value) { x.at = milliseconds{value}; });
  }

  /// Bisects for the shortest length among 1, 2, 5, 10, 20, 50 and so on.
  template <class SetLength>
  void shorten(std::size_t index, SetLength set_length) {
    const auto limit = std::min<std::int64_t>(at(index).lasts.count(), 1'000'000'000'000);
    std::vector<milliseconds> lengths;
    for (std::int64_t unit = 1; unit < limit; unit *= 10)
      for (const auto factor : {1, 2, 5})
        if (factor * unit < limit)
          lengths.emplace_back(factor * unit);
    for (std::size_t low = 0, high = lengths.size(); low < high;) {
      const auto middle = (low + high) / 2;
      if (try_change(index, [&](Fault& x) { set_length(x, lengths[middle]); }))
        high = middle;
      else
        low = middle + 1;
    }
  }

  rules rules_;
  /// In their first order, so that an index stays valid when a time changes.
  script faults_;
  std::vector<attempt> attempts_;
};

} // namespace troupe::sim
