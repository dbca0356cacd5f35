#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/call_status.hpp"

#include <cstdint>

namespace troupe::clients {

/// Splits a range read into pages of about 4 MiB, in ascending key order and all at one revision.
/// Pure: the caller sends `request()` and passes the result back, until `done()`.
class range_pager {
public:
  /// `range` must not set a sort order. Its `limit` caps the pairs of one page; 0 means 10,000.
  /// If its `revision` is 0, the first page sets it.
  explicit range_pager(pb::RangeRequest range);

  /// Returns the request for the next page.
  const pb::RangeRequest& request() const {
    return request_;
  }

  /// Takes the response to `request()`.
  void advance(const pb::RangeResponse& page);

  /// Takes the failure of `request()`. Returns true if the response was too large and `request()`
  /// now asks for fewer pairs.
  bool shrink_after(grpc_code failure);

  /// Returns whether the last page has been passed to `advance`.
  bool done() const {
    return done_;
  }

  /// Returns the revision of all pages; 0 while it is not known.
  std::int64_t revision() const {
    return request_.revision();
  }

  /// Returns the number of keys in the whole range; 0 before the first page.
  std::int64_t count() const {
    return count_;
  }

private:
  pb::RangeRequest request_;
  std::int64_t max_limit_;
  std::int64_t count_ = 0;
  bool done_ = false;
};

} // namespace troupe::clients
