#include "actors/apply/quota_guard.hpp"

#include "messages/command.hpp"
#include "messages/proto/record.pb.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::apply {

namespace {

using troupepb::QuotaUsage;

constexpr int max_verdicts_per_entry = 256;
constexpr std::size_t max_reported_folders = 10'000;
constexpr std::size_t max_cheap_report_rows = 500;

std::int64_t percent_of(const quota::folder_usage& usage, const troupepb::Quota& limits) {
  const auto share = [](std::int64_t used, std::int64_t limit) {
    return limit > 0 ? std::max<std::int64_t>(used, 0) * 100 / limit : 0;
  };
  return std::max(share(usage.bytes, limits.max_bytes()), share(usage.keys, limits.max_keys()));
}

quota::folder_usage usage_of(const mvcc::event& change) {
  const auto bytes = static_cast<std::int64_t>(change.kv.key.size() + change.kv.value.size());
  const auto replaced = static_cast<std::int64_t>(change.replaced_bytes);
  if (change.kind == mvcc::event::type::deletion)
    return {-1, bytes, replaced + bytes};
  return {replaced == 0 ? 1 : 0, bytes, replaced};
}

} // namespace

void quota_guard::on(const quota::quota_state& applied) {
  for (const auto& each : applied.quotas)
    on_quota(each);
  for (const auto& [name, verdict] : applied.verdicts)
    on_verdict(name, verdict);
}

void quota_guard::on_verdict(const std::string& name, const quota::verdict& verdict) {
  auto& entry = *track(name, table_.quota_of(name), true);
  entry.second.applied = verdict;
  if (verdict.margin_end_bytes != 0)
    entry.second.margin_end_bytes = 0;
  judge(entry);
  next_proposal_ = time_point::min();
  report_soon();
}

void quota_guard::on_quota(const troupepb::Quota& changed) {
  const auto& prefix = changed.prefix();
  const auto head = quota::head_of(prefix);
  std::vector<std::pair<folder_map::iterator, std::int64_t>> old_max_bytes;
  const auto affected = folders_under(head);
  for (auto it = affected.begin(); it != affected.end(); ++it) {
    old_max_bytes.emplace_back(it, it->second.quota->max_bytes());
    if (--folder_counts_[it->second.quota] == 0)
      folder_counts_.erase(it->second.quota);
  }
  const bool is_new = !table_.quotas().contains(prefix);
  table_.set(changed);
  for (const auto& [it, max_bytes] : old_max_bytes) {
    auto& [name, each] = *it;
    each.quota = table_.quota_of(name);
    if (each.quota == nullptr) {
      to_propose_.erase(name);
      folders_.erase(it);
      continue;
    }
    ++folder_counts_[each.quota];
    if (each.quota->max_bytes() != max_bytes)
      each.margin_end_bytes = 0;
    judge(*it);
  }
  if (is_new) {
    to_scan_.insert(head);
    next_scan_is_first_ = true;
    if (head == prefix)
      track(prefix, &table_.quotas().at(prefix));
  }
  recheck_overflows();
  next_proposal_ = time_point::min();
  report_soon();
}

void quota_guard::report_soon() {
  next_report_ = earliest_report_;
  has_news_ = true;
}

void quota_guard::recheck_overflows() {
  for (const auto& prefix : std::exchange(overflows_, {})) {
    to_scan_.insert(quota::head_of(prefix));
    rechecked_overflows_.insert(prefix);
  }
}

auto quota_guard::track(std::string_view name, const troupepb::Quota* quota, bool is_required)
  -> folder_map::value_type* {
  if (const auto found = folders_.find(name); found != folders_.end())
    return &*found;
  auto& count = folder_counts_[quota];
  if (count >= quota::max_folders && !is_required) {
    overflows_.insert(quota->prefix());
    return nullptr;
  }
  ++count;
  return &*folders_.emplace(name, folder{.quota = quota, .floor = floor_}).first;
}

void quota_guard::on(std::span<const mvcc::event> events, std::int64_t floor) {
  if (!table_.quotas().empty())
    for (const auto& change : events) {
      has_news_ = true;
      for (const auto& [name, quota] : table_.folders_of(change.kv.key))
        if (auto* entry = track(name, quota)) {
          const auto added = usage_of(change);
          entry->second.usage += added;
          entry->second.recent += added;
          judge(*entry);
        }
    }
  if (floor == floor_)
    return;
  floor_ = floor;
  for (auto& entry : folders_)
    judge(entry);
  recheck_overflows();
  report_soon();
}

void quota_guard::judge(folder_map::value_type& entry) {
  auto& [name, each] = entry;
  const auto& usage = each.usage;
  const auto max_bytes = each.quota->max_bytes();
  auto& end = each.margin_end_bytes;
  // The margin begins with the first refusal, so the writes that were in flight do not use it up.
  if (max_bytes == 0 || usage.bytes < max_bytes)
    end = 0;
  else if (end == 0 && each.applied.margin_end_bytes != 0)
    end = std::max(each.applied.margin_end_bytes, quota::margin_end(max_bytes, 0));
  else if (end == 0 && each.applied.state != QuotaUsage::OPEN)
    end = quota::margin_end(max_bytes, usage.bytes - usage.history_bytes);
  const auto percent = percent_of(usage, *each.quota);
  each.wanted = {percent >= 100 ? QuotaUsage::FULL : QuotaUsage::OPEN, end};
  if (end != 0 && usage.bytes >= end)
    each.wanted.state =
      usage.bytes / quota::closing_factor < end ? QuotaUsage::LIMITED : QuotaUsage::CLOSED;
  if (each.wanted != each.applied)
    to_propose_.insert(name);
  else if (!to_propose_.empty())
    to_propose_.erase(name);
  // A scan must free a share of what it reads, unless the folder is near its limit.
  if (each.floor < floor_ && usage.history_bytes > 0
      && (usage.history_bytes >= usage.bytes / 32 || percent >= 75)) {
    each.floor = floor_;
    to_scan_.insert(name);
  }
}

auto quota_guard::folders_under(const std::string& prefix)
  -> std::ranges::subrange<folder_map::iterator> {
  const auto range = mvcc::key_range::with_prefix(prefix);
  return {folders_.lower_bound(prefix),
          range.end ? folders_.lower_bound(*range.end) : folders_.end()};
}

std::shared_ptr<quota::quota_scan>
quota_guard::start_scan(std::shared_ptr<const mvcc::pinned> state) {
  scan_is_first_ = std::exchange(next_scan_is_first_, false);
  for (const auto& prefix : std::exchange(to_scan_, {}))
    if (scanning_.empty() || !prefix.starts_with(scanning_.back()))
      scanning_.push_back(prefix);
  auto scan = std::make_shared<quota::quota_scan>(std::move(state), table_, scanning_);
  for (const auto& prefix : scanning_)
    for (auto& [name, each] : folders_under(prefix)) {
      each.recent = {};
      each.floor = floor_;
      scan->require(name);
    }
  return scan;
}

void quota_guard::on(const quota::scan_result& result) {
  for (const auto& prefix : std::exchange(scanning_, {}))
    take_figures(prefix, result);
  // New folders come last, so that they can take the places of those that are gone.
  for (const auto& [name, usage] : result.folders)
    if (const auto* quota = table_.quota_of(name);
        quota != nullptr && usage.bytes > 0 && !folders_.contains(name))
      if (auto* entry = track(name, quota)) {
        entry->second.usage = usage;
        entry->second.floor = result.floor;
        judge(*entry);
      }
  overflows_.insert(result.overflowing_quotas.begin(), result.overflowing_quotas.end());
  std::erase_if(rechecked_overflows_,
                [this](const auto& prefix) { return !to_scan_.contains(quota::head_of(prefix)); });
  scan_is_first_ = false;
  report_soon();
}

void quota_guard::take_figures(const std::string& prefix, const quota::scan_result& result) {
  const bool is_partial = result.unreadable_prefixes.contains(prefix);
  const auto scanned = folders_under(prefix);
  for (auto it = scanned.begin(); it != scanned.end();) {
    auto& [name, each] = *it;
    auto measured = each.recent;
    if (const auto found = result.folders.find(name); found != result.folders.end())
      measured += found->second;
    if (measured.bytes > each.usage.bytes)
      each.margin_end_bytes = 0;
    if (!is_partial || measured.bytes > each.usage.bytes)
      each.usage = measured;
    each.floor = result.floor;
    judge(*it);
    const bool is_gone =
      each.usage.bytes == 0 && each.applied == quota::verdict{} && name != each.quota->prefix();
    folder_counts_[each.quota] -= is_gone ? 1 : 0;
    it = is_gone ? folders_.erase(it) : std::next(it);
  }
}

std::optional<blob> quota_guard::take_proposal(time_point now) {
  if (to_propose_.empty() || now < next_proposal_)
    return std::nullopt;
  record::QuotaVerdicts command;
  for (const auto& name : to_propose_) {
    if (const auto& each = folders_.at(name);
        !is_measuring()
        || quota::strictness(each.wanted.state) > quota::strictness(each.applied.state)) {
      auto& verdict = *command.add_verdicts();
      verdict.set_folder(name);
      verdict.set_state(each.wanted.state);
      verdict.set_margin_end_bytes((is_measuring() ? each.applied : each.wanted).margin_end_bytes);
    }
    if (command.verdicts_size() == max_verdicts_per_entry)
      break;
  }
  if (command.verdicts().empty())
    return std::nullopt;
  next_proposal_ = now + std::chrono::seconds{1};
  return encode_command(command_kind::quota_verdicts, command.SerializeAsString());
}

std::shared_ptr<const troupepb::ListQuotasResponse>
quota_guard::take_report(time_point now, std::int64_t revision) {
  if (now < next_report_ || !std::exchange(has_news_, false))
    return nullptr;
  next_report_ = now + std::chrono::seconds{1 + (folders_.size() / max_reported_folders)};
  earliest_report_ = std::min(
    next_report_, now
                    + std::chrono::milliseconds{
                      10 * ((folders_.size() + table_.quotas().size()) / max_cheap_report_rows)});
  const auto report = std::make_shared<troupepb::ListQuotasResponse>();
  report->set_measuring(is_measuring());
  report->set_revision(scanning_.empty() && to_scan_.empty() && to_propose_.empty() ? revision
                                                                                    : -1);
  for (const auto& [prefix, each] : table_.quotas()) {
    *report->add_quotas() = each;
    if (overflows_.contains(prefix) || rechecked_overflows_.contains(prefix))
      report->add_overflowing_quotas(prefix);
  }
  std::vector<std::pair<std::int64_t, const folder_map::value_type*>> ranking;
  ranking.reserve(folders_.size());
  for (const auto& entry : folders_)
    ranking.emplace_back(percent_of(entry.second.usage, *entry.second.quota), &entry);
  std::ranges::stable_sort(ranking, std::greater{}, [](const auto& each) { return each.first; });
  for (const auto& [percent, entry] : ranking | std::views::take(max_reported_folders)) {
    const auto& [name, each] = *entry;
    auto& row = *report->add_folders();
    row.set_folder(name);
    *row.mutable_quota() = *each.quota;
    row.set_keys(std::max<std::int64_t>(each.usage.keys, 0));
    row.set_bytes(each.usage.bytes);
    row.set_history_bytes(each.usage.history_bytes);
    row.set_percent(percent);
    row.set_state(each.applied.state);
  }
  return report;
}

} // namespace troupe::apply
