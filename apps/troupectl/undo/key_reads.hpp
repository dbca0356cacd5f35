#pragma once

#include "apps/troupectl/connection/client.hpp"

namespace troupe::ctl {

inline pb::RangeResponse read_key(client& cluster, const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key);
  return cluster.call(request);
}

/// Returns the current header. The user must be allowed to read `key`.
/// @param revision fails the call if it is compacted.
inline pb::ResponseHeader header_at(client& cluster, const std::string& key,
                                    std::int64_t revision = 0) {
  pb::RangeRequest request;
  request.set_key(key);
  request.set_revision(revision);
  request.set_count_only(true);
  return cluster.call(request).header();
}

} // namespace troupe::ctl
