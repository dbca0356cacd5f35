#include "storage/backup/backup_writer.hpp"

#include "messages/ensure.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <algorithm>
#include <utility>

namespace troupe::backup {

namespace {

using storage::family;
using found = storage::read_view::found;

description describe(const mvcc::pinned& pinned, const taker& by) {
  const auto& state = pinned.state();
  const auto level = storage::read_feature_level(pinned.view());
  return {.cluster = by.cluster,
          .member = by.member,
          .revision = state.revision,
          .compacted = state.compacted,
          .applied = state.applied,
          .taken_at = by.now,
          .feature_level = level,
          .keys_hash = level > 0 ? state.digest.value().keys : 0};
}

[[noreturn]] void fail_corrupt(const std::string& what) {
  throw storage::storage_error{errc::data_damaged, "the database is corrupt: " + what};
}

std::string version_of(const storage::read_view& view, std::string_view key, std::int64_t at) {
  std::string version;
  if (view.get_version(key, at, version) != found::yes)
    fail_corrupt("a key that existed at revision " + std::to_string(at) + " is missing");
  return version;
}

section after(section one) {
  return static_cast<section>(static_cast<std::uint32_t>(one) + 1);
}

/// What every store has of its own.
bool is_stores_own(family where, std::string_view key) {
  return where == family::meta
         && (key == mvcc::state_key || key == storage::format_key
             || mvcc::is_member_local(where, key));
}

} // namespace

backup_writer::backup_writer(std::unique_ptr<const mvcc::pinned> state, const taker& by,
                             std::size_t chunk_bytes)
    : state_(std::move(state)), about_(describe(*state_, by)), chunk_bytes_(chunk_bytes),
      counter_(about_),
      events_(about_.compacted, about_.compacted, mvcc::skipped_revisions::read(state_->view())) {}

void backup_writer::next(std::string& out) {
  ensure(!done(), "a finished backup is not read again");
  const auto start = out.size();
  if (written_bytes_ == 0) {
    out += encode_header(about_);
  } else {
    fill();
    if (records_ > 0) {
      counter_.add(at_, records_, body_);
      append_chunk(at_, ++number_, records_, body_, out);
    } else {
      finish(out);
    }
  }
  hash_.add(std::string_view{out}.substr(start));
  written_bytes_ += out.size() - start;
}

std::string backup_writer::digest() const {
  ensure(done(), "the backup is complete before its checksum is read");
  return hash_.digest();
}

/// Makes the next chunk, which is empty if there is nothing left.
void backup_writer::fill() {
  body_.clear();
  records_ = 0;
  for (;; at_ = after(at_), from_.clear()) {
    switch (at_) {
    case section::lease:
      fill_plain(family::lease);
      break;
    case section::auth:
      fill_plain(family::auth);
      break;
    case section::member:
      fill_plain(family::member);
      break;
    case section::meta:
      fill_plain(family::meta);
      break;
    case section::v2:
      fill_plain(family::v2);
      break;
    case section::data:
      fill_data();
      break;
    case section::events:
      fill_events();
      break;
    case section::end:
      return;
    }
    if (records_ > 0)
      return;
  }
}

void backup_writer::fill_plain(family from) {
  state_->view().visit(from, from_, std::nullopt,
                       [&](std::string_view key, std::string_view value) {
                         return is_stores_own(from, key) || add({at_, key, value, {}});
                       });
}

void backup_writer::fill_data() {
  if (about_.compacted <= 0)
    return;
  const auto result = state_->view().visit_uncached(
    from_, std::nullopt, about_.compacted, [&](std::string_view key, std::string_view value) {
      keys_hash_ += mvcc::hash_of_version(key, value);
      return add({at_, key, value, {}});
    });
  ensure(result == found::yes, "the backup's revision is readable");
}

void backup_writer::fill_events() {
  if (from_.empty())
    from_ = mvcc::event_key{{std::max<std::int64_t>(about_.compacted, 0), 0}}.view();
  // A copy: `add` changes `from_`.
  state_->view().visit(family::events, std::string{from_}, std::nullopt,
                       [&](std::string_view key, std::string_view value) {
                         const auto at = mvcc::decode_event_key(key);
                         check_history(events_.accept(at));
                         return add({at_, key, value, replay(at.main, mvcc::decode_event(value))});
                       });
}

bool backup_writer::add(const record& what) {
  append_record(what, body_);
  ++records_;
  from_.assign(what.key).push_back('\0');
  return body_.size() < chunk_bytes_;
}

/// Applies the event to `keys_hash_`. @returns the version to store beside the event; empty if the
/// event or the section `data` already contains it.
std::string backup_writer::replay(std::int64_t at, const mvcc::event_record& event) {
  using enum mvcc::event_record::type;
  if (at <= about_.compacted)
    return {};
  if (const auto earlier = intermediate_.find(event.key); earlier != intermediate_.end()) {
    keys_hash_ -= earlier->second;
    intermediate_.erase(earlier);
  } else if (event.kind != create) {
    keys_hash_ -=
      mvcc::hash_of_version(event.key, version_of(state_->view().heads(), event.key, at - 1));
  }
  if (event.kind == deletion)
    return {};
  if (!event.replaced.empty()) {
    const auto hash = mvcc::hash_of_version(event.key, event.replaced);
    keys_hash_ += hash;
    intermediate_.emplace(event.key, hash);
    return {};
  }
  auto version = version_of(state_->view(), event.key, at);
  keys_hash_ += mvcc::hash_of_version(event.key, version);
  return version;
}

void backup_writer::check_history(bool complete) const {
  if (!complete)
    fail_corrupt("the event history has a gap at or just before revision "
                 + std::to_string(events_.expected()));
}

void backup_writer::finish(std::string& out) {
  check_history(events_.complete_through(about_.revision));
  if (keys_hash_ != state_->state().digest.value().keys)
    fail_corrupt("the keys read for a backup do not match the state hash at revision "
                 + std::to_string(about_.revision));
  const auto start = out.size();
  append_chunk(section::end, ++number_, 0, encode_contents(counter_.so_far()), out);
  const auto unaligned = (written_bytes_ + out.size() - start) % file_alignment;
  if (unaligned != 0)
    out.append(file_alignment - unaligned, '\0');
  state_.reset();
}

} // namespace troupe::backup
