// A merge rebuilds the state of the first copy, the base, in four steps:
//
// 1. Copy the records: users and roles, members, metadata, v2 keys and leases.
// 2. Copy the keys. With history, these are the versions at the compacted revision, and then each
//    event with its version. Otherwise they are the newest versions, attached to their leases.
// 3. Hash the keys, and compare with the base's digest. A match shows that no gap has cost a key.
//    A mismatch that no gap explains is a gap over all keys.
// 4. Write the base's revision and log position with the new digest, and flush.
//
// Each scan reads the base until a read fails, and continues with an exact copy that has the same
// data. If none can, the keys up to the next readable one are a gap. A merge with history stops
// there; otherwise the remaining copies fill the gap with data of another time.

#include "storage/repair/state_merger.hpp"

#include "messages/feature_level.hpp"
#include "messages/proto/record.pb.h"
#include "storage/backup/restore_state.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/mvcc/store_summary.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <string_view>
#include <utility>

namespace troupe::mvcc {

namespace {

using storage::family;

/// Reads a range of one column family from whichever copy can show the next key.
class fallback_scan {
public:
  using visitor = std::function<void(std::string_view key, std::string_view value)>;
  using gap_visitor = std::function<void(const merge_gap&)>;

  /// @param at the revision at which `data` is read.
  fallback_scan(std::vector<const state_copy*> copies, std::int64_t at, merge_gap range)
      : copies_(std::move(copies)), at_(at), rest_(std::move(range)) {}

  void run(const visitor& visit, const gap_visitor& on_gap) {
    for (;;) {
      const auto before = rest_.begin;
      for (const auto* copy : copies_)
        if (read(*copy, rest_.begin, [&](std::string_view key, std::string_view value) {
              visit(key, value);
              rest_.begin.assign(key).push_back('\0');
              return true;
            }))
          return;
      if (rest_.begin != before)
        continue;
      const auto next = next_readable();
      on_gap({rest_.where, rest_.begin, next ? next : rest_.end});
      if (!next)
        return;
      rest_.begin = *next;
    }
  }

private:
  /// Returns false if the read fails. `from` is a copy, because `show` may change the original.
  bool read(const state_copy& copy, const std::string from, // NOLINT(*-unnecessary-value-param)
            const storage::read_view::shower& show) const try {
    if (rest_.where == family::data)
      return copy.view->visit_uncached(from, rest_.end, at_, show)
             == storage::read_view::found::yes;
    copy.view->visit(rest_.where, from, rest_.end, show);
    return true;
  } catch (const storage::read_error&) {
    return false;
  }

  bool can_read_from(const std::string& from) const {
    return from > rest_.begin && std::ranges::any_of(copies_, [&](const auto* copy) {
             return read(*copy, from, [](std::string_view, std::string_view) { return false; });
           });
  }

  /// If only a value is unreadable, returns the position after its key.
  std::optional<std::string> after_next_key() const {
    std::optional<std::string> after;
    for (auto copy : copies_ | std::views::transform([](const auto* each) { return *each; })) {
      copy.view = &copy.view->heads();
      if (rest_.where == family::data && !after)
        read(copy, rest_.begin, [&](std::string_view key, std::string_view) {
          after = std::string{key} + '\0';
          return false;
        });
    }
    return after;
  }

  /// Finds the lowest position from which a copy reads on: first the longest prefix of the failed
  /// position below which the damage ends, and then each further byte.
  std::optional<std::string> next_readable() const {
    if (auto after = after_next_key())
      return after;
    const std::string highest(16, '\xff');
    auto prefix = rest_.begin;
    while (!can_read_from(prefix + highest)) {
      if (prefix.empty())
        return std::nullopt;
      prefix.pop_back();
    }
    while (!can_read_from(prefix)) {
      prefix.push_back('\0');
      while (prefix.back() != '\xff' && !can_read_from(prefix + highest))
        prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
      if (prefix.ends_with(highest))
        break;
    }
    return rest_.end && prefix >= *rest_.end ? std::nullopt : std::optional{prefix};
  }

  const std::vector<const state_copy*> copies_;
  const std::int64_t at_;
  merge_gap rest_;
};

class state_merger {
public:
  state_merger(std::span<const state_copy> copies, storage::engine& to,
               const std::function<void()>& poll)
      : copies_(copies), base_(copies.front().state), to_(to), poll_(poll) {}

  std::vector<merge_gap> run(merge_scope scope) try {
    const auto level = copies_.front().feature_level;
    // First, because the level decides where large values go.
    backup::finish_restore(to_, {}, level);
    const bool has_history = scope == merge_scope::with_history;
    stops_at_gap_ = has_history;
    for (const auto where : {family::auth, family::member, family::meta, family::v2})
      copy_records({where});
    copy_records({family::lease, has_history ? "" : all_lease_keys().begin});
    if (has_history)
      copy_history();
    else
      copy_newest_keys();
    write(0);

    auto end = base_;
    if (base_.revision == state_copy::unknown_revision)
      end.revision = highest_revision_;
    digest_walk walk{to_.latest(), end.revision, digest_walk::scope::keys};
    for (; !walk.done(); poll_())
      walk.step(1000);
    const bool matches = base_.digest && base_.digest->keys == walk.result();
    const auto is_of_keys = [](const merge_gap& gap) { return gap.where == family::data; };
    if (matches && !has_history)
      std::erase_if(gaps_, is_of_keys);
    if (!matches && std::ranges::none_of(gaps_, is_of_keys))
      gaps_.push_back({family::data});
    end.digest = {.keys = walk.result(), .records = base_.digest.value_or(state_digest{}).records};
    backup::finish_restore(to_, end, level);
    return std::move(gaps_);
  } catch (const stopped&) {
    return std::move(gaps_);
  }

private:
  struct stopped : std::exception {};

  void add_gap(const merge_gap& gap) {
    if (!gaps_.empty() && gaps_.back().where == gap.where && gaps_.back().end == gap.begin)
      gaps_.back().end = gap.end;
    else
      gaps_.push_back(gap);
    if (stops_at_gap_)
      throw stopped{};
  }

  using filter = std::function<bool(const store_state&)>;

  /// Scans the first copy and the exact ones that pass `is_equal`, and fills gaps from the rest.
  void scan(const merge_gap& range, std::int64_t at, const filter& is_equal,
            const fallback_scan::visitor& visit) {
    std::vector<const state_copy*> equal;
    std::vector<const state_copy*> others;
    for (const auto& copy : copies_)
      (equal.empty() || (copy.is_exact && is_equal(copy.state)) ? equal : others).push_back(&copy);
    const auto take = [&](std::string_view key, std::string_view value) {
      visit(key, value);
      write(std::size_t{4} << 20);
    };
    fallback_scan{equal, at, range}.run(take, [&](const merge_gap& gap) {
      poll_();
      add_gap(gap);
      fallback_scan{others, at, gap}.run(take, [](const merge_gap&) {});
    });
  }

  void copy_records(const merge_gap& range) {
    const auto is_equal = [&](const store_state& other) {
      return other.applied == base_.applied
             || (other.digest && base_.digest && other.digest->records == base_.digest->records);
    };
    scan(range, 0, is_equal, [&](std::string_view key, std::string_view value) {
      if (range.where != family::meta
          || (key != state_key && key != storage::format_key
              && !is_member_local(family::meta, key)))
        batch_->put(range.where, key, value);
    });
  }

  static filter can_read(std::int64_t first, std::int64_t last) {
    return
      [=](const store_state& state) { return state.compacted <= first && last <= state.revision; };
  }

  key_head put_version(std::string_view key, std::string_view record) {
    key_head head;
    decode_head(record, head);
    batch_->put_version(key, head.mod_revision, record);
    highest_revision_ = std::max(highest_revision_, head.mod_revision);
    return head;
  }

  void copy_newest_keys() {
    std::set<std::int64_t> leases;
    scan({family::data}, base_.revision, can_read(base_.revision, base_.revision),
         [&](std::string_view key, std::string_view record) {
           if (const auto lease = put_version(key, record).lease; lease != lease_id{}) {
             batch_->put(family::lease, attachment_key(lease, key), {});
             leases.insert(lease.value);
           }
         });
    write(0);
    record::LeaseRecord lease;
    lease.set_ttl_seconds(3600);
    for (std::string unused; const auto id : leases) {
      lease.set_id(id);
      if (!to_.latest().get(family::lease, lease_key({id}), unused))
        batch_->put(family::lease, lease_key({id}), lease.SerializeAsString());
    }
  }

  void copy_history() {
    const auto floor = std::max<std::int64_t>(base_.compacted, 0);
    if (floor > 0)
      scan({family::data}, floor, can_read(floor, floor),
           [&](std::string_view key, std::string_view record) { put_version(key, record); });
    const merge_gap events{family::events, std::string{event_key{{floor, 0}}.view()},
                           std::string{event_key{{base_.revision + 1, 0}}.view()}};
    scan(events, 0, can_read(floor, base_.revision),
         [&](std::string_view key, std::string_view value) {
           batch_->put(family::events, key, value);
           const auto at = decode_event_key(key).main;
           const auto event = decode_event(value);
           if (at <= floor || !event.replaced.empty())
             return;
           if (event.kind == event_record::type::deletion)
             batch_->erase_version(event.key, at);
           else if (!copy_version(event.key, at))
             add_gap({family::data, std::string{event.key}, std::string{event.key} + '\0'});
         });
  }

  bool copy_version(std::string_view key, std::int64_t at) {
    return std::ranges::any_of(copies_, [&](const state_copy& copy) {
      try {
        std::string record;
        return copy.is_exact && can_read(at, at)(copy.state)
               && copy.view->get_version(key, at, record) == storage::read_view::found::yes
               && put_version(key, record).mod_revision == at;
      } catch (const storage::read_error&) {
        return false;
      }
    });
  }

  void write(std::size_t min_bytes) {
    if (batch_->empty() || batch_->bytes() < min_bytes)
      return;
    poll_();
    to_.write(*batch_);
    batch_->clear();
  }

  const std::span<const state_copy> copies_;
  const store_state base_;
  storage::engine& to_;
  const std::function<void()>& poll_;
  const std::unique_ptr<storage::write_batch> batch_ = to_.make_batch();
  std::vector<merge_gap> gaps_;
  bool stops_at_gap_ = false;
  std::int64_t highest_revision_ = 1;
};

} // namespace

state_copy state_copy::of(const storage::read_view& view) {
  try {
    if (std::string record; view.get(family::meta, state_key, record))
      return {&view, decode_state(record), storage::read_feature_level(view)};
  } catch (const storage::read_error&) { // NOLINT(bugprone-empty-catch): as for a missing record
  }
  return {&view, {.revision = unknown_revision}, supported_feature_level, false};
}

std::vector<merge_gap> merge_states(std::span<const state_copy> copies, storage::engine& to,
                                    merge_scope scope, const std::function<void()>& poll) {
  return state_merger{copies, to, poll}.run(scope);
}

} // namespace troupe::mvcc
