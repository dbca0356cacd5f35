#include "storage/mvcc/open_batch.hpp"

#include "messages/ensure.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <algorithm>
#include <utility>

namespace troupe::mvcc {

namespace {

using storage::family;

key_head head_of(const key_value_view& kv) {
  return {kv.create_revision, kv.mod_revision, kv.version, kv.lease};
}

/// What a record of `events` says about a change.
event_record::type record_type(const event& e) {
  if (e.kind == event::type::deletion)
    return event_record::type::deletion;
  return e.kv.create_revision == e.kv.mod_revision && e.kv.version == 1
           ? event_record::type::create
           : event_record::type::update;
}

} // namespace

open_batch::open_batch(storage::engine& engine, const committed& below, store_state opened,
                       std::size_t head_cache_bytes)
    : engine_(engine), below_(below), state_(opened), committed_revision_(opened.revision),
      feature_level_(storage::read_feature_level(engine.latest())), heads_(head_cache_bytes),
      batch_(engine.make_batch()) {}

errc open_batch::get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const {
  found.reset();
  if (const auto* touched = overlay_.find(key)) {
    if (const auto* e = overlay_.as_of(*touched, at)) {
      if (e->kind == event::type::put)
        found = e->kv;
      return errc::none;
    }
  }
  return below_.get(key, std::min(at, committed_revision_), found);
}

errc open_batch::scan(const key_range& range, std::int64_t at, scan_fields fields,
                      const key_visitor& show) const {
  auto touched = overlay_.begin(range);
  const auto end = overlay_.end(range);
  if (touched == end || at <= committed_revision_)
    return below_.scan(range, std::min(at, committed_revision_), fields, show);
  bool more = true;
  const auto show_event = [&](const event* e) {
    if (e && e->kind == event::type::put)
      more = show(e->kv.view());
  };
  const auto result =
    below_.scan(range, committed_revision_, fields, [&](const key_value_view& kv) {
      for (; more && touched != end && overlay_.key(*touched) < kv.key; ++touched)
        show_event(overlay_.as_of(*touched, at));
      if (!more)
        return false;
      const event* over = nullptr;
      if (touched != end && overlay_.key(*touched) == kv.key)
        over = overlay_.as_of(*touched++, at);
      if (over)
        show_event(over);
      else
        more = show(kv);
      return more;
    });
  for (; result == errc::none && more && touched != end; ++touched)
    show_event(overlay_.as_of(*touched, at));
  return result;
}

errc open_batch::count(const key_range& range, std::int64_t at, std::int64_t& keys) const {
  const auto result = below_.count(range, std::min(at, committed_revision_), keys);
  if (result != errc::none || at <= committed_revision_)
    return result;
  const auto end = overlay_.end(range);
  for (auto touched = overlay_.begin(range); touched != end; ++touched)
    if (const auto* e = overlay_.as_of(*touched, at))
      keys += (e->kind == event::type::put ? 1 : 0) - (touched->existed ? 1 : 0);
  return errc::none;
}

std::int64_t open_batch::next_revision() {
  stamps_.push_back(stamp_);
  return ++state_.revision;
}

void open_batch::skip_to(std::int64_t resumed) {
  skips_.push_back({std::exchange(state_.revision, resumed), resumed});
}

void open_batch::put(std::string_view key, std::string value, lease_id lease, std::int64_t sub) {
  ensure(!key.empty(), "a key is not empty");
  auto& head = this->head(key);
  const bool existed = head.is == head_cache::known::present;
  const auto main = state_.revision;
  move_attachment(key, existed ? head.head.lease : lease_id{}, lease);
  const auto replaced_bytes = existed ? key.size() + head.value_bytes : 0;
  if (existed)
    obsoleted_ += {1, replaced_bytes};
  head.is = head_cache::known::present;
  head.value_bytes = value.size();
  head.head = {existed ? head.head.create_revision : main, main,
               existed ? head.head.version + 1 : 1, lease};
  const auto replaced = existed ? head.hash : 0;
  head.hash = hash_of({key, value, head.head.create_revision, main, head.head.version, lease});
  state_.digest->replace(replaced, head.hash);
  event e{
    event::type::put,
    {main, sub},
    {std::string{key}, std::move(value), head.head.create_revision, main, head.head.version, lease},
    replaced_bytes};
  if (!existed)
    changes_.push_back({main, 1, e.kv.key});
  add(std::move(e), existed);
}

void open_batch::erase(std::string_view key, std::int64_t sub) {
  const auto main = state_.revision;
  event e{event::type::deletion, {main, sub}, {.key = std::string{key}, .mod_revision = main}};
  auto& head = this->head(key);
  e.replaced_bytes = key.size() + head.value_bytes;
  move_attachment(key, head.head.lease, {});
  state_.digest->replace(head.hash, 0);
  obsoleted_ += {2, 2 * key.size() + head.value_bytes};
  create_revisions_.push_back(head.head.create_revision);
  head = {head_cache::known::absent, {}, 0, 0};
  changes_.push_back({main, -1, e.kv.key});
  add(std::move(e), true);
}

/// A key has one lease at most; 0: none.
void open_batch::move_attachment(std::string_view key, lease_id from, lease_id to) {
  if (from == to)
    return;
  if (from != lease_id{})
    erase(family::lease, attachment_key(from, key));
  if (to != lease_id{})
    put(family::lease, attachment_key(to, key), {});
}

head_cache::slot& open_batch::head(std::string_view key) {
  auto& slot = heads_.at(key);
  if (slot.is != head_cache::known::no)
    return slot;
  const auto fill = [&](const key_value_view& kv, std::uint64_t hash) {
    slot = {head_cache::known::present, head_of(kv), hash, kv.value_bytes()};
  };
  if (const auto* touched = overlay_.find(key)) {
    if (const auto* last = overlay_.as_of(*touched, state_.revision);
        last->kind == event::type::put)
      fill(last->kv.view(), hash_of(last->kv.view()));
  } else {
    const auto found = engine_.latest().heads().get_version(key, committed_revision_, record_);
    ensure(found != storage::read_view::found::below_floor, "the newest revision is readable");
    if (found == storage::read_view::found::yes)
      fill(decode_version(key, record_), hash_of_version(key, record_));
  }
  if (slot.is == head_cache::known::no)
    slot.is = head_cache::known::absent;
  return slot;
}

void open_batch::load_heads(std::span<const std::string> keys) {
  constexpr std::size_t min_keys_per_pass = 16;
  std::vector<std::string_view> missing;
  for (const auto& key : keys)
    if (!heads_.contains(key) && overlay_.find(key) == nullptr)
      missing.push_back(key);
  if (missing.size() < min_keys_per_pass)
    return;
  engine_.latest().heads().visit_known(
    missing, committed_revision_, true, [this](std::string_view key, std::string_view record) {
      const auto kv = decode_version(key, record);
      heads_.at(key) = {head_cache::known::present, head_of(kv), hash_of_version(key, record),
                        kv.value_bytes()};
      return true;
    });
}

std::string_view open_batch::stamp_of(const event& change) const {
  auto index = change.at.main - committed_revision_ - 1;
  for (const auto [after, resumed] : skips_)
    index -= resumed < change.at.main ? resumed - after : 0;
  return stamps_[static_cast<std::size_t>(index)];
}

void open_batch::write_event(const event& change, std::string_view replaced) {
  encode_event(
    {record_type(change), change.kv.key, replaced, change.at.sub == 0 ? stamp_of(change) : ""},
    record_);
  batch_->put(family::events, event_key{change.at}.view(), record_);
}

/// Records the change in `events` and lays it over the engine.
void open_batch::add(event e, bool existed) {
  write_event(e, {});
  const auto earlier = overlay_.add(std::move(e), existed);
  if (earlier != overlay::none && overlay_.at(earlier).kind == event::type::put)
    keep_replaced(overlay_.at(earlier));
}

/// `data` keeps one version per key and revision: what the same revision replaces goes into the
/// record of its event.
void open_batch::keep_replaced(const event& earlier) {
  std::string version;
  encode_version(head_of(earlier.kv.view()), earlier.kv.value, version);
  write_event(earlier, version);
}

void open_batch::compact(std::int64_t at) {
  ensure(at > state_.compacted, "the compaction revision increases");
  ensure(at <= state_.revision, "compaction revision <= current revision");
  state_.compacted = at;
  state_.digest->compact(at);
  if (at > 0)
    batch_->erase_range(family::events, event_key{{0, 0}}.view(), event_key{{at, 0}}.view());
}

void open_batch::raise_feature_level(std::uint32_t level) {
  if (level <= feature_level_)
    return;
  storage::check_feature_level(level, "an entry of the Raft log");
  // The old format number was the only record of the timestamp scheme. Members differ in it, so it
  // bypasses the digest.
  if (storage::has_one_timestamp_per_revision(engine_.latest()))
    batch_->put(family::meta, storage::timestamps_key, "1");
  put(family::meta, storage::format_key, storage::format_at(level));
  put(family::meta, storage::feature_level_key, std::to_string(level));
  feature_level_ = level;
}

void open_batch::rehash_records(const record_filter& includes) {
  state_.digest->records = 0;
  state_.digest->compact(state_.compacted);
  for (const auto where : {family::lease, family::auth, family::member, family::meta, family::v2})
    visit(where, {}, std::nullopt, [&](std::string_view key, std::string_view value) {
      const bool is_local =
        where == family::meta && (key == state_key || is_member_local(where, key));
      if (!is_local && includes(where, key))
        state_.digest->put(where, key, value);
      return true;
    });
}

void open_batch::put(family where, std::string_view key, std::string_view value) {
  state_.digest->put(where, key, value);
  plain_[index(where)].insert_or_assign(std::string{key}, std::string{value});
}

void open_batch::erase(family where, std::string_view key) {
  state_.digest->erase(where, key);
  plain_[index(where)].insert_or_assign(std::string{key}, std::nullopt);
}

bool open_batch::get(family where, std::string_view key, std::string& value) const {
  const auto& over = plain_[index(where)];
  const auto found = over.find(key);
  if (found == over.end())
    return engine_.latest().get(where, key, value);
  if (found->second)
    value = *found->second;
  return found->second.has_value();
}

template <class VisitBelow>
void open_batch::visit_over(const plain_overlay& changes, std::string_view begin,
                            std::optional<std::string_view> end,
                            const storage::read_view::shower& show, const VisitBelow& visit_below) {
  auto over = changes.lower_bound(begin);
  bool more = true;
  const auto in_range = [&] { return over != changes.end() && (!end || over->first < *end); };
  const auto show_over = [&] {
    if (over->second)
      more = show(over->first, *over->second);
    ++over;
  };
  visit_below([&](std::string_view key, std::string_view value) {
    while (more && in_range() && over->first < key)
      show_over();
    if (more && in_range() && over->first == key)
      show_over();
    else if (more)
      more = show(key, value);
    return more;
  });
  while (more && in_range())
    show_over();
}

void open_batch::visit(family where, std::string_view begin, std::optional<std::string_view> end,
                       const storage::read_view::shower& show) const {
  visit_over(plain_[index(where)], begin, end, show, [&](const auto& show_below) {
    engine_.latest().visit(where, begin, end, show_below);
  });
}

std::optional<std::string> open_batch::seek(family where, std::string_view begin,
                                            std::string_view end) const {
  auto below = engine_.latest().seek(where, begin, end);
  const auto& changes = plain_[index(where)];
  const auto changed = changes.lower_bound(begin);
  if (changed != changes.end() && changed->first < (below ? *below : end))
    return changed->first;
  return below;
}

class open_batch::walker final : public storage::read_view::walker {
public:
  walker(const plain_overlay& changes, std::unique_ptr<storage::read_view::walker> below)
      : changes_(changes), below_(std::move(below)) {}

  void visit(std::string_view begin, std::string_view end,
             const storage::read_view::shower& show) override {
    visit_over(changes_, begin, end, show,
               [&](const auto& show_below) { below_->visit(begin, end, show_below); });
  }

private:
  const plain_overlay& changes_;
  const std::unique_ptr<storage::read_view::walker> below_;
};

std::unique_ptr<storage::read_view::walker> open_batch::walk(family where) const {
  return std::make_unique<walker>(plain_[index(where)], engine_.latest().walk(where));
}

/// In the order of keys: the engine need not search for one that goes right behind the last, as
/// those of leases do that begin or end together.
void open_batch::write_plain() {
  for (std::size_t i = 0; i < plain_.size(); ++i) {
    const auto where = static_cast<family>(i);
    for (const auto& [key, value] : plain_[i]) {
      if (value)
        batch_->put(where, key, *value);
      else
        batch_->erase(where, key);
    }
    plain_[i].clear();
  }
}

void open_batch::write_versions() {
  overlay_.visit([this](const event& e) {
    if (e.kind == event::type::deletion)
      return batch_->erase_version(e.kv.key, e.at.main);
    encode_version(head_of(e.kv.view()), e.kv.value, record_, stamp_of(e));
    batch_->put_version(e.kv.key, e.at.main, record_);
  });
}

open_batch::written open_batch::commit(entry_id applied) {
  ensure(applied.index >= state_.applied.index, "the applied index does not go back");
  state_.applied = applied;
  write_versions();
  write_plain();
  batch_->put(family::meta, state_key, encode_state(state_));
  engine_.write(*batch_);
  batch_->clear();
  committed_revision_ = state_.revision;
  skips_.clear();
  return {overlay_.take(), std::exchange(changes_, {}), std::exchange(obsoleted_, {}),
          std::exchange(create_revisions_, {}), std::exchange(stamps_, {})};
}

} // namespace troupe::mvcc
