#pragma once

#include "messages/blob.hpp"
#include "messages/clock.hpp"
#include "storage/mvcc/event.hpp"
#include "storage/quota/quota_scan.hpp"
#include "storage/quota/quota_store.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace troupe::apply {

/// Measures the folders that have a quota, and decides on their verdicts. Every member measures, so
/// a new leader continues at once. Pure: no I/O, no clock.
///
/// A folder is scanned once, and then grows by its events. It shrinks only by a compaction, after
/// which it is scanned again if that could make a difference.
class quota_guard {
public:
  /// Takes the quotas and verdicts of the store. @pre it has none yet.
  void on(const quota::quota_state& applied);
  void on_quota(const troupepb::Quota& changed);
  void on_verdict(const std::string& name, const quota::verdict& verdict);

  /// @param floor the compaction revision after the events.
  void on(std::span<const mvcc::event> events, std::int64_t floor);

  bool wants_scan() const {
    return scanning_.empty() && !to_scan_.empty();
  }

  /// @param state is as of the last events. @pre wants_scan().
  std::shared_ptr<quota::quota_scan> start_scan(std::shared_ptr<const mvcc::pinned> state);
  void on(const quota::scan_result& result);

  /// For the leader: returns the verdicts that differ from the applied ones, as a command. Returns
  /// the next one only after verdicts were applied, or after a second.
  std::optional<blob> take_proposal(time_point now);

  /// Returns the figures if they are due: after a second, or more with very many folders, and
  /// sooner after a scan, a compaction, a quota or a verdict: at once if the folders are few.
  /// @param revision that of the last events.
  std::shared_ptr<const troupepb::ListQuotasResponse> take_report(time_point now,
                                                                  std::int64_t revision);

private:
  struct folder {
    const troupepb::Quota* quota = nullptr;
    quota::folder_usage usage = {};
    /// Since its last scan began.
    quota::folder_usage recent = {};
    /// The compaction revision that `usage` accounts for.
    std::int64_t floor = 0;
    /// As in a verdict, but also below the feature level that stores it.
    std::int64_t margin_end_bytes = 0;
    quota::verdict wanted = {};
    quota::verdict applied = {};
  };

  using folder_map = std::map<std::string, folder, std::less<>>;

  void report_soon();
  /// Returns null if the quota has too many folders, unless `is_required`.
  folder_map::value_type* track(std::string_view name, const troupepb::Quota* quota,
                                bool is_required = false);
  /// Returns the folders that start with `prefix`.
  std::ranges::subrange<folder_map::iterator> folders_under(const std::string& prefix);
  void judge(folder_map::value_type& entry);
  /// Replaces the figures of the folders that start with a prefix that was scanned.
  void take_figures(const std::string& prefix, const quota::scan_result& result);
  /// Finds the folders that there was no room for.
  void recheck_overflows();

  bool is_measuring() const {
    return scan_is_first_ || next_scan_is_first_;
  }

  quota::quota_table table_;
  folder_map folders_;
  /// For lookups only.
  std::map<const troupepb::Quota*, std::size_t> folder_counts_;
  /// The folders whose verdict differs from the wanted one.
  std::set<std::string> to_propose_;
  std::int64_t floor_ = 0;
  std::set<std::string> to_scan_;
  /// The prefixes of the scan in progress.
  std::vector<std::string> scanning_;
  /// The next scan, or the one in progress, is the first for a quota. Until it has ended, the
  /// figures may be too low, so no folder is opened.
  bool next_scan_is_first_ = false;
  bool scan_is_first_ = false;
  /// The prefixes of the quotas with a folder that there was no room for. They move to the second
  /// set while a scan checks whether that still holds.
  std::set<std::string> overflows_;
  std::set<std::string> rechecked_overflows_;
  time_point next_proposal_ = time_point::min();
  time_point next_report_ = time_point::min();
  /// Limits the reports to a small share of the applier's time.
  time_point earliest_report_ = time_point::min();
  bool has_news_ = true;
};

} // namespace troupe::apply
