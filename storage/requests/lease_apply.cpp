#include "storage/requests/lease_apply.hpp"

#include "messages/ensure.hpp"
#include "storage/mvcc/lease_key.hpp"

#include <optional>
#include <string>

namespace troupe::apply {

namespace {

using storage::family;

/// An entry of the log that has deleted so many leaves the rest of its leases to a later one, for
/// the applier does nothing else during all of an entry.
constexpr std::size_t many_expired_keys = 10'000;

/// The lease that was granted there, if it has not ended since.
std::optional<record::LeaseRecord> find(mvcc::lease_walk& walk, const record::GrantedLease& named) {
  std::string bytes;
  if (!walk.record_of({named.id()}, bytes))
    return std::nullopt;
  record::LeaseRecord found;
  ensure(found.ParseFromString(bytes), "a stored lease record is well formed");
  if (found.granted_at() != named.granted_at())
    return std::nullopt;
  return found;
}

void delete_keys(mvcc::store& store, const std::vector<std::string>& keys) {
  if (keys.empty())
    return;
  auto txn = store.begin();
  for (const auto& key : keys) {
    auto deleted = txn->delete_range(mvcc::key_range::of(key, {}));
    ensure(deleted == 1, "an attached key exists");
  }
}

} // namespace

void end_lease(mvcc::store& store, lease_id lease, const std::vector<std::string>& keys,
               std::vector<lease_change>& changes) {
  delete_keys(store, keys);
  store.erase(family::lease, mvcc::lease_key(lease));
  changes.push_back({lease_change::what::revoked, lease});
}

bool stored_leases::lease_exists(lease_id lease) const {
  std::string bytes;
  return store_.get(family::lease, mvcc::lease_key(lease), bytes);
}

errc grant(mvcc::store& store, const etcdserverpb::LeaseGrantRequest& request, log_index at,
           etcdserverpb::LeaseGrantResponse& response, std::vector<lease_change>& changes) {
  lease_id lease{request.id()};
  ensure(lease != lease_id{} && request.ttl() > 0, "a proposed lease grant has an id and a TTL");
  if (stored_leases{store}.lease_exists(lease))
    return errc::lease_exists;
  record::LeaseRecord granted;
  granted.set_id(lease.value);
  granted.set_ttl_seconds(request.ttl());
  granted.set_granted_at(at.value);
  store.put(family::lease, mvcc::lease_key(lease), granted.SerializeAsString());
  changes.push_back({lease_change::what::granted, lease, request.ttl(), at});
  response.set_id(lease.value);
  response.set_ttl(request.ttl());
  response.mutable_header()->set_revision(store.revision());
  return errc::none;
}

errc revoke(mvcc::store& store, const etcdserverpb::LeaseRevokeRequest& request,
            etcdserverpb::LeaseRevokeResponse& response, std::vector<lease_change>& changes,
            std::size_t most) {
  lease_id lease{request.id()};
  if (!stored_leases{store}.lease_exists(lease))
    return errc::lease_not_found;
  auto keys = store.walk_leases().keys_of(lease, most);
  if (keys.size() > most)
    return errc::request_too_large;
  end_lease(store, lease, keys, changes);
  response.mutable_header()->set_revision(store.revision());
  return errc::none;
}

void expire(mvcc::store& store, const record::LeaseExpiry& expiry, term_t term,
            std::vector<lease_change>& changes, std::size_t most) {
  if (expiry.term() != term.value)
    return;
  auto walk = store.walk_leases();
  std::size_t deleted = 0;
  for (const auto& lease : expiry.leases()) {
    if (deleted >= many_expired_keys)
      return;
    if (!find(walk, lease))
      continue;
    auto keys = walk.keys_of({lease.id()}, most);
    deleted += keys.size();
    if (keys.size() > most) {
      keys.pop_back();
      return delete_keys(store, keys);
    }
    end_lease(store, {lease.id()}, keys, changes);
  }
}

void checkpoint(mvcc::store& store, const record::LeaseCheckpoints& checkpoints, term_t term,
                std::vector<lease_change>& changes) {
  if (checkpoints.term() != term.value)
    return;
  auto walk = store.walk_leases();
  for (const auto& left : checkpoints.leases()) {
    auto lease = find(walk, left.lease());
    if (!lease)
      continue;
    lease->set_remaining_ttl_seconds(left.seconds());
    store.put(family::lease, mvcc::lease_key({lease->id()}), lease->SerializeAsString());
    changes.push_back({lease_change::what::checkpointed, {lease->id()}, left.seconds()});
  }
}

} // namespace troupe::apply
