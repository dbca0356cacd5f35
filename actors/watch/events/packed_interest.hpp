#pragma once

#include "actors/watch/watch_interest.hpp"

#include <atomic>
#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <cstdint>
#include <string_view>

namespace troupe::watch {

/// An immutable `watch_interest` whose copies share their keys: a watcher, its session and the hub
/// each keep one. Thread-safe like `std::shared_ptr`.
class packed_interest {
public:
  /// All keys.
  packed_interest() = default;
  packed_interest(const watch_interest& interest);

  watch_interest unpack() const;

  std::string_view first_key() const {
    return keys_ ? std::string_view{keys_->bytes(), keys_->first_size} : std::string_view{};
  }

  bool is_single_key() const {
    return (flags_ & single_key) != 0;
  }

  bool puts() const {
    return (flags_ & with_puts) != 0;
  }

  bool deletions() const {
    return (flags_ & with_deletions) != 0;
  }

  bool previous() const {
    return (flags_ & with_previous) != 0;
  }

private:
  static constexpr std::uint8_t with_puts = 1;
  static constexpr std::uint8_t with_deletions = 2;
  static constexpr std::uint8_t with_previous = 4;
  static constexpr std::uint8_t single_key = 8;
  static constexpr std::uint8_t with_end = 16;
  static constexpr std::uint8_t no_skips = 32;

  /// Is followed by the first key, and then by the end of the range if `with_end` is set.
  struct key_block {
    std::atomic<std::uint32_t> references = 0;
    std::uint32_t first_size = 0;
    std::uint32_t end_size = 0;

    char* bytes() {
      return reinterpret_cast<char*>(this + 1);
    }

    friend void intrusive_ptr_add_ref(key_block* block) {
      ++block->references;
    }

    friend void intrusive_ptr_release(key_block* block) {
      if (--block->references == 0)
        ::operator delete(block);
    }
  };

  boost::intrusive_ptr<key_block> keys_;
  std::uint8_t flags_ = with_puts | with_deletions;
};

} // namespace troupe::watch
