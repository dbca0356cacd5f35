#pragma once

#include <cstddef>

namespace troupe {

/// Counts one holder's bytes in a total until it is destroyed. Not thread-safe.
class byte_share {
public:
  /// `total` outlives the share.
  explicit byte_share(std::size_t& total) : total_(total) {}

  byte_share(const byte_share&) = delete;
  byte_share& operator=(const byte_share&) = delete;

  ~byte_share() {
    total_ -= bytes_;
  }

  void set(std::size_t bytes) {
    total_ += bytes - bytes_;
    bytes_ = bytes;
  }

  void add(std::size_t bytes) {
    set(bytes_ + bytes);
  }

  /// @pre `bytes <= this->bytes()`.
  void remove(std::size_t bytes) {
    set(bytes_ - bytes);
  }

  std::size_t bytes() const {
    return bytes_;
  }

private:
  std::size_t& total_;
  std::size_t bytes_ = 0;
};

} // namespace troupe
