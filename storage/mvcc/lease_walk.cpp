#include "storage/mvcc/lease_walk.hpp"

#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/open_batch.hpp"

namespace troupe::mvcc {

bool lease_walk::record_of(lease_id lease, std::string& record) {
  bool found = false;
  const auto key = lease_key(lease);
  begun(records_).visit(key, key + '\0', [&](std::string_view, std::string_view bytes) {
    record = bytes;
    found = true;
    return false;
  });
  return found;
}

std::vector<std::string> lease_walk::keys_of(lease_id lease, std::size_t most) {
  std::vector<std::string> keys;
  const auto range = attachments_of(lease);
  begun(attachments_).visit(range.begin, *range.end, [&](std::string_view attachment, auto) {
    keys.emplace_back(attached_key(attachment));
    return keys.size() <= most;
  });
  return keys;
}

lease_walk::walker& lease_walk::begun(std::unique_ptr<walker>& which) const {
  if (!which)
    which = batch_.walk(storage::family::lease);
  return *which;
}

} // namespace troupe::mvcc
