#include "storage/changes/replayer.hpp"

#include "messages/proto/record.pb.h"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store_summary.hpp"
#include "storage/storage_error.hpp"

#include <optional>

namespace troupe::changes {

namespace {

using storage::family;

constexpr std::size_t max_batch_bytes = std::size_t{4} << 20;
/// The memory of a write in the open batch, besides its key and value.
constexpr std::size_t write_overhead_bytes = 256;

[[noreturn]] void fail_replay(std::int64_t revision, const std::string& why) {
  throw storage::storage_error{errc::data_damaged,
                               "cannot replay revision " + std::to_string(revision) + ": " + why};
}

family family_of(int number) {
  switch (number) {
  case troupepb::RecordWrite::LEASE:
    return family::lease;
  case troupepb::RecordWrite::AUTH:
    return family::auth;
  case troupepb::RecordWrite::V2:
    return family::v2;
  default:
    throw storage::storage_error{errc::data_newer, "a change writes the unknown column family "
                                                     + std::to_string(number)
                                                     + "; use a newer version"};
  }
}

/// The keys of a family that changes may write.
mvcc::key_range records_of(family where) {
  return where == family::lease ? mvcc::all_lease_keys() : mvcc::key_range{};
}

} // namespace

void replayer::apply(const troupepb::Change& change) {
  if (change.revision() != revision() + (change.events().empty() ? 0 : 1))
    fail_replay(change.revision(), "the store is at revision " + std::to_string(revision()));
  apply_events(change);
  for (const int cleared : change.cleared())
    clear(family_of(cleared));
  for (const auto& write : change.records())
    apply_record(write);
  if (change.compact_revision() > revision())
    fail_replay(revision(), "it compacts a future revision");
  if (change.compact_revision() > 0 && change.compact_revision() > store_.compacted())
    store_.compact(change.compact_revision());
  store_.raise_feature_level(change.feature_level());
  if (change.keys_hash() != 0 && change.keys_hash() != store_.digest().keys)
    fail_replay(revision(), "the keys do not match the hash recorded from the cluster");
  if (batch_bytes_ >= max_batch_bytes)
    commit();
}

void replayer::apply_events(const troupepb::Change& change) {
  store_.set_stamp(change.stamp());
  const auto txn = store_.begin();
  for (const auto& event : change.events()) {
    const auto& kv = event.kv();
    if (kv.key().empty() || kv.mod_revision() != change.revision())
      fail_replay(change.revision(), "an event has no key, or belongs to another revision");
    batch_bytes_ += kv.key().size() + kv.value().size() + write_overhead_bytes;
    if (event.type() == mvccpb::Event::DELETE) {
      if (txn->delete_range(mvcc::key_range::of(kv.key(), {})) == 0)
        fail_replay(change.revision(), "it deletes a key that does not exist");
      continue;
    }
    txn->put(kv.key(), kv.value(), {kv.lease()}, false);
    const auto stored = *txn->summarize(kv.key());
    if (stored.version != kv.version() || stored.create_revision != kv.create_revision())
      fail_replay(change.revision(), "an earlier change of one of its keys is missing");
  }
}

void replayer::apply_record(const troupepb::RecordWrite& write) {
  const auto where = family_of(write.family());
  const auto& key = write.key();
  if (key.empty() || key.front() == '\0' || (where == family::lease && !mvcc::lease_of_key(key)))
    fail_replay(revision(), "a record has an invalid key");
  batch_bytes_ += key.size() + write.value().size() + write_overhead_bytes;
  if (write.deleted())
    return store_.erase(where, key);
  if (where != family::lease)
    return store_.put(where, key, write.value());
  record::LeaseRecord lease;
  if (!lease.ParseFromString(write.value()))
    fail_replay(revision(), "cannot decode a lease");
  lease.set_granted_at(0); // an index of the old Raft log
  store_.put(where, key, lease.SerializeAsString());
}

void replayer::clear(family where) {
  commit();
  const auto range = records_of(where);
  engine_.latest().visit(where, range.begin, range.end, [&](std::string_view key, auto) {
    store_.erase(where, key);
    return true;
  });
}

void replayer::create_unknown_leases() {
  commit();
  const auto end = *mvcc::attachments_of({-1}).end;
  const auto attachments = engine_.latest().walk(family::lease);
  for (auto begin = mvcc::attachments_of({}).begin; begin < end;) {
    std::optional<lease_id> lease;
    attachments->visit(begin, end, [&](std::string_view key, auto) {
      lease = mvcc::attached_lease(key);
      return false;
    });
    if (!lease)
      return;
    if (std::string stored; !store_.get(family::lease, mvcc::lease_key(*lease), stored))
      apply_record(lease_granted(*lease, unknown_lease_ttl_seconds));
    begin = *mvcc::attachments_of(*lease).end;
  }
}

void replayer::commit() {
  store_.commit(store_.applied());
  batch_bytes_ = 0;
}

const mvcc::store& replayer::store() {
  commit();
  return store_;
}

void replayer::flush() {
  commit();
  store_.flush();
}

std::string replayer::state_id() {
  mvcc::state_digest hash;
  hash.compact(store_.compacted());
  hash.put(family::meta, storage::feature_level_key, std::to_string(store_.feature_level()));
  for (const auto where : {family::lease, family::auth, family::v2}) {
    const auto range = records_of(where);
    store_.visit(where, range.begin, range.end, [&](std::string_view key, std::string_view value) {
      hash.put(where, key, value);
      return true;
    });
  }
  return std::to_string(revision()) + "-" + std::to_string(store_.digest().keys + hash.records);
}

backup::restored_state replayer::finish(const backup::restore_rules& rules) {
  auto end = backup::apply_rules({revision(), store_.compacted()}, rules);
  create_unknown_leases();
  commit();
  // The chain over the records depends on the base, and members may restore different ones.
  end.digest = {.keys = store_.digest().keys};
  const auto batch = engine_.make_batch();
  if (rules.mark_compacted)
    batch->erase_range(family::events, mvcc::event_key{{0, 0}}.view(),
                       mvcc::event_key{{end.revision, 0}}.view());
  batch->erase(family::meta, mvcc::summary_key);
  batch->put(family::meta, mvcc::state_key, mvcc::encode_state(end));
  engine_.write(*batch);
  // The engine's floor stays, so the member removes the compacted history after its start.
  engine_.flush();
  return {end.revision, end.compacted};
}

bool is_after(const troupepb::Change& change, const troupepb::Position& base) {
  if (!change.events().empty())
    return change.revision() > base.revision();
  return change.revision() >= base.revision()
         && (change.index() == 0 || change.index() > base.index());
}

troupepb::RecordWrite lease_granted(lease_id lease, std::int64_t ttl_seconds) {
  record::LeaseRecord granted;
  granted.set_id(lease.value);
  granted.set_ttl_seconds(ttl_seconds);
  troupepb::RecordWrite write;
  write.set_family(troupepb::RecordWrite::LEASE);
  write.set_key(mvcc::lease_key(lease));
  write.set_value(granted.SerializeAsString());
  return write;
}

troupepb::RecordWrite lease_ended(lease_id lease) {
  troupepb::RecordWrite write;
  write.set_family(troupepb::RecordWrite::LEASE);
  write.set_key(mvcc::lease_key(lease));
  write.set_deleted(true);
  return write;
}

} // namespace troupe::changes
