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

const std::array<fault_type, 8> fault_types{{
  {"compacted_watch", 500ms, false,
   "When a watch ends as compacted, read the keys again and watch from that read's revision."},
  {"silent_connection", 0ms, false,
   "Give each call a deadline, and detect a dead connection with gRPC keepalives or a watch's "
   "progress notifications."},
  {"unknown_outcome", 1s, false,
   "A write that failed may have been applied: repeat it only if it is idempotent or guarded by a "
   "comparison, and reopen the watches of the closed connection."},
  {"lost_lease", 65s, false,
   "When renewals fail for a whole TTL or report a TTL of 0, stop acting as the holder, grant a "
   "new lease and write its keys again."},
  {"new_leader", 2s, false,
   "Use all endpoints, retry with backoff, and resume each watch after the last revision it saw."},
  {"stale_member", 3s, true,
   "Read linearizably, let watches require a leader, and move to another endpoint after an error."},
  {"no_quorum", 2s, true,
   "Treat an error as no answer, never as a missing key, and keep retrying with backoff."},
  {"full_store", 2s, false,
   "Check the result of each put and lease grant, and retry later after \"database space "
   "exceeded\"."},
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
  return fmt::format("{}{}{}", type.name,
                     type.lasts > 0ms ? fmt::format(" ms={}", one.lasts.count()) : "",
                     type.has_member ? fmt::format(" member={}", one.member) : "");
}

std::string print_script(const fault_script& faults) {
  std::string text;
  for (const auto& each : faults)
    text += fmt::format("{}{} {}", text.empty() ? "" : "; ", each.at.count(), describe(each));
  return text;
}

fault_script draw_faults(std::uint64_t seed, const std::vector<fault_kind>& kinds,
                         milliseconds span) {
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
    auto& next = result.emplace_back(fault{at, unused.back()});
    unused.pop_back();
    const auto usual = next.type().lasts;
    next.lasts = next.kind == fault_kind::lost_lease ? usual : between(usual / 2, usual * 3 / 2);
    next.member = next.type().has_member ? random() % member_count : 0;
    at += next.planned_length();
  }
  return result;
}

} // namespace troupe::lab_cluster
