#pragma once

#include "messages/v2.hpp"
#include "storage/engine/engine.hpp"

#include <cstddef>
#include <optional>

namespace troupe::v2 {

/// The most that the listing of a directory may hold. The default values are the limit of the API.
struct listing_limit {
  std::size_t nodes = 1'000'000;
  /// Of keys and values.
  std::size_t bytes = std::size_t{256} << 20;
};

/// Evaluates a GET or a WAIT, and leaves the Raft fields of the result unset. Returns nothing if a
/// listing exceeds `limit`. @param view must be a snapshot.
std::optional<Result> query(const storage::read_view& view, const Request& request,
                            listing_limit limit = {});

} // namespace troupe::v2
