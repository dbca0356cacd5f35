#pragma once

#include <cstddef>

namespace troupe {

/// A limit on the bytes that several holders keep together. Not thread-safe.
class byte_budget {
public:
  explicit byte_budget(std::size_t limit) : left_(limit) {}

  /// Returns false, and takes nothing, if fewer are left.
  bool take(std::size_t bytes) {
    if (bytes > left_)
      return false;
    left_ -= bytes;
    return true;
  }

  void give_back(std::size_t bytes) {
    left_ += bytes;
  }

private:
  std::size_t left_;
};

} // namespace troupe
