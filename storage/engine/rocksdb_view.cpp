#include "storage/engine/rocksdb_view.hpp"

#include "messages/ensure.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_options.hpp"
#include "storage/engine/rocksdb_value_reader.hpp"

#include <algorithm>

namespace troupe::storage {

namespace {

/// Builds the error text only on failure: reads are a hot path.
void check(const rocksdb::Status& status, const rocksdb_database& db, const char* action,
           family where) {
  if (status.ok())
    return;
  const auto failure =
    to_error(status, std::string{action} + " column family " + std::string{name(where)} + " in "
                       + db.directory.string());
  db.failures->add(failure);
  throw read_error{failure};
}

} // namespace

rocksdb_view::rocksdb_view(const rocksdb_database& db, const rocksdb::Snapshot* fixed,
                           bool loads_values)
    : db_(db), fixed_(fixed),
      heads_(loads_values ? std::make_unique<rocksdb_view>(db, fixed, false) : nullptr) {}

rocksdb_view::~rocksdb_view() {
  if (fixed_ && heads_)
    db_.db->ReleaseSnapshot(fixed_);
}

const read_view& rocksdb_view::heads() const {
  return heads_ ? *heads_ : *this;
}

/// Returns the reference that this view must follow to show a record of `data`, if any.
std::optional<value_reference> rocksdb_view::reference_in(std::string_view record) const {
  return heads_ ? value_reference::decode(record) : std::nullopt;
}

/// Replaces such a reference by its version. Returns false if that is gone, because the floor has
/// passed `at`.
bool rocksdb_view::resolve(rocksdb_value_reader& values, std::string_view key, std::int64_t at,
                           std::string_view& record) const {
  const auto reference = reference_in(record);
  if (!reference)
    return true;
  auto status = values.read(key, *reference, record);
  if (status.IsNotFound() && at < db_.floor)
    return false;
  if (status.IsNotFound() || (status.ok() && !reference->matches(record)))
    status = rocksdb::Status::Corruption("the value written at revision "
                                         + std::to_string(reference->revision)
                                         + " is missing or differs from its hash");
  check(status, db_, "read", family::data);
  return true;
}

read_view::found rocksdb_view::get_version(std::string_view key, std::int64_t at,
                                           std::string& value) const {
  if (key.empty())
    return at < db_.floor ? found::below_floor : found::no;
  // Both timestamps see the same versions. The first spares `get_blob` for one written at `at`.
  const bool is_above_floor = at > db_.floor;
  const auto stamp = is_above_floor ? db_.written_at(at) : db_.seen_from(at);
  const auto version = stamp.slice();
  auto options = read_options();
  options.timestamp = &version;
  std::string written_at;
  auto status = get(options, family::data, key, value, &written_at);
  if (status.IsCorruption() && status.ToString().ends_with("Key mismatch when reading blob"))
    status = get_blob(options, key, written_at, value);
  if (is_above_floor && at == db_.floor)
    return get_version(key, at, value);
  // After the read: a floor that rose meanwhile may have taken away what was looked for. RocksDB
  // itself refuses reads below the floor as invalid.
  if (at < db_.floor)
    return found::below_floor;
  if (status.IsNotFound())
    return found::no;
  check(status, db_, "read", family::data);
  rocksdb_value_reader values{db_, true};
  std::string_view record = value;
  if (!resolve(values, key, at, record))
    return found::below_floor;
  if (record.data() != value.data())
    value = record;
  return found::yes;
}

/// Before 8.0, Get checks an uncached blob against the timestamp of the read instead of its own
/// (RocksDB pull request 11105). So this reads at the blob's timestamp. Below the floor RocksDB
/// refuses that, which leaves the slower iterator.
rocksdb::Status rocksdb_view::get_blob(const rocksdb::ReadOptions& options, std::string_view key,
                                       const rocksdb::Slice& written_at, std::string& value) const {
  auto exact = options;
  exact.timestamp = &written_at;
  if (get(exact, family::data, key, value).ok())
    return rocksdb::Status::OK();
  const auto entry = make_iterator(options, family::data);
  entry->Seek(slice(key));
  if (!entry->Valid() || text(entry->key()) != key)
    return entry->status().ok() ? rocksdb::Status::NotFound() : entry->status();
  value = text(entry->value());
  return rocksdb::Status::OK();
}

std::optional<read_view::found> rocksdb_view::get_cached_version(std::string_view key,
                                                                 std::int64_t at,
                                                                 std::size_t max_bytes,
                                                                 std::string& value) const {
  if (key.empty())
    return get_version(key, at, value);
  const auto stamp = db_.seen_from(at);
  const auto version = stamp.slice();
  auto options = read_options();
  options.timestamp = &version;
  options.read_tier = rocksdb::kBlockCacheTier;
  // RocksDB 7.8 ignores the tier for index partitions, but reads no file after a deadline.
  options.deadline = std::chrono::microseconds{1};
  count_nothing();
  value.clear();
  rocksdb::PinnableSlice pinned{&value};
  auto status = db_.db->Get(options, db_.handle(family::data), slice(key), &pinned);
  if (at < db_.floor)
    return found::below_floor;
  if (status.IsNotFound())
    return found::no;
  if (const auto reference = reference_in(status.ok() ? text(pinned) : "")) {
    if (reference->value_bytes > max_bytes)
      return std::nullopt;
    options.timestamp = nullptr;
    options.snapshot = nullptr;
    pinned.Reset();
    value.clear();
    status = db_.get_value(options, reference->place, key, reference->revision, pinned);
    if (!reference->matches(text(pinned)))
      return std::nullopt;
  }
  // If the key's file is not open, RocksDB 7.8 reports OK and an empty value instead of Incomplete
  // (RocksDB pull request 12443). Errors are left to `get_version`.
  if (!status.ok() || pinned.empty() || pinned.size() > max_bytes)
    return std::nullopt;
  if (pinned.IsPinned())
    value.assign(pinned.data(), pinned.size());
  return found::yes;
}

read_view::found rocksdb_view::visit_versions(std::string_view begin,
                                              std::optional<std::string_view> end, std::int64_t at,
                                              const shower& show) const {
  return visit_at(begin, end, at, true, show);
}

read_view::found rocksdb_view::visit_uncached(std::string_view begin,
                                              std::optional<std::string_view> end, std::int64_t at,
                                              const shower& show) const {
  return visit_at(begin, end, at, false, show);
}

read_view::found rocksdb_view::visit_at(std::string_view begin, std::optional<std::string_view> end,
                                        std::int64_t at, bool fill_cache,
                                        const shower& show) const {
  if (at < db_.floor)
    return found::below_floor;
  const auto stamp = db_.seen_from(at);
  const auto version = stamp.slice();
  auto options = read_options();
  options.timestamp = &version;
  options.fill_cache = fill_cache;
  rocksdb_value_reader values{db_, fill_cache};
  bool is_removed = false;
  const auto result =
    scan(options, family::data, begin, end, at, [&](std::string_view key, std::string_view record) {
      is_removed = !resolve(values, key, at, record);
      return !is_removed && show(key, record);
    });
  return is_removed ? found::below_floor : result;
}

/// `Next` costs a fraction of `Seek`, but only if little lies between two keys. So it may skip a
/// few entries, and each time that it misses the key, it is tried half as often.
read_view::found rocksdb_view::visit_known(std::span<const std::string_view> keys, std::int64_t at,
                                           bool fill_cache, const shower& show) const {
  count_nothing();
  const auto stamp = db_.seen_from(at);
  const auto version = stamp.slice();
  auto options = read_options();
  options.timestamp = &version;
  options.fill_cache = fill_cache;
  options.max_skippable_internal_keys = 4;
  const auto entry = make_iterator(options, family::data);
  if (at < db_.floor)
    return found::below_floor;
  const auto is_at = [&](std::string_view key) {
    if (!entry->Valid() && !entry->status().IsIncomplete())
      check(entry->status(), db_, "scan", family::data);
    return entry->Valid() && text(entry->key()) == key;
  };
  rocksdb_value_reader values{db_, fill_cache, keys.size()};
  std::size_t seeks_left = 1;
  std::size_t backoff = 0;
  for (const auto key : keys) {
    if (seeks_left == 0) {
      entry->Next();
      seeks_left = backoff = is_at(key) ? 0 : (2 * backoff) + 1;
    }
    if (seeks_left > 0) {
      --seeks_left;
      entry->Seek(slice(key));
      if (!is_at(key))
        return found::no;
    }
    auto record = text(entry->value());
    if (!resolve(values, key, at, record))
      return found::below_floor;
    if (!show(key, record))
      break;
  }
  return found::yes;
}

void rocksdb_view::visit_all_versions(std::string_view begin, std::optional<std::string_view> end,
                                      bool fill_cache, const version_visitor& visitor) const {
  const timestamp first{0};
  const timestamp last{UINT64_MAX};
  const auto from = first.slice();
  const auto to = last.slice();
  auto options = read_options();
  options.iter_start_ts = &from;
  options.timestamp = &to;
  options.fill_cache = fill_cache;
  std::string previous;
  rocksdb_value_reader values{db_, fill_cache};
  scan(options, family::data, begin, end, INT64_MAX,
       [&](std::string_view internal, std::string_view value) {
         // With a range of timestamps RocksDB returns internal keys: the user key, the timestamp,
         // the entry type (1: a value, 17: a blob), and 7 bytes of the sequence number.
         constexpr std::size_t suffix_bytes = 16;
         ensure(internal.size() >= suffix_bytes, "an internal key has a timestamp and a type");
         const auto key = internal.substr(0, internal.size() - suffix_bytes);
         std::uint64_t stamp = 0;
         std::memcpy(&stamp, internal.data() + key.size(), sizeof stamp);
         const auto stamped = internal.substr(0, key.size() + sizeof stamp);
         const auto type = internal[stamped.size()];
         // Of two writes at one revision the later comes first.
         if (key.empty() || stamped == previous)
           return true;
         previous = stamped;
         const auto at = static_cast<std::int64_t>(stamp / db_.per_revision);
         if (type != 1 && type != 17)
           return visitor(key, at, std::nullopt);
         // A value that the floor hides may be removed before its reference.
         return !resolve(values, key, at - 1, value) || visitor(key, at, value);
       });
}

bool rocksdb_view::get(family where, std::string_view key, std::string& value) const {
  ensure(where != family::data, "the column family is unversioned");
  if (where == family::meta
      && db_.db->GetLatestSequenceNumber() == rocksdb_database::rebuilt_sequence) {
    bool is_found = false;
    visit(where, key, std::string{key} + '\0', [&](std::string_view, std::string_view stored) {
      value = stored;
      is_found = true;
      return false;
    });
    return is_found;
  }
  const auto status = get(read_options(), where, key, value);
  if (status.IsNotFound())
    return false;
  check(status, db_, "read", where);
  return true;
}

void rocksdb_view::visit(family where, std::string_view begin, std::optional<std::string_view> end,
                         const shower& show) const {
  ensure(where != family::data, "the column family is unversioned");
  if (where != family::events) {
    scan(read_options(), where, begin, end, INT64_MAX, show);
    return;
  }
  // The iterator also yields events under a range tombstone. Those all come before the first live
  // event, which point lookups find: they honour range tombstones and report read errors.
  bool live = false;
  std::string unused;
  scan(read_options(), where, begin, end, INT64_MAX,
       [&](std::string_view key, std::string_view value) {
         live = live || get(where, key, unused);
         return !live || show(key, value);
       });
}

std::optional<std::string> rocksdb_view::seek(family where, std::string_view begin,
                                              std::string_view end) const {
  ensure(where != family::data, "the column family is unversioned");
  if (end <= begin)
    return std::nullopt;
  count_nothing();
  const auto bound = slice(end);
  auto options = read_options();
  options.iterate_upper_bound = &bound;
  options.max_skippable_internal_keys = 4;
  const auto entry = make_iterator(options, where);
  entry->Seek(slice(begin));
  if (entry->Valid())
    return entry->key().ToString();
  if (!entry->status().IsIncomplete()) {
    check(entry->status(), db_, "scan", where);
    return std::nullopt;
  }
  std::string reached;
  check(entry->GetProperty("rocksdb.iterator.internal-key", &reached), db_, "scan", where);
  return std::max(reached, std::string{begin});
}

rocksdb::ReadOptions rocksdb_view::read_options() const {
  rocksdb::ReadOptions options;
  options.snapshot = fixed_;
  return options;
}

/// Every iterator is created here. In RocksDB 7.8 the code that applies range tombstones drops a
/// read error when the iterator enters the next file of a level: it skips the rest of that level
/// and reports OK (RocksDB pull request 11782). With range tombstones ignored the error is
/// reported. Only `events` has any.
std::unique_ptr<rocksdb::Iterator> rocksdb_view::make_iterator(rocksdb::ReadOptions options,
                                                               family where) const {
  options.ignore_range_deletions = true;
  return std::unique_ptr<rocksdb::Iterator>{db_.db->NewIterator(options, db_.handle(where))};
}

rocksdb::Status rocksdb_view::get(const rocksdb::ReadOptions& options, family where,
                                  std::string_view key, std::string& value,
                                  std::string* written_at) const {
  count_nothing();
  rocksdb::PinnableSlice pinned{&value};
  auto status = db_.db->Get(options, db_.handle(where), slice(key), &pinned, written_at);
  if (status.ok() && pinned.IsPinned())
    value.assign(pinned.data(), pinned.size());
  return status;
}

read_view::found rocksdb_view::scan(rocksdb::ReadOptions options, family where,
                                    std::string_view begin, std::optional<std::string_view> end,
                                    std::int64_t at, const shower& show) const {
  count_nothing();
  const auto bound = slice(end.value_or(std::string_view{}));
  if (end)
    options.iterate_upper_bound = &bound;
  if (end && *end <= begin)
    return found::yes;
  const auto entry = make_iterator(options, where);
  // The iterator now holds on to all files that it needs: what a later floor removes stays.
  if (at < db_.floor)
    return found::below_floor;
  if (begin.empty())
    entry->SeekToFirst();
  else
    entry->Seek(slice(begin));
  for (; entry->Valid(); entry->Next()) {
    if (where != family::data && text(entry->key()) == marker_key)
      continue;
    if (!show(text(entry->key()), text(entry->value())))
      return found::yes;
  }
  check(entry->status(), db_, "scan", where);
  return found::yes;
}

class rocksdb_view::walker final : public read_view::walker {
public:
  walker(const rocksdb_view& of, family where)
      : of_(of), where_(where), entry_(of.make_iterator(options_for(of), where)) {}

  void visit(std::string_view begin, std::string_view end, const shower& show) override {
    count_nothing();
    move_to(begin);
    from_ = begin;
    while (entry_->Valid() && text(entry_->key()) < end) {
      if (text(entry_->key()) != marker_key && !show(text(entry_->key()), text(entry_->value()))) {
        passed_ = text(entry_->key());
        return;
      }
      from_.assign(text(entry_->key())).push_back('\0');
      entry_->Next();
    }
    passed_ = end;
    // Where much has been erased a step may lead through all of it and far beyond the range.
    if (entry_->status().IsIncomplete())
      of_.visit(where_, from_, end, show);
    else
      check(entry_->status(), of_.db_, "scan", where_);
  }

private:
  static rocksdb::ReadOptions options_for(const rocksdb_view& of) {
    auto options = of.read_options();
    options.max_skippable_internal_keys = 64;
    return options;
  }

  /// A step costs a tenth of a search.
  void move_to(std::string_view key) {
    constexpr int few = 4;
    if (key >= passed_)
      for (int steps = 0; entry_->Valid() && steps < few; ++steps, entry_->Next())
        if (text(entry_->key()) >= key)
          return;
    entry_->Seek(slice(key));
  }

  const rocksdb_view& of_;
  const family where_;
  const std::unique_ptr<rocksdb::Iterator> entry_;
  /// Of the entries before the one that the iterator stands at, none is at or above it.
  std::string passed_;
  /// What is below was shown, or is not wanted.
  std::string from_;
};

std::unique_ptr<read_view::walker> rocksdb_view::walk(family where) const {
  ensure(where != family::data && where != family::events,
         "the column family is unversioned and not events");
  count_nothing();
  return std::make_unique<walker>(*this, where);
}

} // namespace troupe::storage
