#include "apps/troupectl/backup/discarded_history.hpp"

#include "apps/troupectl/backup/backup_clock.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/requests/recovery.hpp"

#include <set>

namespace troupe::ctl {

namespace {

std::set<std::int64_t> surviving_leases(const mvcc::store& store, std::int64_t elapsed_ms) {
  std::set<std::int64_t> result;
  const auto all = mvcc::all_lease_keys();
  record::LeaseRecord lease;
  store.visit(storage::family::lease, all.begin, all.end, [&](auto, std::string_view bytes) {
    if (lease.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))
        && !apply::is_lease_over(lease, elapsed_ms))
      result.insert(lease.id());
    return true;
  });
  return result;
}

} // namespace

record::Recovery describe_discarded(backup_files& files, const backup_catalog& catalog,
                                    const backup_moment& moment, std::uint64_t segment,
                                    const mvcc::store& restored) {
  record::Recovery result;
  const auto& newest = catalog.tail.header;
  result.set_highest_revision(newest.highest_revision());
  auto moment_ms =
    moment.by_revision ? moment.bases.back().first_time_ms() : moment.complete_until_ms;
  if (moment.by_revision && segment > moment.bases.back().first_segment())
    moment_ms = files.read_header(segment - 1).time_ms();
  // By the newest setting of the clock, which is the one that members are likely to have.
  result.set_moment_ms(wall_time_at(newest.clock(), newest.time_ms())
                       - (newest.time_ms() - moment_ms));

  auto leases = surviving_leases(restored, newest.time_ms() - moment_ms);
  const auto state = restored.snapshot();
  const auto note = [&](const mvccpb::KeyValue& put) {
    std::optional<mvcc::key_value> held;
    if (put.lease() != 0 && state->get(put.key(), state->revision(), held) == errc::none && held
        && held->lease.value != put.lease() && leases.erase(held->lease.value) > 0)
      result.add_lost_leases(held->lease.value);
  };
  if (!leases.empty())
    files.read_ahead(segment, catalog.tail.number);
  for (auto number = segment; number <= catalog.tail.number && !leases.empty(); ++number) {
    try {
      for (const auto& change : files.read_segment(number).changes())
        if (number > segment || change.revision() > moment.revision)
          for (const auto& event : change.events())
            note(event.kv());
    } catch (const backup_damaged&) {
      continue; // Damage after the moment must not prevent its restore.
    }
  }
  return result;
}

} // namespace troupe::ctl
