#pragma once

#include "messages/proto/load.pb.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::metrics {

using load_table = google::protobuf::RepeatedPtrField<troupepb::LoadEntry>;

/// Calls, bytes, keys scanned and watch events.
inline constexpr std::size_t load_measures = 4;
using load_figures = std::array<std::uint64_t, load_measures>;

/// A table of a report keeps this many entries for each measure.
inline constexpr int max_reported_entries = 32;
inline constexpr int max_reported_requests = 10;

load_figures figures_of(const troupepb::LoadEntry& entry);

void add_figures(troupepb::LoadEntry& entry, const load_figures& more);

/// Returns the largest share that `part` has of any measure of `whole`.
double largest_share(const load_figures& part, const load_figures& whole);

/// Returns the clients, connections, users and prefixes.
std::array<load_table*, 4> tables_of(troupepb::LoadReport& report);

/// Sums the entries of equal name, sorts all tables and cuts them to their bounds.
void normalize(troupepb::LoadReport& report);

/// Adds the report of the member with this name to that of its cluster.
void merge_load(troupepb::LoadReport& cluster, troupepb::LoadReport member, std::string_view name);

} // namespace troupe::metrics
