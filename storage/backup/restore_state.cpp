#include "storage/backup/restore_state.hpp"

#include "messages/proto/record.pb.h"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/storage_error.hpp"

#include <limits>
#include <memory>

namespace troupe::backup {

namespace {

using storage::family;

void put_feature_level(storage::write_batch& batch, std::uint32_t level) {
  if (level == 0)
    return;
  batch.put(family::meta, storage::format_key, storage::format_at(level));
  batch.put(family::meta, storage::feature_level_key, std::to_string(level));
}

class restorer {
public:
  restorer(backup_reader& from, storage::engine& to, const restore_rules& rules)
      : from_(from), about_(from.about()), to_(to), rules_(rules), batch_(to.make_batch()) {}

  restored_state run() {
    auto end = plan_restore(to_, {about_.revision, about_.compacted}, rules_);
    // The level comes first, because it decides where large values go.
    put_feature_level(*batch_, about_.feature_level);
    for (record one; from_.next(one);) {
      take(one);
      if (batch_->bytes() >= rules_.batch_bytes)
        write();
    }
    write();
    if (about_.feature_level > 0)
      end.digest = verified_digest();
    return finish_restore(to_, end, about_.feature_level);
  }

private:
  /// Reads the restored keys back and compares them with the hash in the header.
  mvcc::state_digest verified_digest() const {
    mvcc::digest_walk walk{to_.latest(), about_.revision, mvcc::digest_walk::scope::keys};
    while (!walk.done())
      walk.step(SIZE_MAX);
    if (walk.result() != about_.keys_hash)
      refuse_damaged(from_.file(), "the restored keys do not match the state hash in the header");
    return {.keys = about_.keys_hash};
  }

  void take(const record& one) {
    switch (one.of) {
    case section::lease:
      return take_lease(one);
    case section::auth:
      return batch_->put(family::auth, one.key, one.value);
    case section::v2:
      return batch_->put(family::v2, one.key, one.value);
    case section::data:
      return take_version(one);
    case section::events:
      return take_event(one);
    case section::meta:
      if (one.key == mvcc::skipped_key)
        batch_->put(family::meta, one.key, one.value);
      return;
    case section::member:
    case section::end:
      return;
    }
  }

  void take_lease(const record& one) {
    if (mvcc::is_attachment(one.key))
      return batch_->put(family::lease, one.key, one.value);
    lease_.Clear();
    if (!lease_.ParseFromArray(one.value.data(), static_cast<int>(one.value.size())))
      refuse_damaged(from_.file(), "cannot decode a lease");
    // It names an entry of the log that was; no lease of the new log is granted at 0.
    lease_.set_granted_at(0);
    batch_->put(family::lease, one.key, lease_.SerializeAsString());
  }

  void take_version(const record& one) {
    mvcc::key_head head;
    mvcc::decode_head(one.value, head);
    if (head.mod_revision <= 0 || head.mod_revision > about_.compacted)
      refuse_damaged(from_.file(), "a key in the base state is newer than the compaction revision");
    batch_->put_version(one.key, head.mod_revision, one.value);
  }

  void take_event(const record& one) {
    const auto at = mvcc::decode_event_key(one.key).main;
    const auto event = mvcc::decode_event(one.value);
    if (at <= 0 || at < about_.compacted || at > about_.revision || event.key.empty())
      refuse_damaged(from_.file(), "an event is outside the revision range of the backup");
    if (!rules_.mark_compacted)
      batch_->put(family::events, one.key, one.value);
    // Up to the floor, `data` came by itself; what was replaced is in the event alone.
    if (at <= about_.compacted || !event.replaced.empty())
      return;
    if (event.kind == mvcc::event_record::type::deletion)
      return batch_->erase_version(event.key, at);
    mvcc::key_head head;
    if (one.version.empty())
      refuse_damaged(from_.file(), "a put event has no value");
    mvcc::decode_head(one.version, head);
    if (head.mod_revision != at)
      refuse_damaged(from_.file(), "a put event has the value of another revision");
    batch_->put_version(event.key, at, one.version);
  }

  void write() {
    if (batch_->empty())
      return;
    to_.write(*batch_);
    batch_->clear();
  }

  backup_reader& from_;
  const description about_;
  storage::engine& to_;
  const restore_rules rules_;
  const std::unique_ptr<storage::write_batch> batch_;
  troupe::record::LeaseRecord lease_;
};

} // namespace

restored_state restore_state(backup_reader& from, storage::engine& to, const restore_rules& rules) {
  return restorer{from, to, rules}.run();
}

mvcc::store_state plan_restore(const storage::engine& to, const restored_state& source,
                               const restore_rules& rules) {
  if (std::string state; to.latest().get(family::meta, mvcc::state_key, state))
    throw storage::storage_error{errc::data_foreign,
                                 "the database is not empty; restore into an empty directory"};
  return apply_rules(source, rules);
}

mvcc::store_state apply_rules(const restored_state& source, const restore_rules& rules) {
  const auto room = std::numeric_limits<std::int64_t>::max() - source.revision;
  if (rules.bump_revision < 0 || rules.bump_revision >= room)
    throw storage::storage_error{errc::data_foreign,
                                 "revision " + std::to_string(source.revision)
                                   + " cannot be raised by that much; lower --bump-revision"};
  // The skipped revisions have no events, which is a gap unless they count as compacted.
  if (rules.bump_revision > 0 && !rules.mark_compacted)
    throw storage::storage_error{errc::data_foreign,
                                 "--mark-compacted required if --bump-revision > 0"};
  mvcc::store_state end;
  end.revision = source.revision + rules.bump_revision;
  end.compacted = rules.mark_compacted ? end.revision : source.compacted;
  end.applied = rules.applied;
  return end;
}

restored_state finish_restore(storage::engine& to, const mvcc::store_state& end,
                              std::uint32_t feature_level) {
  const auto batch = to.make_batch();
  put_feature_level(*batch, feature_level);
  batch->put(family::meta, mvcc::state_key, mvcc::encode_state(end));
  to.write(*batch);
  to.flush();
  if (end.compacted > 0)
    to.raise_floor(end.compacted);
  return {end.revision, end.compacted};
}

} // namespace troupe::backup
