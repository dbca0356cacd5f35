#include "actors/lab/faults/shrink.hpp"

#include "actors/lab/core/definition.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/sim/core/drop_unneeded.hpp"

#include <algorithm>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// Returns 1, 2, 5, 10, 20, 50 and so on, below `limit`.
std::vector<std::chrono::milliseconds> lengths_below(std::chrono::milliseconds limit) {
  std::vector<std::chrono::milliseconds> lengths;
  for (std::int64_t unit = 1; unit < limit.count(); unit *= 10)
    for (const auto factor : {1, 2, 5})
      if (factor * unit < limit.count())
        lengths.emplace_back(factor * unit);
  return lengths;
}

/// Returns the neighbours of `value` that end in more zeros than it does, the roundest first.
std::vector<std::int64_t> rounder_values(std::int64_t value) {
  std::vector<std::int64_t> values;
  if (value <= 0 || value > 1'000'000'000)
    return values;
  for (const std::int64_t unit : {1000, 100, 10}) {
    if (value % unit == 0)
      break;
    values.push_back(value - value % unit);
    if (value > unit)
      values.push_back(value - value % unit + unit);
  }
  return values;
}

std::vector<fault> ordered_by_time(std::vector<fault> faults) {
  std::ranges::stable_sort(faults, {}, &fault::at);
  return faults;
}

class shrinker {
public:
  shrinker(const definition& experiment, std::vector<fault> faults, const script_predicate& fails,
           std::size_t max_attempts)
      : experiment_(experiment), fails_(fails), max_attempts_(max_attempts),
        faults_(std::move(faults)) {}

  std::vector<fault> run() {
    drop_faults();
    // A simpler fault can make another one unnecessary, or let it become simpler.
    for (int pass = 0; pass < 2; ++pass) {
      for (std::size_t index = 0; index < faults_.size(); ++index)
        simplify(index);
      drop_faults();
    }
    return ordered_by_time(faults_);
  }

private:
  bool still_fails(const std::vector<fault>& candidate) {
    auto script = ordered_by_time(candidate);
    if (const auto known = std::ranges::find(attempts_, script, &attempt::script);
        known != attempts_.end())
      return known->fails;
    if (attempts_.size() >= max_attempts_)
      return false;
    const bool fails = fails_(script);
    attempts_.push_back({std::move(script), fails});
    return fails;
  }

  void drop_faults() {
    for (auto before = faults_.size() + 1; faults_.size() < before;) {
      before = faults_.size();
      faults_ =
        sim::drop_unneeded(faults_, [this](const auto& fewer) { return still_fails(fewer); });
    }
  }

  /// Keeps the change to one fault if it is valid and the run still fails.
  template <class Change>
  bool try_change(std::size_t index, Change change) {
    auto candidate = faults_;
    auto& changed = candidate[index];
    change(changed);
    const bool ends_in_time =
      changed.lasts == fault::forever || changed.lasts <= time_left(changed);
    if (!ends_in_time || !fault_error(experiment_, changed).empty() || !still_fails(candidate))
      return false;
    faults_ = std::move(candidate);
    return true;
  }

  std::chrono::milliseconds time_left(const fault& started) const {
    return experiment_.options.fault_period - started.at;
  }

  void simplify(std::size_t index) {
    // Only a kind's `check` can tell which nodes and amounts its `apply` accepts.
    if (require_fault_kind(experiment_, faults_[index].kind).check) {
      for (auto position = std::ssize(faults_[index].nodes) - 1; position >= 0; --position)
        if (faults_[index].nodes.size() > 1)
          try_change(index, [=](fault& x) { x.nodes.erase(x.nodes.begin() + position); });
      round_field(index, faults_[index].amount, [](fault& x, auto value) { x.amount = value; });
    }
    if (faults_[index].lasts == fault::forever)
      try_change(index, [this](fault& x) { x.lasts = time_left(x); });
    if (faults_[index].lasts != fault::forever) {
      shorten(index, [](fault& x, auto length) { x.lasts = length; });
      shorten(index,
              [](fault& x, auto length) { x.at += std::exchange(x.lasts, length) - length; });
      round_field(index, faults_[index].lasts.count(),
                  [](fault& x, auto value) { x.lasts = std::chrono::milliseconds{value}; });
    }
    round_field(index, faults_[index].at.count(),
                [](fault& x, auto value) { x.at = std::chrono::milliseconds{value}; });
  }

  /// Bisects for the shortest round length.
  template <class SetLength>
  void shorten(std::size_t index, SetLength set_length) {
    const auto lengths = lengths_below(faults_[index].lasts);
    for (std::size_t low = 0, high = lengths.size(); low < high;) {
      const auto middle = (low + high) / 2;
      if (try_change(index, [&](fault& x) { set_length(x, lengths[middle]); }))
        high = middle;
      else
        low = middle + 1;
    }
  }

  template <class SetField>
  void round_field(std::size_t index, std::int64_t current, SetField set_field) {
    for (const auto value : rounder_values(current))
      if (try_change(index, [&](fault& x) { set_field(x, value); }))
        return;
  }

  struct attempt {
    std::vector<fault> script;
    bool fails = false;
  };

  const definition& experiment_;
  const script_predicate& fails_;
  const std::size_t max_attempts_;
  /// In their first order, so that an index stays valid when a time changes.
  std::vector<fault> faults_;
  std::vector<attempt> attempts_;
};

} // namespace

std::vector<fault> shrink_faults(const definition& experiment, std::vector<fault> faults,
                                 const script_predicate& fails, std::size_t max_attempts) {
  return shrinker{experiment, std::move(faults), fails, max_attempts}.run();
}

} // namespace troupe::lab::detail
