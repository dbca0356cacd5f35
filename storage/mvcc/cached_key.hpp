#pragma once

#include "storage/mvcc/record.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace troupe::mvcc {

/// One version of a key in the `range_cache`, with or without its value. Copies share the bytes.
class cached_key {
public:
  cached_key(const key_value_view& kv, bool with_value)
      : head{kv.create_revision, kv.mod_revision, kv.version, kv.lease},
        key_bytes_(static_cast<std::uint32_t>(kv.key.size())),
        value_bytes_(static_cast<std::uint32_t>(kv.value_bytes())), has_value_(with_value),
        bytes_(std::make_shared_for_overwrite<buffer>(key_bytes_ + value_bytes())) {
    kv.key.copy(bytes_.get(), key_bytes_);
    kv.value.copy(bytes_.get() + key_bytes_, value_bytes());
  }

  std::string_view key() const {
    return {bytes_.get(), key_bytes_};
  }

  bool has_value() const {
    return has_value_;
  }

  /// 0 unless `has_value()`.
  std::size_t value_bytes() const {
    return has_value() ? value_bytes_ : 0;
  }

  /// The value is empty unless `has_value()`.
  key_value_view view() const {
    const std::string_view value{bytes_.get() + key_bytes_, value_bytes()};
    return {key(),        value,      head.create_revision,       head.mod_revision,
            head.version, head.lease, value_bytes_ - value.size()};
  }

  /// An estimate that includes the reference counts and the allocator's padding.
  std::size_t memory_bytes() const {
    return sizeof(cached_key) + 48 + key_bytes_ + value_bytes();
  }

  bool is_deletion() const {
    return head.version == 0;
  }

  /// A deletion has the create revision of the key that it deleted.
  key_head head;

private:
  // NOLINTNEXTLINE(modernize-avoid-c-arrays): the bytes and their count share one allocation
  using buffer = char[];

  std::uint32_t key_bytes_;
  std::uint32_t value_bytes_ : 31;
  bool has_value_ : 1;
  std::shared_ptr<buffer> bytes_;
};

} // namespace troupe::mvcc
