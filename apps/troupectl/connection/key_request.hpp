#pragma once

#include "apps/troupectl/connection/client.hpp"

namespace troupe::ctl {

/// Returns the request for one key. Revision 0 is the current one.
inline pb::RangeRequest key_request(const std::string& key, std::int64_t revision = 0) {
  pb::RangeRequest request;
  request.set_key(key);
  request.set_revision(revision);
  return request;
}

/// The same without the key's value: for the header, or to see whether `revision` is compacted.
inline pb::RangeRequest probe_request(const std::string& key, std::int64_t revision = 0) {
  auto request = key_request(key, revision);
  request.set_count_only(true);
  return request;
}

} // namespace troupe::ctl
