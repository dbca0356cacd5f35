#include "actors/runtime/load/load_report.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace troupe::metrics {

namespace {

void normalize_table(load_table& table, const load_figures& total) {
  std::map<std::string, troupepb::LoadEntry> sums;
  for (const auto& entry : table)
    add_figures(sums[entry.name()], figures_of(entry));
  std::vector<troupepb::LoadEntry*> rows;
  for (auto& [name, entry] : sums) {
    entry.set_name(name);
    rows.push_back(&entry);
  }
  // Each measure in turn moves its heaviest remaining rows to the front.
  auto kept_end = rows.begin();
  for (std::size_t measure = 0; measure < load_measures; ++measure) {
    const auto figure = [=](const auto* row) { return figures_of(*row)[measure]; };
    std::ranges::stable_sort(kept_end, rows.end(), std::greater{}, figure);
    for (int i = 0; i < max_reported_entries && kept_end != rows.end() && figure(*kept_end) > 0;
         ++i)
      ++kept_end;
  }
  rows.erase(kept_end, rows.end());
  std::ranges::stable_sort(rows, std::greater{},
                           [&](const auto* row) { return largest_share(figures_of(*row), total); });
  table.Clear();
  for (auto* row : rows)
    *table.Add() = std::move(*row);
}

} // namespace

load_figures figures_of(const troupepb::LoadEntry& entry) {
  return {entry.calls(), entry.bytes(), entry.keys_scanned(), entry.watch_events()};
}

void add_figures(troupepb::LoadEntry& entry, const load_figures& more) {
  const auto [calls, bytes, keys_scanned, watch_events] = more;
  entry.set_calls(entry.calls() + calls);
  entry.set_bytes(entry.bytes() + bytes);
  entry.set_keys_scanned(entry.keys_scanned() + keys_scanned);
  entry.set_watch_events(entry.watch_events() + watch_events);
}

double largest_share(const load_figures& part, const load_figures& whole) {
  double result = 0;
  for (std::size_t i = 0; i < load_measures; ++i)
    if (whole[i] > 0)
      result = std::max(result, static_cast<double>(part[i]) / static_cast<double>(whole[i]));
  return result;
}

std::array<load_table*, 4> tables_of(troupepb::LoadReport& report) {
  return {report.mutable_clients(), report.mutable_connections(), report.mutable_users(),
          report.mutable_prefixes()};
}

void normalize(troupepb::LoadReport& report) {
  for (auto* table : tables_of(report))
    normalize_table(*table, figures_of(report.total()));
  auto& slowest = *report.mutable_slowest();
  std::sort(slowest.begin(), slowest.end(),
            [](const auto& a, const auto& b) { return a.duration_us() > b.duration_us(); });
  while (slowest.size() > max_reported_requests)
    slowest.RemoveLast();
}

void merge_load(troupepb::LoadReport& cluster, troupepb::LoadReport member, std::string_view name) {
  for (auto& request : *member.mutable_slowest())
    request.set_member(std::string{name});
  // MergeFrom appends to tables, but overwrites numbers.
  member.set_period_ms(std::max(cluster.period_ms(), member.period_ms()));
  add_figures(*member.mutable_total(), figures_of(cluster.total()));
  cluster.MergeFrom(member);
  normalize(cluster);
}

} // namespace troupe::metrics
