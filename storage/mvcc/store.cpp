#include "storage/mvcc/store.hpp"

#include "messages/ensure.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/mvcc/change_journal.hpp"
#include "storage/mvcc/committed.hpp"
#include "storage/mvcc/event_sequence.hpp"
#include "storage/mvcc/garbage_map.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/obsolete_versions.hpp"
#include "storage/mvcc/open_batch.hpp"
#include "storage/mvcc/record.hpp"
#include "storage/mvcc/revision_holds.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <list>
#include <mutex>
#include <ranges>
#include <utility>

namespace troupe::mvcc {

namespace {

using storage::family;

store_state read_state(const storage::read_view& view) {
  std::string record;
  return view.get(family::meta, state_key, record) ? decode_state(record) : store_state{};
}

/// What an engine holds, its digest found out if whoever wrote it kept none.
store_state open_state(const storage::read_view& view) {
  auto state = read_state(view);
  if (!state.digest) {
    digest_walk walk{view, state.revision, digest_walk::scope::keys};
    while (!walk.done())
      walk.step(SIZE_MAX);
    state.digest = {.keys = walk.result()};
  }
  return state;
}

/// Whether it is the applier's, and not what the store writes by itself.
bool is_plain(family where, std::string_view key) {
  switch (where) {
  case family::data:
  case family::events:
    return false;
  case family::lease:
    return !is_attachment(key);
  case family::meta:
    return key != state_key && key != storage::format_key && key != storage::feature_level_key
           && !is_member_local(where, key);
  default:
    return true;
  }
}

bool has_keys(const storage::read_view& view) try {
  bool any = false;
  view.heads().visit_versions({}, std::nullopt, INT64_MAX, [&](std::string_view, std::string_view) {
    any = true;
    return false;
  });
  return any;
} catch (const storage::read_error&) {
  return true; // A damaged first key must not keep a lone member from serving the others.
}

/// About what the versions take in uncompressed files, with RocksDB's overhead per entry.
std::uint64_t size_of(const storage::version_totals& versions) {
  return versions.bytes + 16 * versions.count;
}

[[noreturn]] void fail_corrupt(const std::string& what) {
  throw storage::storage_error{errc::data_damaged, "the database is corrupt: " + what};
}

} // namespace

class store::state {
public:
  state(storage::engine& on, const store_options& options)
      : engine(on), opened(open_state(on.latest())),
        counts(options.count, opened.revision, !has_keys(on.latest())),
        ranges(options.range_cache_bytes, options.range_page_keys, opened.revision),
        below(on, counts, ranges), batch(on, below, opened, options.head_cache_bytes),
        revision(opened.revision), compacted(opened.compacted), events_floor(opened.compacted),
        stored_at_open(on.stored_versions()) {}

  storage::engine& engine;
  const store_state opened; // with a digest
  count_index counts;
  range_cache ranges;
  store_summary summary{engine, counts, opened};
  const committed below;
  change_journal journal;

  // The applier's.
  open_batch batch;
  bool txn_open = false;

  // Published by the applier, `revision` before `compacted`, so that who reads them the other way
  // round never sees a floor above the revision.
  std::atomic<std::int64_t> revision;
  std::atomic<std::int64_t> compacted;
  /// Published before the batch that erases the events below.
  std::atomic<std::int64_t> events_floor;
  /// Every value that `skipped` has had, because readers may still refer to it.
  std::list<skipped_revisions> all_skipped{skipped_revisions::read(engine.latest())};
  /// Published before the revision that ends its last range.
  std::atomic<const skipped_revisions*> skipped = &all_skipped.back();
  /// Versions that became obsolete above the engine's floor.
  obsolete_versions obsolete;
  garbage_map garbage;

  /// Guards the next three.
  std::mutex removing;
  /// Zeroed once the obsolete ones among these versions are recorded in `obsolete`.
  storage::version_totals stored_at_open;
  /// The floor at which this process last rewrote `data`.
  std::int64_t data_removed_to = 0;
  /// Versions below the engine's floor that the next rewrite of `data` drops. An upper estimate:
  /// RocksDB's own compactions drop some of them earlier.
  storage::version_totals reclaimable;

  std::mutex refining;

  revision_holds holds;

  // @pre `removing` is held.
  void measure_obsolete_at_open();
  bool worth_rewriting(std::uint64_t max_rewrite_ratio) const;
  bool rewrite_dense_ranges();
  history_removal remove_history(bool all, std::uint64_t max_rewrite_ratio);
};

class store::txn final : public write_txn {
public:
  explicit txn(state& of) : of_(of) {
    ensure(!of_.txn_open, "one transaction is open at a time");
    of_.txn_open = true;
  }

  txn(const txn&) = delete;
  txn& operator=(const txn&) = delete;

  ~txn() override {
    of_.txn_open = false;
  }

  std::int64_t revision() const override {
    return of_.batch.state().revision;
  }

  std::int64_t compacted() const override {
    return of_.batch.state().compacted;
  }

  const skipped_revisions& skipped() const override {
    return *of_.skipped;
  }

  errc get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const override {
    const auto readable = check(at);
    return readable == errc::none ? of_.batch.get(key, at, found) : readable;
  }

  errc visit(const key_range& range, std::int64_t at, const key_visitor& show) const override {
    const auto readable = check(at);
    return readable == errc::none ? of_.batch.scan(range, at, scan_fields::all, show) : readable;
  }

  errc visit_heads(const key_range& range, std::int64_t at,
                   const key_visitor& show) const override {
    const auto readable = check(at);
    return readable == errc::none ? of_.batch.scan(range, at, scan_fields::key_and_head, show)
                                  : readable;
  }

  errc count(const key_range& range, std::int64_t at, std::int64_t& keys) const override {
    const auto readable = check(at);
    return readable == errc::none ? of_.batch.count(range, at, keys) : readable;
  }

  std::optional<key_value> put_owned(std::string_view key, std::string value, lease_id lease,
                                     bool want_previous) override {
    std::optional<key_value> previous;
    if (want_previous)
      ensure(get(key, revision(), previous) == errc::none, "the newest revision is readable");
    // This read may fail, so it comes before any change.
    if (!changed())
      of_.batch.head(key);
    start();
    of_.batch.put(key, std::move(value), lease, subs_++);
    return previous;
  }

  std::int64_t delete_range(const key_range& range) override {
    if (range.single())
      return erase(range.begin) ? 1 : 0;
    std::vector<std::string> keys;
    const auto note = [&](const key_value_view& kv) {
      keys.emplace_back(kv.key);
      return true;
    };
    ensure(visit_heads(range, revision(), note) == errc::none, "the newest revision is readable");
    std::int64_t deleted = 0;
    constexpr std::size_t keys_per_load = 256;
    for (const auto& some : keys | std::views::chunk(keys_per_load)) {
      of_.batch.load_heads(some);
      for (const auto& key : some)
        deleted += erase(key) ? 1 : 0;
    }
    return deleted;
  }

  bool changed() const override {
    return subs_ > 0;
  }

  std::optional<key_value_view> summarize(std::string_view key) override {
    const auto& slot = of_.batch.head(key);
    if (slot.is != head_cache::known::present)
      return std::nullopt;
    const auto& head = slot.head;
    return key_value_view{{},           {},         head.create_revision, head.mod_revision,
                          head.version, head.lease, slot.value_bytes};
  }

private:
  void start() {
    if (!changed())
      of_.batch.next_revision();
  }

  /// @returns whether it was there.
  bool erase(std::string_view key) {
    if (!of_.batch.exists(key))
      return false;
    start();
    of_.batch.erase(key, subs_++);
    return true;
  }

  state& of_;
  std::int64_t subs_ = 0;
};

class store::reader final : public mvcc::snapshot {
public:
  reader(state& of, scan_meter* meter)
      : of_(of), below_(of.below), compacted_(of.compacted), hold_(of.holds, of.revision) {
    below_.set_meter(meter);
  }

  std::int64_t revision() const override {
    return hold_.revision();
  }

  std::int64_t compacted() const override {
    return compacted_;
  }

  const skipped_revisions& skipped() const override {
    return *of_.skipped;
  }

  errc get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const override {
    const auto readable = check(at);
    return readable == errc::none ? below_.get(key, at, found) : readable;
  }

  errc visit(const key_range& range, std::int64_t at, const key_visitor& show) const override {
    const auto readable = check(at);
    return readable == errc::none ? below_.scan(range, at, scan_fields::all, show) : readable;
  }

  errc visit_heads(const key_range& range, std::int64_t at,
                   const key_visitor& show) const override {
    const auto readable = check(at);
    return readable == errc::none ? below_.scan(range, at, scan_fields::key_and_head, show)
                                  : readable;
  }

  errc count(const key_range& range, std::int64_t at, std::int64_t& keys) const override {
    const auto readable = check(at);
    return readable == errc::none ? below_.count(range, at, keys) : readable;
  }

  std::optional<errc> get_cached(std::string_view key, std::int64_t at, std::size_t max_bytes,
                                 std::optional<key_value>& found) const override {
    const auto readable = check(at);
    return readable == errc::none ? below_.get_cached(key, at, max_bytes, found) : readable;
  }

  std::int64_t events_floor() const override {
    return of_.events_floor;
  }

  errc visit_events(std::int64_t first, std::int64_t last,
                    const std::function<bool(event&&)>& show) const override {
    auto result = errc::none;
    const auto scanned =
      visit_event_records(first, last, [&](troupe::revision at, const event_record& record) {
        event e;
        result = read_event(at, record, e);
        return result == errc::none && show(std::move(e));
      });
    return scanned != errc::none ? scanned : result;
  }

  errc visit_event_records(
    std::int64_t first, std::int64_t last,
    const std::function<bool(troupe::revision, const event_record&)>& show) const override {
    ensure(first > 0 && last <= revision(), "requested events are within revisions 1 to current");
    if (first > last)
      return errc::none;
    const std::int64_t floor = of_.events_floor;
    if (first < floor)
      return errc::compacted;
    bool stopped = false;
    bool gap = false;
    event_sequence sequence{first, floor, skipped()};
    const auto begin = event_key({first, 0});
    const auto end = event_key({last + 1, 0});
    of_.engine.latest().visit(family::events, begin.view(), end.view(),
                              [&](std::string_view key, std::string_view record) {
                                const auto at = decode_event_key(key);
                                gap = !sequence.accept(at);
                                if (gap || first < of_.events_floor)
                                  return false;
                                stopped = !show(at, decode_event(record));
                                return !stopped;
                              });
    // A compaction publishes its floor before it erases events, so it explains any gap it causes.
    if (first < of_.events_floor)
      return errc::compacted;
    if (gap || (!stopped && !sequence.complete_through(last)))
      fail_corrupt("the event history has a gap at or just before revision "
                   + std::to_string(sequence.expected()));
    return errc::none;
  }

  void visit_known(std::span<const std::string_view> keys, std::int64_t at,
                   const key_visitor& show) const override {
    of_.engine.latest().visit_known(
      keys, at, true, [&](auto key, auto version) { return show(decode_version(key, version)); });
  }

  range_changes changes_of(const key_range& keys, std::int64_t first,
                           std::size_t max_work) const override {
    auto found =
      range_changes::read(of_.engine.latest().heads(), keys, first, revision(), max_work);
    // A compaction keeps the events of its own revision, but not their tombstones.
    const std::int64_t floor = of_.events_floor;
    if (floor <= found.last)
      found.revisions.insert(std::ranges::lower_bound(found.revisions, floor), floor);
    return found;
  }

  errc read_event(troupe::revision at, const event_record& record, event& e) const override {
    e.at = at;
    if (record.kind == event_record::type::deletion) {
      e.kind = event::type::deletion;
      e.kv = {.key = std::string{record.key}, .mod_revision = at.main};
      return errc::none;
    }
    if (!record.replaced.empty()) {
      e.kv = to_key_value(record.key, std::string{record.replaced});
      return errc::none;
    }
    std::optional<key_value> found;
    const auto result = below_.get(record.key, at.main, found);
    if (result != errc::none)
      return result;
    if (!found || found->mod_revision != at.main)
      fail_corrupt("the value written at revision " + std::to_string(at.main) + " is missing");
    e.kv = std::move(*found);
    return errc::none;
  }

private:
  const state& of_;
  committed below_;
  // In this order: the floor is read before the revision.
  const std::int64_t compacted_;
  const revision_holds::hold hold_;
};

class store::pin_holder final : public mvcc::pinned {
public:
  explicit pin_holder(store::state& of)
      : hold_(of.holds, of.compacted), view_(of.engine.snapshot()), state_(read_state(*view_)) {
    // Every commit stores a digest, so a state without one is still the state that was opened.
    if (!state_.digest)
      state_.digest = of.opened.digest;
    ensure(std::max<std::int64_t>(state_.compacted, 0) >= of.engine.floor(),
           "the engine's compaction revision <= the store's");
  }

  const store_state& state() const override {
    return state_;
  }

  const storage::read_view& view() const override {
    return *view_;
  }

private:
  const revision_holds::hold hold_;
  std::unique_ptr<storage::read_view> view_;
  store_state state_;
};

store::store(storage::engine& engine, store_options options)
    : state_(std::make_unique<state>(engine, options)) {}

store::~store() = default;

std::unique_ptr<write_txn> store::begin() {
  return std::make_unique<txn>(*state_);
}

void store::set_stamp(std::string_view stamp) {
  state_->batch.set_stamp(stamp);
}

void store::compact(std::int64_t at) {
  ensure(!state_->txn_open, "no transaction is open");
  state_->batch.compact(at);
  state_->journal.on_compaction(at);
}

void store::skip_to(std::int64_t resumed) {
  ensure(!state_->txn_open, "no transaction is open");
  if (resumed <= revision())
    return;
  auto& skipped = state_->all_skipped.emplace_back(*state_->skipped);
  skipped.add({revision(), resumed});
  state_->skipped = &skipped;
  state_->batch.skip_to(resumed);
  state_->batch.put(family::meta, skipped_key, skipped.encode());
}

std::uint32_t store::feature_level() const {
  return state_->batch.feature_level();
}

void store::raise_feature_level(std::uint32_t level) {
  state_->batch.raise_feature_level(level);
  state_->journal.on_feature_level(level);
}

void store::rehash_records(const record_filter& includes) {
  state_->batch.rehash_records(includes);
}

void store::put(family where, std::string_view key, std::string_view value) {
  ensure(is_plain(where, key), "the record is unversioned and not reserved by the store");
  state_->batch.put(where, key, value);
  state_->journal.on_record(where, key, value);
}

void store::erase(family where, std::string_view key) {
  ensure(is_plain(where, key), "the record is unversioned and not reserved by the store");
  state_->batch.erase(where, key);
  state_->journal.on_record(where, key, std::nullopt);
}

bool store::get(family where, std::string_view key, std::string& value) const {
  return state_->batch.get(where, key, value);
}

void store::visit(family where, std::string_view begin, std::optional<std::string_view> end,
                  const storage::read_view::shower& show) const {
  state_->batch.visit(where, begin, end, show);
}

std::optional<std::string> store::seek(family where, std::string_view begin,
                                       std::string_view end) const {
  return state_->batch.seek(where, begin, end);
}

lease_walk store::walk_leases() const {
  return lease_walk{state_->batch};
}

std::size_t store::open_changes() const {
  return state_->batch.changes();
}

std::vector<event> store::commit(entry_id applied) {
  ensure(!state_->txn_open, "no transaction is open");
  state_->events_floor = state_->batch.state().compacted;
  auto written = state_->batch.commit(applied);
  state_->ranges.apply(written.events, written.create_revisions);
  state_->counts.add(std::move(written.changes));
  state_->obsolete.append({state_->revision, state_->batch.state().revision, written.obsoleted});
  state_->garbage.add(written.events);
  state_->revision = state_->batch.state().revision;
  state_->compacted = state_->batch.state().compacted;
  state_->summary.on_commit(state_->batch.state(), written.events, written.obsoleted);
  state_->journal.on_commit(written.events, written.stamps);
  return std::move(written.events);
}

std::int64_t store::revision() const {
  return state_->batch.state().revision;
}

std::int64_t store::compacted() const {
  return state_->batch.state().compacted;
}

entry_id store::applied() const {
  return state_->batch.state().applied;
}

state_digest store::digest() const {
  return state_->batch.state().digest.value();
}

change_journal& store::journal() const {
  return state_->journal;
}

std::unique_ptr<mvcc::snapshot> store::snapshot(scan_meter* meter) const {
  return std::make_unique<reader>(*state_, meter);
}

std::unique_ptr<mvcc::pinned> store::pin() const {
  return std::make_unique<pin_holder>(*state_);
}

entry_id store::checkpoint(const std::filesystem::path& directory) const {
  state_->engine.checkpoint(directory);
  const auto record = state_->engine.read_checkpoint(directory, state_key);
  return record ? decode_state(*record).applied : entry_id{};
}

entry_id store::flushed() const {
  const auto record = state_->engine.durable(state_key);
  return record ? decode_state(*record).applied : entry_id{};
}

void store::flush() {
  state_->engine.flush();
}

bool store::history_to_remove() const {
  return state_->holds.limit(state_->compacted) > state_->engine.floor();
}

history_removal store::remove_history(bool all, std::uint64_t max_rewrite_ratio) {
  const std::lock_guard lock{state_->removing};
  const bool rewrite_due = all ? state_->data_removed_to != state_->engine.floor()
                               : state_->worth_rewriting(max_rewrite_ratio);
  if (!history_to_remove() && !rewrite_due)
    return {};
  return state_->remove_history(all, max_rewrite_ratio);
}

history_removal store::defragment() {
  const std::lock_guard lock{state_->removing};
  return state_->remove_history(true, 0);
}

history_removal store::state::remove_history(bool all, std::uint64_t max_rewrite_ratio) {
  measure_obsolete_at_open();
  const auto durably_compacted = [&] {
    const auto record = engine.durable(state_key);
    return record ? decode_state(*record).compacted : 0;
  };
  // `engine.compact` flushes too, which is enough for a defragmentation without a new floor.
  if (!all || durably_compacted() < compacted)
    engine.flush();
  history_removal result;
  // A batch can become durable before the applier has published it.
  engine.raise_floor(holds.limit(std::min(durably_compacted(), compacted.load())));
  result.floor = engine.floor();
  result.released = obsolete.take_through(result.floor);
  reclaimable += result.released;
  // A caller that accepts a costlier rewrite wants the sparse garbage removed too.
  all =
    all
    || (max_rewrite_ratio > garbage_map::max_rewrite_ratio && worth_rewriting(max_rewrite_ratio));
  result.rewritten = !all && rewrite_dense_ranges();
  all = all || worth_rewriting(max_rewrite_ratio);
  engine.compact(all);
  if (all) {
    result.rewritten = true;
    garbage.clear(result.floor);
    data_removed_to = result.floor;
    summary.on_reclaimed(std::exchange(reclaimable, {}));
  }
  result.reclaimable_bytes = size_of(reclaimable);
  return result;
}

/// Returns whether there were any.
bool store::state::rewrite_dense_ranges() {
  const auto dense =
    garbage.take_dense(engine.floor(), std::bind_front(&storage::engine::stored_bytes, &engine));
  for (const auto& range : dense) {
    engine.compact_keys(range.begin, range.end);
    const auto bytes = std::min(range.garbage_bytes, reclaimable.bytes);
    const storage::version_totals removed{bytes / (reclaimable.bytes / (reclaimable.count + 1) + 1),
                                          bytes};
    reclaimable = {reclaimable.count - std::min(removed.count, reclaimable.count),
                   reclaimable.bytes - bytes};
    summary.on_reclaimed(removed);
  }
  return !dense.empty();
}

bool store::state::worth_rewriting(std::uint64_t max_rewrite_ratio) const {
  return reclaimable.count > 0
         && size_of(reclaimable) * max_rewrite_ratio >= size_of(engine.stored_versions());
}

/// Unless the summary says how much history earlier processes left, one scan measures it. It must
/// run before the engine's floor first rises, while the opened revision is still readable.
void store::state::measure_obsolete_at_open() {
  if (stored_at_open.count == 0)
    return;
  auto left = summary.obsolete_at_open();
  if (!left) {
    const auto live = engine.live_versions(opened.revision);
    left = {stored_at_open.count - std::min(stored_at_open.count, live.count),
            stored_at_open.bytes - std::min(stored_at_open.bytes, live.bytes)};
    // The stored size of blobs is compressed, and can be below the live size.
    if (left->bytes == 0 && live.count > 0)
      left->bytes = left->count * (live.bytes / live.count);
    summary.on_measured(*left);
  }
  stored_at_open = {};
  obsolete.prepend({engine.floor(), opened.revision, *left});
}

bool store::refine_counts(std::size_t max_keys) {
  const std::lock_guard lock{state_->refining};
  const std::int64_t at = state_->revision;
  return state_->counts.refine(
    at, max_keys, [&](const key_range& range, const std::function<bool(std::string_view)>& show) {
      return state_->below.visit_keys(range, at, show);
    });
}

std::optional<std::int64_t> store::keys() const {
  return state_->counts.keys();
}

} // namespace troupe::mvcc
