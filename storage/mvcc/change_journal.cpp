#include "storage/mvcc/change_journal.hpp"

#include <algorithm>
#include <utility>

// Concatenated protobuf messages parse as their merge, so a change is serialized piece by piece.
namespace troupe::mvcc {

namespace {

std::size_t journal_bytes(const std::string& change) {
  return change.capacity() + sizeof(change_journal::journal_entry);
}

std::optional<troupepb::RecordWrite::Family> journaled_family(storage::family where) {
  switch (where) {
  case storage::family::lease:
    return troupepb::RecordWrite::LEASE;
  case storage::family::auth:
    return troupepb::RecordWrite::AUTH;
  case storage::family::v2:
    return troupepb::RecordWrite::V2;
  default:
    return std::nullopt;
  }
}

} // namespace

void event_serializer::append(const event& added, std::string_view stamp, std::string& change) {
  scratch_.mutable_stamp()->assign(change.empty() ? stamp : "");
  scratch_.set_revision(change.empty() ? added.at.main : 0);
  auto& message = scratch_.events().empty() ? *scratch_.add_events() : *scratch_.mutable_events(0);
  message.set_type(added.kind == event::type::put ? mvccpb::Event::PUT : mvccpb::Event::DELETE);
  auto& kv = *message.mutable_kv();
  kv.set_key(added.kv.key);
  kv.set_value(added.kv.value);
  kv.set_create_revision(added.kv.create_revision);
  kv.set_mod_revision(added.kv.mod_revision);
  kv.set_version(added.kv.version);
  kv.set_lease(added.kv.lease.value);
  scratch_.AppendToString(&change);
}

void change_journal::start(const point& at, journal_limits limits) {
  const std::lock_guard lock{mutex_};
  started_ = true;
  limits_ = limits;
  applied_ = oldest_ = newest_ = at;
}

void change_journal::on_record(storage::family where, std::string_view key,
                               std::optional<std::string_view> value) {
  const auto journaled = journaled_family(where);
  if (!journaled)
    return;
  auto& write = *scratch_.add_records();
  write.set_family(*journaled);
  write.mutable_key()->assign(key);
  write.mutable_value()->assign(value.value_or(""));
  write.set_deleted(!value);
  append_scratch();
}

void change_journal::on_compaction(std::int64_t revision) {
  scratch_.set_compact_revision(revision);
  append_scratch();
}

void change_journal::on_feature_level(std::uint32_t level) {
  scratch_.set_feature_level(level);
  append_scratch();
}

void change_journal::append_scratch() {
  // `trim` drops an entry above the limit before any reader sees it, so it may stay incomplete.
  if (started_ && open_change_.size() <= limits_.active_bytes)
    scratch_.AppendToString(&open_change_);
  scratch_.Clear();
}

void change_journal::end_entry(std::uint64_t index, std::int64_t revision, std::uint64_t keys_hash,
                               std::optional<lineage> members) {
  applied_ = {index, revision, keys_hash, members.value_or(applied_.members)};
  if (!open_change_.empty()) {
    scratch_.set_revision(revision);
    scratch_.set_index(index);
    append_scratch();
  }
  if (!open_change_.empty() || members)
    ended_.push_back({applied_, std::exchange(open_change_, {})});
}

std::vector<std::string> change_journal::serialize(std::span<const event> events,
                                                   std::span<const std::string> stamps) {
  std::vector<std::string> changes;
  for (const auto& each : events) {
    if (each.at.sub == 0)
      changes.emplace_back();
    if (changes.back().size() <= limits_.active_bytes) // see append_scratch
      serializer_.append(each, stamps[changes.size() - 1], changes.back());
  }
  return changes;
}

void change_journal::on_commit(std::span<const event> events, std::span<const std::string> stamps) {
  // Only `trim` deactivates, and it then empties `revisions_`, so skipping events leaves no hole.
  auto changes = active_ ? serialize(events, stamps) : std::vector<std::string>{};
  const std::lock_guard lock{mutex_};
  const auto bytes_before = entry_bytes_ + revision_bytes_;
  for (auto& change : changes)
    revision_bytes_ += journal_bytes(revisions_.emplace_back(std::move(change)));
  for (auto& each : ended_)
    entry_bytes_ += journal_bytes(entries_.emplace_back(std::move(each)).change);
  ended_.clear();
  bytes_since_read_ += entry_bytes_ + revision_bytes_ - bytes_before;
  newest_ = applied_;
  trim();
}

void change_journal::trim() {
  if (active_ && bytes_since_read_ > 2 * limits_.active_bytes)
    active_ = false;
  while (revision_bytes_ > (active_ ? limits_.active_bytes : 0)) {
    revision_bytes_ -= journal_bytes(revisions_.front());
    revisions_.pop_front();
  }
  while (entry_bytes_ > (active_ ? limits_.active_bytes : limits_.idle_bytes)) {
    oldest_ = entries_.front().after;
    entry_bytes_ -= journal_bytes(entries_.front().change);
    entries_.pop_front();
  }
}

change_journal::point change_journal::begin_read() {
  const std::lock_guard lock{mutex_};
  active_ = true;
  bytes_since_read_ = 0;
  return newest_;
}

std::optional<change_journal::lookup> change_journal::find_after(std::uint64_t index) const {
  const std::lock_guard lock{mutex_};
  if (index < oldest_.index)
    return std::nullopt;
  const auto next = std::ranges::upper_bound(
    entries_, index, {}, [](const journal_entry& each) { return each.after.index; });
  return lookup{next == entries_.begin() ? oldest_.members : std::prev(next)->after.members,
                next == entries_.end() ? std::nullopt : std::optional{*next}};
}

bool change_journal::find_events(std::int64_t revision, std::string& change) const {
  const std::lock_guard lock{mutex_};
  const auto age = newest_.revision - revision;
  if (age < 0 || age >= std::ssize(revisions_))
    return false;
  change = revisions_.rbegin()[age];
  return true;
}

} // namespace troupe::mvcc
