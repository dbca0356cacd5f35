#include "storage/mvcc/lease_cache.hpp"

namespace troupe::mvcc {

const lease_cache::lease* lease_cache::find(lease_id id) const {
  const auto kept = leases_.find(id);
  return kept == leases_.end() ? nullptr : &kept->second;
}

void lease_cache::add(lease_id id, std::string_view record) {
  const auto [kept, is_new] = leases_.try_emplace(id);
  if (is_new)
    bytes_ += cost(kept->second);
  assign(kept, &lease::record, record);
}

void lease_cache::replace_record(lease_id id, std::string_view record) {
  if (const auto kept = leases_.find(id); kept != leases_.end())
    assign(kept, &lease::record, record);
}

void lease_cache::attach(lease_id id, std::string_view key) {
  const auto kept = leases_.find(id);
  if (kept == leases_.end())
    return;
  if (kept->second.key.empty())
    assign(kept, &lease::key, key);
  else
    forget(kept);
}

void lease_cache::detach(lease_id id) {
  if (const auto kept = leases_.find(id); kept != leases_.end())
    kept->second.key.clear();
}

void lease_cache::forget(lease_id id) {
  if (const auto kept = leases_.find(id); kept != leases_.end())
    forget(kept);
}

/// With the links of its node.
std::size_t lease_cache::cost(const lease& of) {
  return sizeof(table::value_type) + 4 * sizeof(void*) + of.record.capacity() + of.key.capacity();
}

void lease_cache::assign(table::iterator kept, std::string lease::*part, std::string_view bytes) {
  bytes_ -= cost(kept->second);
  kept->second.*part = bytes;
  bytes_ += cost(kept->second);
  if (bytes_ > budget_)
    forget(kept);
}

void lease_cache::forget(table::iterator kept) {
  bytes_ -= cost(kept->second);
  leases_.erase(kept);
}

} // namespace troupe::mvcc
