#include "apps/troupe-lab/cluster/fault.hpp"

#include "actors/cli/value_text.hpp"
#include "actors/sim/core/script_text.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <random>
#include <stdexcept>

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

constexpr std::uint64_t max_milliseconds = 86'400'000;

std::uint64_t number_of(std::string_view what, std::string_view text, std::uint64_t most) {
  const auto number = cli::parse_number<std::uint64_t>(text);
  if (!number || *number > most)
    throw std::invalid_argument{
      fmt::format("{} must be a number from 0 to {}, not {:?}", what, most, text)};
  return *number;
}

} // namespace

fault_kind parse_kind(std::string_view name) {
  std::vector<std::string_view> names;
  for (const auto& type : fault_types) {
    if (type.name == name)
      return static_cast<fault_kind>(names.size());
    names.push_back(type.name);
  }
  throw std::invalid_argument{
    fmt::format("unknown fault {:?}; the faults are {}", name, fmt::join(names, ", "))};
}

fault parse_fault(std::string_view name, std::span<const std::string_view> fields) {
  fault result{.kind = parse_kind(name)};
  const auto& type = result.type();
  result.lasts = type.lasts;
  for (const auto field : fields) {
    if (field.starts_with("ms=") && type.lasts > 0ms)
      result.lasts = milliseconds{number_of("ms", field.substr(3), max_milliseconds)};
    else if (field == "member=busiest" && type.has_member)
      result.member = busiest_member;
    else if (field.starts_with("lease=") && result.kind == fault_kind::one_lost_lease)
      result.lease = number_of("lease", field.substr(6), UINT32_MAX);
    else if (field.starts_with("packet=") && result.kind == fault_kind::unknown_outcome)
      result.packet = number_of("packet", field.substr(7), UINT32_MAX);
    else if (field.starts_with("member=") && type.has_member)
      result.member = number_of("member", field.substr(7), member_count - 1);
    else
      throw std::invalid_argument{
        fmt::format("{} has no field {:?}; write it as \"{}\"", name, field, describe(result))};
  }
  return result;
}

fault_script parse_script(std::string_view text) {
  fault_script result;
  sim::for_each_script_entry(text, [&](const sim::script_entry& entry) {
    const milliseconds at{number_of("a fault's time in ms", entry.at, max_milliseconds)};
    result.emplace_back(parse_fault(entry.kind, entry.fields)).at = at;
  });
  std::ranges::stable_sort(result, {}, &fault::at);
  return result;
}

std::string describe(const fault& one) {
  const auto& type = one.type();
  std::string text{type.name};
  if (type.lasts > 0ms)
    text += fmt::format(" ms={}", one.lasts.count());
  if (type.has_member)
    text += " member=" + (one.member == busiest_member ? "busiest" : std::to_string(one.member));
  if (one.kind == fault_kind::one_lost_lease)
    text += fmt::format(" lease={}", one.lease);
  if (one.packet > 0)
    text += fmt::format(" packet={}", one.packet);
  return text;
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
