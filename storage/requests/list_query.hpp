#pragma once

#include "messages/proto/keys.pb.h"
#include "storage/auth/range_set.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::read {

/// Bounds on one page of a listing. A page that reaches one of them ends with a page token.
struct list_limits {
  std::uint32_t default_entries = 1000;
  std::uint32_t max_entries = 10'000;
  /// The total size of the entries' keys.
  std::size_t name_bytes = std::size_t{1} << 20;
  /// The keys that are read, and their size with values.
  std::size_t read_keys = 400'000;
  std::size_t read_bytes = std::size_t{128} << 20;
  /// After this many keys of a folder, the rest is counted by the source and skipped.
  std::int64_t walked_keys = 32;
};

/// Fills `response` with one page of keys and folders, and the revision of `source`. Keys outside
/// `readable` are never read, so they affect no entry, count or page token.
///
/// The limits do not cover deleted keys that the source steps over, nor counts that its index
/// cannot answer. A call can therefore be slow.
/// @returns none, compacted, future_revision or invalid_page_token.
errc list_keys(const mvcc::source& source, const auth::range_set& readable,
               const troupepb::ListRequest& request, troupepb::ListResponse& response,
               const list_limits& limits = {});

} // namespace troupe::read
