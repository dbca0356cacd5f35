#include "storage/requests/recovery.hpp"

#include "messages/ensure.hpp"
#include "messages/stamp.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/requests/lease_apply.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <set>

namespace troupe::apply {

namespace {

/// The default TTL of a session in etcd's client.
constexpr std::int64_t max_short_ttl_seconds = 60;

/// A clock gives an upper bound even for histories that this store has never seen, such as that of
/// an earlier restore of the same snapshot. It counts faster than a cluster writes on average, and
/// stays below 10^14 until 2056: Lua and other clients round longer numbers.
std::int64_t resumed_revision(std::int64_t highest_known, std::int64_t now_ms) {
  constexpr std::int64_t start_of_2025_ms = 1'735'689'600'000;
  constexpr std::int64_t revisions_per_ms = 100;
  constexpr std::int64_t margin_without_clock = 1'000'000'000;
  const auto by_clock = (now_ms - start_of_2025_ms) * revisions_per_ms;
  if (by_clock > highest_known)
    return by_clock;
  return highest_known + std::min(margin_without_clock, (INT64_MAX - highest_known) / 2);
}

/// The recipes name a key after its lease, whose ID they print in hexadecimal.
bool holds_recipe_lock(mvcc::lease_walk& walk, lease_id lease) {
  const auto suffix = fmt::format("/{:x}", lease.value);
  return std::ranges::any_of(walk.keys_of(lease, max_deleted_keys),
                             [&](const std::string& key) { return key.ends_with(suffix); });
}

std::vector<lease_id> leases_to_end(const mvcc::store& store, const record::Recovery& recovery) {
  const std::set<std::int64_t> lost{std::from_range, recovery.lost_leases()};
  std::vector<lease_id> result;
  auto walk = store.walk_leases();
  const auto all = mvcc::all_lease_keys();
  record::LeaseRecord lease;
  store.visit(storage::family::lease, all.begin, all.end, [&](auto, std::string_view bytes) {
    ensure(lease.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())),
           "a stored lease record is well formed");
    if (is_lease_over(lease, recovery.now_ms() - recovery.moment_ms()) || lost.contains(lease.id())
        || holds_recipe_lock(walk, {lease.id()}))
      result.push_back({lease.id()});
    return true;
  });
  return result;
}

void recover_v2(v2::tree& keys, const record::Recovery& recovery) {
  const auto index = static_cast<std::int64_t>(keys.history().index());
  keys.history().skip_to(static_cast<std::uint64_t>(resumed_revision(index, recovery.now_ms())));
  const auto until_ms =
    std::max(recovery.now_ms(), recovery.moment_ms() + (max_short_ttl_seconds * std::milli::den));
  for (bool is_due = true; is_due; is_due = keys.has_expiry_backlog())
    keys.expire(until_ms * std::micro::den);
}

} // namespace

bool is_lease_over(const record::LeaseRecord& lease, std::int64_t elapsed_ms) {
  const auto left_seconds =
    lease.remaining_ttl_seconds() > 0 ? lease.remaining_ttl_seconds() : lease.ttl_seconds();
  return lease.ttl_seconds() <= max_short_ttl_seconds
         || left_seconds <= elapsed_ms / std::milli::den;
}

void recover(mvcc::store& store, v2::tree& v2_keys, const record::Recovery& recovery,
             std::vector<lease_change>& changes) {
  const auto highest_known = std::max(store.revision(), recovery.highest_revision());
  if (!recovery.is_bumped() || store.revision() <= recovery.highest_revision())
    store.skip_to(resumed_revision(highest_known, recovery.now_ms()));
  store.set_stamp(encode_stamp(recovery.now_ms(), stamp::cause::expiry));
  const auto ended = leases_to_end(store, recovery);
  auto walk = store.walk_leases();
  for (const auto lease : ended)
    end_lease(store, lease, walk.keys_of(lease, SIZE_MAX - 1), changes);
  if (v2_keys.history().index() > 0)
    recover_v2(v2_keys, recovery);
}

} // namespace troupe::apply
