#include "apps/troupe-lab/cluster/fault.hpp"

#include "actors/sim/core/script_fields.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <random>
#include <ranges>

namespace troupe::lab_cluster {

using namespace std::literals;

const std::array<fault_type, 10> fault_types{{
  {"compacted_watch", 2s, false, 0,
   "Resume a watch after the last revision it saw. When it ends as compacted, replace all keys by "
   "a new read, and watch from that read's revision."},
  {"silent_connection", 0ms, false, 0,
   "Give each call a deadline, and detect a dead connection with gRPC keepalives or a watch's "
   "progress notifications."},
  {"unknown_outcome", 1s, false, 0,
   "A write that failed may have been applied: repeat it only if it is idempotent or guarded by a "
   "comparison, and reopen the watches of the closed connection."},
  {"lost_lease", 65s, false, 0,
   "When renewals fail for a whole TTL or report a TTL of 0, stop acting as the holder, grant a "
   "new lease and write its keys again. Guard a holder's writes by a comparison with its key."},
  {"new_leader", 2s, false, 1,
   "Use all endpoints, retry with backoff, and resume each watch after the last revision it saw."},
  {"stale_member", 3s, true, 3,
   "Read linearizably, let watches require a leader, and move to another endpoint after an error. "
   "Resume each watch after the last revision it saw."},
  {"no_quorum", 2s, true, 1,
   "Treat an error as no answer, never as a missing key, and keep retrying with backoff."},
  {"full_store", 2s, false, 0,
   "Check the result of each put and lease grant, and retry later after \"database space "
   "exceeded\"."},
  {"compaction", 0ms, false, 0,
   "A revision that you remember may be compacted at any time, also while connected. After that "
   "error, read the keys again."},
  {"one_lost_lease", 65s, false, 0,
   "Another client may take a lock or a leadership before you learn of its loss. Guard each write "
   "by a comparison with your key, check that key after a wait, and start over when a renewal "
   "reports a TTL of 0."},
}};

namespace {

std::vector<sim::script_field> fields_of(fault& one) {
  std::vector<sim::script_field> fields;
  if (one.type().lasts > 0ms)
    fields.emplace_back(sim::number_field("lasts", one.lasts, {.omitted = std::nullopt})).alias =
      "ms";
  if (one.type().has_member)
    fields.push_back(sim::number_field("member", one.member,
                                       {.most = member_count - 1,
                                        .omitted = std::nullopt,
                                        .word = "busiest",
                                        .word_value = busiest_member}));
  if (one.kind == fault_kind::one_lost_lease)
    fields.push_back(sim::number_field("lease", one.lease, {.omitted = std::nullopt}));
  if (one.kind == fault_kind::unknown_outcome)
    fields.push_back(sim::number_field("packet", one.packet));
  return fields;
}

} // namespace

fault_kind parse_kind(std::string_view name) {
  const auto known = std::views::transform(fault_types, &fault_type::name);
  return static_cast<fault_kind>(sim::index_of_name("fault", name, {known.begin(), known.end()}));
}

fault parse_fault(milliseconds at, const sim::script_entry& entry) {
  fault result{.at = at, .kind = parse_kind(entry.kind)};
  result.lasts = result.type().lasts;
  sim::read_fields(entry, fields_of(result));
  return result;
}

fault_script parse_script(std::string_view text) {
  return sim::parse_fault_script<fault>(text, parse_fault);
}

std::string describe(fault one) {
  return sim::print_fields(one.type().name, fields_of(one));
}

std::string print_script(const fault_script& faults) {
  std::string text;
  for (const auto& each : faults)
    text += fmt::format("{}{} {}", text.empty() ? "" : "; ", each.at.count(), describe(each));
  return text;
}

fault_script draw_faults(std::uint64_t seed, const std::vector<fault_kind>& kinds,
                         milliseconds span, milliseconds longest) {
  // The standard's distributions differ between libraries.
  std::mt19937_64 random{seed};
  const auto between = [&](milliseconds least, milliseconds most) {
    return least + (100ms * static_cast<int>(random() % (((most - least) / 100ms) + 1)));
  };
  fault_script result;
  std::vector<fault_kind> unused;
  for (auto at = between(100ms, 1500ms); at < span && !kinds.empty(); at += between(1s, 4s)) {
    if (unused.empty())
      unused = kinds;
    std::swap(unused[random() % unused.size()], unused.back());
    fault next{at, unused.back()};
    unused.pop_back();
    const auto& type = next.type();
    if (next.waits_for_leases())
      next.lasts = type.lasts;
    else if (random() % 6 < type.long_of_six)
      next.lasts = between(20s, 60s);
    else
      next.lasts = between(type.lasts / 2, type.lasts * 3 / 2);
    next.lasts = std::min(next.lasts, longest);
    if (type.has_member)
      next.member = std::min<std::size_t>(random() % (2 * member_count), busiest_member);
    next.lease = next.kind == fault_kind::one_lost_lease ? random() % 3 : 0;
    next.packet = next.kind == fault_kind::unknown_outcome ? random() % 5 : 0;
    if (random() % 2 == 0 && next.kind != fault_kind::compaction
        && std::ranges::count(kinds, fault_kind::compaction) > 0)
      result.push_back({at, fault_kind::compaction});
    result.push_back(next);
    at += next.planned_length();
  }
  return result;
}

} // namespace troupe::lab_cluster
