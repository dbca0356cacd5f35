#pragma once

#include "apps/troupectl/transfer/range_pages.hpp"
#include "messages/proto/keys.pb.h"

#include <cstdint>
#include <optional>

namespace troupe::ctl {

/// Reads all pages of a listing at one revision. If the server does not have Keys.List, it reads
/// the prefix with Range and returns an entry for every key, with only `key`, `count` and `size`.
class list_pages {
public:
  list_pages(client& from, troupepb::ListRequest request);

  /// Returns false after the last page.
  /// @throws call_failed, also if the revision is compacted before the last page.
  bool next(troupepb::ListResponse& page);

  /// The revision of all pages. Valid after the first call of `next`.
  std::int64_t revision() const {
    return ranges_ ? ranges_->revision() : request_.revision();
  }

  /// The number of keys under the prefix. Valid after the first call of `next`.
  std::int64_t count() const {
    return ranges_ ? ranges_->count() : count_;
  }

private:
  /// Returns false if the server does not have the method.
  bool try_list(troupepb::ListResponse& page);
  bool next_from_range(troupepb::ListResponse& page);

  client& from_;
  troupepb::ListRequest request_;
  std::optional<range_pages> ranges_;
  std::int64_t count_ = 0;
  bool done_ = false;
};

} // namespace troupe::ctl
