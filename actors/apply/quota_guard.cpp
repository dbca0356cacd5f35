#include "actors/apply/quota_guard.hpp"

#include "messages/command.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::apply {

namespace {

using troupepb::QuotaUsage;

constexpr int max_verdicts_per_entry = 256;
constexpr std::size_t max_reported_folders = 10'000;
constexpr std::size_t max_cheap_report_folders = 1'000;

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
  for (auto& [name, each] : folders_)
    each.applied = QuotaUsage::OPEN;
  change_quotas(*std::exchange(table_, applied.table));
  for (const auto& [name, verdict] : applied.verdicts)
    on_verdict(name, verdict);
  next_proposal_ = next_report_ = time_point::min();
  has_news_ = true;
}

void quota_guard::on_verdict(const std::string& name, quota::folder_state verdict) {
  auto& entry = *track(name, table_->quota_of(name), true);
  entry.second.applied = verdict;
  note_difference(entry);
  next_proposal_ = time_point::min();
  if (folders_.size() <= max_cheap_report_folders)
    next_report_ = time_point::min();
  has_news_ = true;
}

void quota_guard::note_difference(const folder_map::value_type& entry) {
  if (entry.second.wanted != entry.second.applied)
    to_propose_.insert(entry.first);
  else if (!to_propose_.empty())
    to_propose_.erase(entry.first);
}

void quota_guard::change_quotas(const quota::quota_table& before) {
  for (auto it = folders_.begin(); it != folders_.end();) {
    auto& [name, each] = *it;
    const auto* previous = std::exchange(each.quota, table_->quota_of(name));
    if (each.quota == nullptr) {
      to_propose_.erase(name);
      it = folders_.erase(it);
      continue;
    }
    if (each.quota->max_bytes() != previous->max_bytes())
      each.closes_at.reset();
    judge(*it++);
  }
  for (const auto& [prefix, added] : table_->quotas()) {
    if (before.quotas().contains(prefix))
      continue;
    to_scan_.insert(quota::head_of(prefix));
    next_scan_is_first_ = true;
    if (quota::head_of(prefix) == prefix)
      track(prefix, &added);
  }
  if (std::exchange(has_too_many_folders_, false))
    queue_scans();
}

void quota_guard::queue_scans() {
  for (const auto& [prefix, each] : table_->quotas())
    to_scan_.insert(quota::head_of(prefix));
}

auto quota_guard::track(std::string_view name, const troupepb::Quota* quota, bool is_required)
  -> folder_map::value_type* {
  if (const auto found = folders_.find(name); found != folders_.end())
    return &*found;
  if (is_required || folders_.size() < quota::max_folders || name == quota->prefix())
    return &*folders_.emplace(name, folder{.quota = quota, .floor = floor_}).first;
  has_too_many_folders_ = true;
  return nullptr;
}

void quota_guard::on(std::span<const mvcc::event> events, std::int64_t floor) {
  if (!table_->quotas().empty())
    for (const auto& change : events)
      for (const auto& [name, quota] : table_->folders_of(change.kv.key)) {
        has_news_ = true;
        if (auto* entry = track(name, quota)) {
          const auto added = usage_of(change);
          entry->second.usage += added;
          entry->second.recent += added;
          judge(*entry);
        }
      }
  if (std::exchange(floor_, floor) == floor)
    return;
  for (auto& entry : folders_)
    judge(entry);
  if (std::exchange(has_too_many_folders_, false))
    queue_scans();
}

void quota_guard::judge(folder_map::value_type& entry) {
  auto& [name, each] = entry;
  const auto& usage = each.usage;
  const auto max_bytes = each.quota->max_bytes();
  // The margin lets updates go on, with which Kubernetes begins a deletion. It starts from the live
  // bytes at the first refusal if those are more, because no compaction can remove them.
  if (max_bytes == 0 || usage.bytes < max_bytes)
    each.closes_at.reset();
  else if (!each.closes_at && each.applied != QuotaUsage::OPEN)
    each.closes_at = std::max(max_bytes, usage.bytes - usage.history_bytes) + (max_bytes / 4);
  const auto percent = percent_of(usage, *each.quota);
  each.wanted = percent >= 100 ? QuotaUsage::FULL : QuotaUsage::OPEN;
  if (each.closes_at && usage.bytes >= *each.closes_at)
    each.wanted = QuotaUsage::CLOSED;
  note_difference(entry);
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
  for (const auto& prefix : std::exchange(to_scan_, {})) {
    if (!scanning_.empty() && prefix.starts_with(scanning_.back()))
      continue;
    scanning_.push_back(prefix);
    for (auto& [name, each] : folders_under(prefix)) {
      each.recent = {};
      each.floor = floor_;
    }
  }
  return std::make_shared<quota::quota_scan>(std::move(state), table_, scanning_);
}

void quota_guard::on(const quota::scan_result& result) {
  has_too_many_folders_ |= result.has_too_many_folders;
  for (const auto& [name, usage] : result.folders)
    if (const auto* quota = table_->quota_of(name))
      track(name, quota);
  for (const auto& prefix : std::exchange(scanning_, {})) {
    const auto scanned = folders_under(prefix);
    for (auto it = scanned.begin(); it != scanned.end();) {
      auto& [name, each] = *it;
      const auto known_bytes = std::exchange(each.usage, each.recent).bytes;
      each.floor = result.floor;
      if (const auto found = result.folders.find(name); found != result.folders.end())
        each.usage += found->second;
      if (each.usage.bytes > known_bytes)
        each.closes_at.reset();
      judge(*it);
      const bool is_gone =
        each.usage.bytes == 0 && each.applied == QuotaUsage::OPEN && name != each.quota->prefix();
      it = is_gone ? folders_.erase(it) : std::next(it);
    }
  }
  scan_is_first_ = false;
  next_report_ = time_point::min();
  has_news_ = true;
}

std::optional<blob> quota_guard::take_proposal(time_point now) {
  if (to_propose_.empty() || now < next_proposal_)
    return std::nullopt;
  record::QuotaVerdicts command;
  for (const auto& name : to_propose_) {
    if (const auto& each = folders_.at(name);
        each.wanted > each.applied || !(scan_is_first_ || next_scan_is_first_)) {
      auto& verdict = *command.add_verdicts();
      verdict.set_folder(name);
      verdict.set_state(each.wanted);
    }
    if (command.verdicts_size() == max_verdicts_per_entry)
      break;
  }
  if (command.verdicts().empty())
    return std::nullopt;
  next_proposal_ = now + std::chrono::seconds{1};
  return encode_command(command_kind::quota_verdicts, command.SerializeAsString());
}

std::shared_ptr<const troupepb::ListQuotasResponse> quota_guard::take_report(time_point now) {
  if (now < next_report_ || !std::exchange(has_news_, false))
    return nullptr;
  next_report_ = now + std::chrono::seconds{1 + (folders_.size() / max_reported_folders)};
  const auto report = std::make_shared<troupepb::ListQuotasResponse>();
  report->set_measuring(scan_is_first_ || next_scan_is_first_);
  report->set_too_many_folders(has_too_many_folders_);
  for (const auto& [prefix, each] : table_->quotas())
    *report->add_quotas() = each;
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
    row.set_state(each.applied);
  }
  return report;
}

} // namespace troupe::apply
