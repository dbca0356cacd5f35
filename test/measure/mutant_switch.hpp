#pragma once

#include <compare>

/// The calls that mutation.py writes into a copy of a source file. One program contains all
/// mutants, and the environment variable TROUPE_MUTANT turns on one of them.
namespace mutant {

/// Returns whether this mutant is on, and records that it would have made a difference.
bool is_on(int number);

/// The result of `<=>` compares only with a literal 0.
inline int comparable(std::strong_ordering order) {
  return static_cast<int>(order > 0) - static_cast<int>(order < 0);
}

const auto& comparable(const auto& value) {
  return value;
}

/// `a < b`, or `a <= b` if the mutant is on.
bool less(int number, const auto& a, const auto& b) {
  return comparable(a) < comparable(b) || (comparable(a) <= comparable(b) && is_on(number));
}

/// `a <= b`, or `a < b` if the mutant is on.
bool less_equal(int number, const auto& a, const auto& b) {
  return comparable(a) < comparable(b) || (comparable(a) <= comparable(b) && !is_on(number));
}

} // namespace mutant
