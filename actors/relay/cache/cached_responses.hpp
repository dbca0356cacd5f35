#pragma once

#include "actors/relay/cache/read_checks.hpp"
#include "storage/requests/range_encoder.hpp"

#include <optional>
#include <utility>

namespace troupe::relays {

/// Builds the responses to cached reads with the code that a member uses, and limits the memory of
/// those that still exist. Equal reads in a row share one buffer. Pure.
class cached_responses {
public:
  explicit cached_responses(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// Returns whether every server gives the same response to a request with these options.
  static bool supports(const etcdserverpb::RangeRequest& request);

  bool has_room();

  /// Returns nothing if `source` lacks the revision, or if servers differ in the response.
  std::optional<blob> build(const mvcc::source& source, const cached_read& read);

  /// Drops the response that is kept for equal reads.
  void forget_last() {
    last_.reset();
  }

private:
  std::size_t max_bytes_;
  read::range_encoder encoder_;
  /// The request and the header of the last response, and that response.
  std::optional<std::pair<std::pair<blob, std::string>, blob>> last_;
  /// Large responses with their sizes, and the sum of those.
  std::vector<std::pair<std::weak_ptr<const blob>, std::size_t>> built_;
  std::size_t built_bytes_ = 0;
};

} // namespace troupe::relays
