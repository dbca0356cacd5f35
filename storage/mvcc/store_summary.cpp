#include "storage/mvcc/store_summary.hpp"

#include "messages/varint.hpp"
#include "storage/mvcc/event_sequence.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe::mvcc {

namespace {

constexpr std::uint64_t summary_format = 1;
/// An event counts as this much change besides its value, which bounds the events that a start
/// reads.
constexpr std::uint64_t event_weight_bytes = 1024;

void check_summary(bool usable) {
  if (!usable)
    throw storage::storage_error{errc::data_damaged, "the summary does not match the database"};
}

std::uint64_t take_summary_number(std::string_view& record) {
  std::uint64_t number = 0;
  check_summary(take_varint(record, number) && number <= INT64_MAX / 2);
  return number;
}

std::vector<count_index::bucket> decode_buckets(std::string_view record) {
  std::vector<count_index::bucket> buckets;
  for (std::string begin; !record.empty();) {
    const auto keys = static_cast<std::int64_t>(take_summary_number(record));
    const auto shared = take_summary_number(record);
    const auto rest = take_summary_number(record);
    check_summary(shared <= begin.size() && rest <= record.size());
    begin.erase(shared).append(record.substr(0, rest));
    record.remove_prefix(rest);
    check_summary(buckets.empty() ? begin.empty() : buckets.back().begin < begin);
    buckets.push_back({begin, keys, true});
  }
  check_summary(!buckets.empty());
  return buckets;
}

} // namespace

store_summary::store_summary(storage::engine& engine, count_index& counts,
                             const store_state& opened)
    : engine_(engine), counts_(counts) {
  try {
    load(opened);
  } catch (const storage::storage_error& failure) {
    if (failure.code() != errc::data_damaged)
      throw;
    // The store scans its keys instead.
    const auto stored = engine.stored_versions();
    changed_bytes_ = stored.bytes;
    measured_ = stored.count == 0 || opened.revision == 1;
  }
}

void store_summary::load(const store_state& opened) {
  std::string stored;
  check_summary(engine_.latest().get(storage::family::meta, summary_key, stored));
  std::string_view record = stored;
  check_summary(take_summary_number(record) == summary_format);
  const auto saved_at = static_cast<std::int64_t>(take_summary_number(record));
  const bool measured = take_summary_number(record) != 0;
  const storage::version_totals obsolete{take_summary_number(record), take_summary_number(record)};
  check_summary(saved_at >= opened.compacted && saved_at <= opened.revision);
  auto buckets = decode_buckets(record);

  event_sequence sequence{saved_at + 1, opened.compacted,
                          skipped_revisions::read(engine_.latest())};
  const auto count = [&](std::string_view key, std::string_view value) {
    check_summary(sequence.accept(decode_event_key(key)));
    changed_bytes_ += event_weight_bytes;
    const auto change = decode_event(value);
    if (change.kind == event_record::type::update)
      return true;
    auto& keys =
      std::prev(std::ranges::upper_bound(buckets, change.key, {}, &count_index::bucket::begin))
        ->keys;
    keys += change.kind == event_record::type::create ? 1 : -1;
    check_summary(keys >= 0);
    return true;
  };
  engine_.latest().visit(storage::family::events, event_key{{saved_at + 1, 0}}.view(), std::nullopt,
                         count);
  check_summary(sequence.complete_through(opened.revision));

  counts_.restore(std::move(buckets));
  saved_revision_ = saved_at;
  saved_bytes_ = stored.size();
  measured_ = measured;
  if (measured)
    obsolete_at_open_ = obsolete_ = obsolete;
}

std::string store_summary::encode(std::int64_t revision) const {
  std::string record;
  const auto append = [&](std::uint64_t number) { append_varint(number, record); };
  append(summary_format);
  append(static_cast<std::uint64_t>(revision));
  append(measured_ ? 1 : 0);
  append(obsolete_.count);
  append(obsolete_.bytes);
  std::string_view previous;
  counts_.visit([&](const count_index::bucket& each) {
    const auto shared =
      static_cast<std::size_t>(std::ranges::mismatch(previous, each.begin).in1 - previous.begin());
    append(static_cast<std::uint64_t>(each.keys));
    append(shared);
    append(each.begin.size() - shared);
    record.append(each.begin, shared);
    previous = each.begin;
  });
  return record;
}

void store_summary::on_measured(const storage::version_totals& obsolete) {
  const std::lock_guard lock{mutex_};
  obsolete_ += obsolete;
  measured_ = true;
  outdated_ = true;
}

void store_summary::on_reclaimed(const storage::version_totals& removed) {
  const std::lock_guard lock{mutex_};
  obsolete_.count -= std::min(obsolete_.count, removed.count);
  obsolete_.bytes -= std::min(obsolete_.bytes, removed.bytes);
  outdated_ = true;
}

void store_summary::on_commit(const store_state& state, std::span<const event> events,
                              const storage::version_totals& obsoleted) {
  constexpr std::uint64_t min_changed_bytes = std::uint64_t{16} << 20;
  constexpr std::uint64_t changed_per_saved_byte = 256;
  // A restart forgets the versions that became obsolete since the summary.
  constexpr std::uint64_t obsolete_weight = 4;
  std::unique_lock lock{mutex_};
  obsolete_ += obsoleted;
  changed_bytes_ += obsoleted.bytes * obsolete_weight;
  for (const auto& each : events)
    changed_bytes_ += event_weight_bytes + each.kv.value.size();
  const bool due =
    changed_bytes_ >= std::max(min_changed_bytes, saved_bytes_ * changed_per_saved_byte)
    || (saved_revision_ > 0 && (outdated_ || saved_revision_ < state.compacted));
  if (!due || !counts_.keys())
    return;
  const auto record = encode(state.revision);
  saved_revision_ = state.revision;
  saved_bytes_ = record.size();
  changed_bytes_ = 0;
  outdated_ = false;
  lock.unlock();
  const auto batch = engine_.make_batch();
  batch->put(storage::family::meta, summary_key, record);
  engine_.write(*batch);
}

} // namespace troupe::mvcc
