#include "test/storage/store_walk.hpp"

#include "messages/feature_level.hpp"
#include "storage/checkpoint/incoming_state.hpp"
#include "storage/checkpoint/state_listing.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/engine/value_reference.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/store_model.hpp"

#include <future>
#include <map>
#include <source_location>
#include <tuple>

namespace troupe::mvcc {
namespace {

using storage::family;
using namespace std::string_literals;

using plain_records = std::map<std::string, std::string>;

/// What the store holds after one log entry, besides the changes in the model.
struct expected_state {
  std::int64_t revision = 1;
  std::int64_t compacted = -1;
  std::uint32_t feature_level = 0;
  std::shared_ptr<const plain_records> records = std::make_shared<plain_records>();
};

void require(bool holds, const std::string& what = "differs from the model",
             std::source_location where = std::source_location::current()) {
  if (holds)
    return;
  auto text = "store_walk.cpp:" + std::to_string(where.line()) + ": " + what;
  std::ranges::replace(text, '\0', '0');
  throw std::logic_error{text};
}

void require_equal(const key_value_view& found, const key_value_view& expected,
                   std::source_location where = std::source_location::current()) {
  const auto fields = [](const key_value_view& kv) {
    return std::tie(kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease);
  };
  const auto text = [](const key_value_view& kv) {
    return describe(key_value{std::string{kv.key}, std::to_string(kv.value.size()) + " bytes",
                              kv.create_revision, kv.mod_revision, kv.version, kv.lease});
  };
  if (fields(found) != fields(expected))
    require(false, "found " + text(found) + ", expected " + text(expected), where);
}

void require_equal(const event& found, const event& expected) {
  require_equal(found.kv.view(), expected.kv.view());
  require(found.kind == expected.kind && found.at == expected.at);
}

class walk {
public:
  walk(const walk_plan& plan, storage::rocksdb_counters& counters)
      : plan_(plan), random_(plan.seed), rocksdb_(counters, plan.bug),
        machine_(storage::make_machine(plan.kind)) {
    // A seed makes some kinds of steps rare, and scales the costly ones to the length of the walk.
    key_count_ = is_rocksdb() ? 40U << (3 * pick(3)) : 40;
    large_percent_ = is_rocksdb() ? pick(40) : 0;
    const std::uint64_t usual = is_rocksdb() ? 40 : 4;
    for (const auto& [weight, action] : std::initializer_list<std::pair<std::uint64_t, step_type>>{
           {24 * usual, &walk::transact},
           {8 * usual, &walk::commit},
           {8 * usual, &walk::read},
           {2 * usual, &walk::change_records},
           {usual, &walk::refine_counts},
           {usual, &walk::keep_snapshot},
           {usual, &walk::compact},
           {12, &walk::flush},
           {4, &walk::remove_history},
           {3, &walk::check_attachments},
           {2, &walk::raise_feature_level},
           {2, &walk::restart},
           {1, &walk::back_up}})
      actions_.insert(actions_.end(), weight << pick(3), action);
    if (is_rocksdb()) {
      actions_.insert(actions_.end(), 2 * usual, &walk::read_with_fault);
      actions_.insert(actions_.end(), 2, &walk::checkpoint);
      actions_.insert(actions_.end(), 4, &walk::migrate);
      actions_.push_back(&walk::write_with_fault);
    }
    open();
    if (pick(2) > 0) {
      store_->raise_feature_level(working_.feature_level = supported_feature_level);
      commit();
    }
  }

  void step(std::uint64_t number) {
    random_.seed((plan_.seed << 32U) + number);
    (this->*actions_[pick(actions_.size())])();
  }

  void finish() {
    commit();
    await_removal();
    check_everything();
  }

private:
  using step_type = void (walk::*)();

  bool is_rocksdb() const {
    return plan_.kind != storage::engine_kind::memory;
  }

  std::size_t pick(std::size_t below) {
    return random_() % below;
  }

  /// Mostly at or just beside the limits of what is readable.
  std::int64_t revision_in(const expected_state& state) {
    const auto floor = std::max<std::int64_t>(state.compacted, 0);
    const auto offset =
      static_cast<std::int64_t>(pick(2) ? pick(4) : pick(state.revision - floor + 2));
    return std::max<std::int64_t>(pick(3) ? state.revision + 1 - offset : floor - 1 + offset, 0);
  }

  std::string key() {
    static const std::vector<std::string> special{"\0"s, "a",     "a\0"s, "a\0a"s,
                                                  "ab",  "\xff"s, "z",    std::string(300, 'k')};
    const auto n = pick(pick(4) ? key_count_ : 40);
    return n < special.size() ? special[n] : "k" + std::to_string(n);
  }

  std::string value() {
    const auto limit = pick(3) ? storage::min_blob_bytes : storage::min_block_value_bytes;
    const auto large = limit - 40 + pick(pick(8) ? 80 : 20'000);
    std::string bytes(pick(100) < large_percent_ ? large : pick(pick(2) ? 20 : 600), 'v');
    for (std::size_t i = 0, stride = pick(2) ? 1 : 1 + pick(30); i < bytes.size(); i += stride)
      bytes[i] = static_cast<char>(random_());
    return bytes;
  }

  key_range range() {
    const auto begin = key();
    switch (pick(8)) {
    case 0:
      return key_range::of(begin, "\0"s);
    case 1:
      return {};
    case 2:
      return key_range::of(begin, {});
    case 3:
    case 4:
      return key_range::with_prefix(begin.substr(0, 3));
    default:
      return key_range::of(begin, key());
    }
  }

  // Writes.

  void transact() {
    const auto txn = store_->begin();
    model_.begin();
    for (auto op = pick(6); op > 0; --op) {
      if (const auto kind = pick(12); kind < 9)
        put(*txn);
      else if (kind < 11)
        delete_range(*txn);
      else
        check_reads(*txn, working_, true);
      working_.revision = model_.revision();
      require(txn->revision() == working_.revision);
    }
  }

  void put(write_txn& txn) {
    const auto name = key();
    const auto bytes = value();
    const lease_id lease{static_cast<std::int64_t>(pick(3)) - 1};
    const auto old = model_.find(key_range::of(name, {}), model_.revision());
    if (pick(4) == 0) {
      const auto summary = txn.summarize(name);
      require(summary.has_value() == !old.empty());
      require(!summary
              || (summary->value_bytes() == old[0]->value.size()
                  && summary->mod_revision == old[0]->mod_revision));
    }
    const bool wants_previous = pick(2) == 0;
    const auto previous = txn.put(name, bytes, lease, wants_previous);
    require(previous.has_value() == (wants_previous && !old.empty()));
    if (previous)
      require_equal(previous->view(), old[0]->view());
    model_.put(name, bytes, lease);
  }

  void delete_range(write_txn& txn) {
    const auto keys = pick(key_count_ / 4) > 0 ? key_range::of(key(), {}) : range();
    const auto deleted = txn.delete_range(keys);
    require(deleted == std::ssize(model_.delete_range(keys)));
  }

  void change_records() {
    auto records = *working_.records;
    const auto name = key().substr(0, 3);
    std::string found;
    require(store_->get(family::auth, name, found) == records.contains(name));
    require(!records.contains(name) || found == records[name]);
    if (pick(3) > 0) {
      store_->put(family::auth, name, records[name] = std::to_string(pick(1000)));
    } else {
      records.erase(name);
      store_->erase(family::auth, name);
    }
    working_.records = std::make_shared<plain_records>(records);
    const auto keys = range();
    std::erase_if(records, [&](const auto& record) { return !keys.contains(record.first); });
    const auto first = store_->seek(family::auth, keys.begin, keys.end.value_or("\xff\xff"));
    require(first ? keys.contains(*first) && (records.empty() || *first <= records.begin()->first)
                  : records.empty());
    const auto limit = 1 + pick(20);
    while (records.size() > limit)
      records.erase(std::prev(records.end()));
    require(records_of(family::auth, keys, limit) == records);
  }

  void compact() {
    if (const auto at = revision_in(working_);
        at > working_.compacted && at <= working_.revision && pick(4) == 0)
      store_->compact(working_.compacted = at);
  }

  void raise_feature_level() {
    const auto level =
      pick(3) ? static_cast<std::uint32_t>(pick(supported_feature_level)) : supported_feature_level;
    store_->raise_feature_level(level);
    working_.feature_level = std::max(working_.feature_level, level);
  }

  void commit() {
    const auto events = store_->commit({term_t{1}, log_index{states_.size()}});
    const auto expected = model_.events(states_.back().revision + 1, working_.revision);
    require(events.size() == expected.size());
    for (std::size_t i = 0; i < events.size(); ++i)
      require_equal(events[i], expected[i]);
    states_.push_back(working_);
  }

  // Reads.

  void read() {
    const bool is_fresh = !kept_ || pick(4) > 0;
    const auto& state = is_fresh ? states_.back() : kept_state_;
    const bool keys_only = pick(4) == 0;
    const auto fresh = store_->snapshot();
    const auto& view = is_fresh ? fresh : kept_;
    require(view->revision() == state.revision && view->compacted() == state.compacted);
    if (keys_only || pick(3) > 0)
      return check_reads(*view, state, is_fresh, keys_only);
    const auto first = std::max<std::int64_t>(revision_in(state), 1);
    if (const auto kind = pick(3); kind == 0)
      check_events(*view, first,
                   std::min(first - 1 + static_cast<std::int64_t>(pick(50)), state.revision));
    else if (kind == 1)
      check_changes(*view, first);
    else
      check_cached(*view, state, is_fresh);
  }

  void keep_snapshot() {
    kept_ = pick(3) == 0 ? store_->snapshot() : nullptr;
    kept_state_ = states_.back();
  }

  /// Returns whether a read succeeded. An older snapshot may have lost all but its own revision.
  static bool check_result(errc result, std::int64_t at, const expected_state& state,
                           bool is_fresh) {
    if (at > state.revision || at < state.compacted)
      require(result == (at > state.revision ? errc::future_revision : errc::compacted));
    else
      require(result == errc::none
              || (result == errc::compacted && !is_fresh && at < state.revision));
    return result == errc::none;
  }

  void check_key(const std::optional<key_value>& found, const std::string& name, std::int64_t at) {
    const auto expected = model_.find(key_range::of(name, {}), at);
    require(found.has_value() == !expected.empty(), "key " + name + " at " + std::to_string(at));
    if (found)
      require_equal(found->view(), expected[0]->view());
  }

  void check_cached(const snapshot& view, const expected_state& state, bool is_fresh) {
    const auto name = key();
    const auto at = revision_in(state);
    std::optional found{key_value{}};
    if (const auto result = view.get_cached(name, at, pick(8000), found);
        result && check_result(*result, at, state, is_fresh))
      check_key(found, name, at);
  }

  void check_reads(const source& view, const expected_state& state, bool is_fresh,
                   bool keys_only = false) {
    const auto name = key();
    const auto at = revision_in(state);
    if (std::optional found{key_value{}};
        check_result(view.get(name, at, found), at, state, is_fresh))
      check_key(found, name, at);
    const auto keys = range();
    check_range(view, keys, at, 1 + pick(pick(20) ? 40 : 5000), state, is_fresh, keys_only);
  }

  void check_range(const source& view, const key_range& keys, std::int64_t at, std::size_t limit,
                   const expected_state& state, bool is_fresh, bool keys_only) {
    const auto expected = model_.find(keys, at);
    std::size_t shown = 0;
    const auto visited = view.scan(keys, at, !keys_only, [&](key_value_view kv) {
      require(shown < std::min(limit, expected.size()), "extra key " + std::string{kv.key});
      require(kv.value_bytes() == expected[shown]->value.size());
      if (keys_only && kv.value.empty())
        kv.value = expected[shown]->value;
      require_equal(kv, expected[shown]->view());
      return ++shown < limit;
    });
    if (check_result(visited, at, state, is_fresh))
      require(shown == std::min(limit, expected.size()), "a key is missing");
    if (std::int64_t count = -1; check_result(view.count(keys, at, count), at, state, is_fresh))
      require(count == std::ssize(expected), "wrong count at " + std::to_string(at));
  }

  void check_events(const snapshot& view, std::int64_t first, std::int64_t last) {
    const auto expected = model_.events(first, last);
    std::size_t shown = 0;
    const auto result = view.visit_events(first, last, [&](event&& found) {
      require(shown < expected.size(), "extra event");
      require_equal(found, expected[shown++]);
      return true;
    });
    const bool is_compacted = first < states_.back().compacted && first <= last;
    require(result == (is_compacted ? errc::compacted : errc::none));
    require(is_compacted || shown == expected.size(), "an event is missing");
  }

  /// A watcher that skips to `range_changes::next` misses no event.
  void check_changes(const snapshot& view, std::int64_t first) {
    const auto keys = range();
    const auto changes = view.changes_of(keys, first, 1 + pick(300));
    for (const auto& change : model_.events(std::max(first, view.events_floor()), view.revision()))
      require(!keys.contains(change.kv.key) || changes.next(change.at.main) == change.at.main);
  }

  plain_records records_of(family where, const key_range& keys,
                           std::size_t limit = SIZE_MAX) const {
    plain_records found;
    store_->visit(where, keys.begin, keys.end, [&](std::string_view name, std::string_view bytes) {
      require(found.emplace(name, bytes).second, "a record is shown twice");
      return found.size() < limit;
    });
    return found;
  }

  void check_attachments() {
    plain_records expected;
    for (const auto* kv : model_.find({}, working_.revision))
      if (kv->lease != lease_id{})
        expected.emplace(attachment_key(kv->lease, kv->key), "");
    require(records_of(family::lease, {}) == expected);
  }

  /// @pre the batch is empty.
  void check_everything() {
    const auto view = store_->snapshot();
    require(view->revision() == working_.revision && view->compacted() == working_.compacted);
    require(store_->feature_level() == working_.feature_level);
    for (const auto at : {std::max<std::int64_t>(working_.compacted, 1), working_.revision})
      check_range(*view, {}, at, SIZE_MAX, working_, true, false);
    check_events(*view, std::max<std::int64_t>(working_.compacted, 1), working_.revision);
    check_attachments();
    require(records_of(family::auth, {}) == *working_.records);
    std::uint64_t hash = 0;
    for (const auto* kv : model_.find({}, working_.revision))
      hash += hash_of(kv->view());
    require(store_->digest().keys == hash);
    digest_walk stored_hashes{engine_->latest().heads(), working_.revision,
                              digest_walk::scope::keys};
    stored_hashes.step(SIZE_MAX);
    require(stored_hashes.result() == hash);
  }

  // Maintenance.

  void refine_counts() {
    for (auto slices = pick(5); slices > 0; --slices)
      store_->refine_counts(1 + pick(key_count_ / 4));
    const auto keys = store_->keys();
    require(!keys || *keys == std::ssize(model_.find({}, states_.back().revision)));
  }

  void flush() {
    if (!is_rocksdb() && pick(2))
      return static_cast<storage::memory_engine&>(*engine_).flush_silently();
    store_->flush();
    require(store_->flushed().index.value == states_.size() - 1);
  }

  /// On RocksDB, half of the removals run beside the next steps.
  void remove_history() {
    await_removal();
    removal_ =
      std::async(is_rocksdb() ? std::launch::async : std::launch::deferred, [this, kind = pick(6)] {
        kind == 0 ? store_->defragment() : store_->remove_history(kind == 1);
      });
    if (!is_rocksdb() || pick(2))
      await_removal();
  }

  /// Runs beside the next steps, as a removal does.
  void migrate() {
    await_removal();
    removal_ = std::async(std::launch::async, [this] { engine_->migrate(); });
  }

  void await_removal() {
    if (removal_.valid())
      removal_.get();
  }

  // Faults and recovery.

  /// A read fails or is right, and leaves nothing wrong in a cache.
  void read_with_fault() {
    rocksdb_.fail_read(1 + static_cast<int>(pick(4)));
    const auto same_read = random_;
    const auto action = pick(8) ? &walk::read : &walk::refine_counts;
    try {
      (this->*action)();
    } catch (const storage::read_error& failure) {
      require(failure.code() == errc::data_damaged, failure.what());
    }
    rocksdb_.fail_read(0);
    random_ = same_read;
    pick(8);
    (this->*action)();
  }

  /// A failed read of the applier or of a compaction may stop the member, but loses nothing.
  void write_with_fault() {
    await_removal();
    rocksdb_.fail_read(1 + static_cast<int>(pick(30)), storage::random_rocksdb::threads::all);
    try {
      for (int i = 0; i < 10; ++i)
        transact();
      commit();
      store_->remove_history(pick(2) == 0);
    } catch (const storage::storage_error& failure) {
      require(failure.code() == errc::data_damaged, failure.what());
    }
    rocksdb_.fail_read(0);
    reopen(true, 0);
  }

  void restart() {
    const bool crashes = pick(2) == 0;
    reopen(crashes, crashes ? store_->flushed().index.value : states_.size() - 1);
  }

  void reopen(bool crashes, std::uint64_t least_index) {
    close_store();
    if (crashes && !is_rocksdb()) {
      auto& memory = static_cast<storage::memory_engine&>(*engine_);
      memory.crash(pick(memory.flush_points()));
    } else if (crashes) {
      machine_->crash(std::move(engine_));
    }
    engine_.reset();
    open();
    require(states_.size() - 1 >= least_index, "an entry is lost");
  }

  /// Takes a checkpoint, or later installs it as a member does that receives a snapshot.
  void checkpoint() {
    const auto directory = machine_->path("checkpoint").string();
    storage::posix_file_system disk;
    storage::directory_state_files files{disk};
    if (checkpoint_index_ == 0 || pick(2)) {
      files.remove(directory);
      checkpoint_index_ = store_->checkpoint(directory).index.value;
      checkpoint_files_ = static_cast<storage::rocksdb_engine&>(*engine_).stored_files();
      return require(checkpoint_index_ == states_.size() - 1);
    }
    storage::state_listing listing{files, directory, checkpoint_files_};
    require(listing.advance(UINT64_MAX));
    storage::incoming_state incoming{disk, machine_->path("incoming")};
    incoming.begin(listing.files(), {});
    for (std::uint32_t number = 0; const auto& file : listing.files()) {
      incoming.write(number, 0, files.read(directory, file.name, 0, file.bytes));
      require(incoming.check(number++), "wrong checksum of " + file.name);
    }
    incoming.seal();
    close_store();
    engine_.reset();
    files.install(machine_->path("incoming"), machine_->path("store"));
    open();
    require(states_.size() - 1 == std::exchange(checkpoint_index_, 0));
  }

  /// Pins the state, or later saves the pinned state and may continue from that backup.
  void back_up() {
    if (!pinned_) {
      pinned_ = store_->pin();
      return;
    }
    const auto applied = pinned_->state().applied;
    const auto file = backup::take_backup(std::move(pinned_), std::size_t{256} << pick(12));
    if (pick(2))
      return static_cast<void>(backup::verify(file));
    close_store();
    engine_.reset();
    machine_ = storage::make_machine(plan_.kind);
    checkpoint_index_ = 0;
    backup::backup_reader reader{"the backup", backup::source_of(file)};
    backup::restore_state(reader, *open_engine(), {.applied = applied});
    open();
    require(states_.size() - 1 == applied.index.value);
  }

  void close_store() {
    await_removal();
    kept_.reset();
    pinned_.reset();
    store_.reset();
  }

  std::unique_ptr<storage::engine> open_engine() {
    if (is_rocksdb())
      static_cast<storage::rocksdb_machine&>(*machine_).options = rocksdb_.draw(random_);
    return machine_->open("store");
  }

  /// Opens the store with new options, and takes the model back to its last entry.
  void open() {
    engine_ = open_engine();
    store_ = std::make_unique<store>(
      *engine_, store_options{pick(2) ? 400 + pick(8000) : 0,
                              {.bucket_keys = 1 + pick(key_count_ / 10),
                               .max_buckets = 1 + pick(30),
                               .recent_bytes = pick(2) ? std::size_t{1} << 20 : pick(2000)},
                              std::size_t{1000} << pick(12),
                              1 + pick(key_count_ / 5)});
    require(store_->applied().index.value < states_.size(), "an entry was never committed");
    states_.resize(store_->applied().index.value + 1);
    working_ = states_.back();
    model_.roll_back(working_.revision);
    check_everything();
  }

  const walk_plan& plan_;
  std::mt19937_64 random_;
  std::size_t key_count_ = 0;
  std::size_t large_percent_ = 0;
  /// Each as often as its weight.
  std::vector<step_type> actions_;

  /// The model and `working_` include the open batch.
  store_model model_;
  expected_state working_;
  /// By applied index.
  std::vector<expected_state> states_{1};

  storage::random_rocksdb rocksdb_;
  std::unique_ptr<storage::engine_machine> machine_;
  std::unique_ptr<storage::engine> engine_;
  std::unique_ptr<store> store_;
  std::unique_ptr<snapshot> kept_;
  expected_state kept_state_;
  std::unique_ptr<pinned> pinned_;
  /// 0 if there is no checkpoint.
  std::uint64_t checkpoint_index_ = 0;
  std::vector<storage::stored_file> checkpoint_files_;
  std::future<void> removal_;
};

} // namespace

std::optional<walk_failure> run_walk(const walk_plan& plan, storage::rocksdb_counters& counters) {
  std::uint64_t current = 0;
  try {
    walk history{plan, counters};
    for (const auto number : plan.steps)
      history.step(current = number);
    history.finish();
    return std::nullopt;
  } catch (const std::exception& failure) {
    return walk_failure{current, failure.what()};
  }
}

} // namespace troupe::mvcc
