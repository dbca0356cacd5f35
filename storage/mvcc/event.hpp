#pragma once

#include "messages/ids.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::mvcc {

/// One change of one key, as a watcher will see it. Shared and immutable once published.
struct event {
  enum class type : std::uint8_t { put = 0, deletion = 1 };

  type kind = type::put;
  revision at;
  /// For a deletion only key and mod_revision count.
  key_value kv;
  /// The size of the key and value that it makes obsolete. Set only by `store::commit`.
  std::size_t replaced_bytes = 0;
};

} // namespace troupe::mvcc
