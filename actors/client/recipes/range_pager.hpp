#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/client/wire/messages.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe::clients {

/// Splits a range read into pages of about 4 MiB, in ascending key order and all at one revision.
/// Pure: the caller sends `request()` and passes the result back, until `done()`.
class range_pager {
public:
  /// The `limit` of `range` caps the pairs of one page; 0 means 10,000.
  /// If its `revision` is 0, the first page sets it.
  explicit range_pager(kv::range range);

  /// Returns the request for the next page.
  const wire::range_request& request() const {
    return request_;
  }

  /// Takes the response to `request()`.
  void advance(const wire::range_response& page);

  /// The same for the generated message.
  void advance(const auto& page) {
    advance_past(
      {.revision = page.header().revision(),
       .count = page.count(),
       .last_key = page.more() && !page.kvs().empty() ? &page.kvs().rbegin()->key() : nullptr,
       .pair_bytes = page.ByteSizeLong() / std::max(page.kvs_size(), 1)});
  }

  /// Takes the failure of `request()`. Returns true if the response was too large and `request()`
  /// now asks for fewer pairs.
  bool shrink_after(grpc_code failure);

  /// Returns whether the last page has been passed to `advance`.
  bool done() const {
    return done_;
  }

  /// Returns the revision of all pages; 0 while it is not known.
  std::int64_t revision() const {
    return request_.range.revision;
  }

  /// Returns the number of keys in the whole range; 0 before the first page.
  std::int64_t count() const {
    return count_;
  }

private:
  struct page_summary {
    std::int64_t revision;
    std::int64_t count;
    /// Null in the last page.
    const std::string* last_key;
    std::size_t pair_bytes;
  };

  void advance_past(const page_summary& page);

  wire::range_request request_;
  std::int64_t max_limit_;
  std::int64_t count_ = 0;
  bool done_ = false;
};

} // namespace troupe::clients
