#include "storage/quota/quota_store.hpp"

#include "messages/ensure.hpp"
#include "messages/feature_level.hpp"
#include "storage/quota/folder_writes.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <sstream>
#include <utility>

namespace troupe::quota {

namespace {

using storage::family;
using troupepb::QuotaUsage;

/// In the `meta` family, which a restore drops.
constexpr std::string_view verdict_prefix = "verdict/";

void visit_records(const auto& view, family where, std::string_view prefix, const auto& visit) {
  view.visit(where, prefix, mvcc::prefix_end(std::string{prefix}),
             [&](std::string_view key, std::string_view value) {
               visit(std::string{key.substr(prefix.size())}, std::string{value});
               return true;
             });
}

quota_list read_quotas(const auto& view) {
  quota_list quotas;
  visit_records(view, family::auth, record_prefix, [&](const auto&, const auto& value) {
    ensure(quotas.Add()->ParseFromString(value), "a stored quota is well formed");
  });
  return quotas;
}

} // namespace

quota_list stored_quotas(const storage::read_view& view) {
  return read_quotas(view);
}

quota_store::quota_store(mvcc::store& store) : store_{store}, table_{read_quotas(store)} {
  visit_records(store, family::meta, verdict_prefix, [&](const auto& folder, const auto& value) {
    auto& stored = verdicts_[folder];
    int state = 0;
    std::istringstream{value} >> state >> stored.margin_end_bytes >> stored.revision;
    stored.state = static_cast<folder_state>(state);
  });
}

quota_state quota_store::state() const {
  quota_state result{.verdicts = verdicts_};
  for (const auto& [prefix, each] : table_.quotas())
    *result.quotas.Add() = each;
  return result;
}

std::expected<std::vector<std::string>, std::string> quota_store::apply(troupepb::Quota quota) {
  if (auto problem = problem_of(quota); !problem.empty())
    return std::unexpected{std::move(problem)};
  const auto key = std::string{record_prefix} + quota.prefix();
  const bool removes = limits_of(&quota) == limits_of(nullptr);
  const bool is_new = !table_.quotas().contains(quota.prefix());
  if (is_new && removes)
    return std::unexpected{"no quota has this prefix"};
  if (is_new && table_.quotas().size() >= max_quotas)
    return std::unexpected{
      fmt::format("the cluster has {} quotas already; a * can replace many", max_quotas)};
  quota.DiscardUnknownFields();
  if (removes)
    store_.erase(family::auth, key);
  else
    store_.put(family::auth, key, quota.SerializeAsString());
  const auto head = head_of(quota.prefix());
  std::map<std::string, decltype(limits_of(nullptr))> before;
  for (auto it = verdicts_.lower_bound(head); it != verdicts_.end() && it->first.starts_with(head);
       ++it)
    before[it->first] = limits_of(table_.quota_of(it->first));
  table_.set(quota);
  std::vector<std::string> opened;
  for (const auto& [folder, limits] : before)
    if (limits != limits_of(table_.quota_of(folder)))
      set_verdict(opened.emplace_back(folder), {});
  return opened;
}

std::optional<verdict> quota_store::apply(const std::string& folder, const verdict& wanted) {
  const auto found = verdicts_.find(folder);
  const auto before = found != verdicts_.end() ? verdict{found->second} : verdict{};
  if (table_.quota_of(folder) == nullptr || wanted == before)
    return std::nullopt;
  set_verdict(folder, wanted);
  return before;
}

void quota_store::set_verdict(const std::string& folder, const verdict& wanted) {
  const auto key = std::string{verdict_prefix} + folder;
  if (wanted.state == QuotaUsage::OPEN) {
    verdicts_.erase(folder);
    store_.erase(family::meta, key);
    return;
  }
  verdicts_[folder] = {wanted, store_.revision()};
  auto value = std::to_string(wanted.state);
  if (wanted.margin_end_bytes != 0 || wanted.state == QuotaUsage::LIMITED)
    value += fmt::format(" {} {}", wanted.margin_end_bytes, store_.revision());
  store_.put(family::meta, key, value);
}

bool quota_store::refuses(const mvcc::source& before, const apply::write_set& writes) const {
  if (verdicts_.empty())
    return false;
  const bool can_drain = store_.feature_level() >= quota_drain_feature_level;
  auto puts = writes.puts;
  if (can_drain)
    puts.insert(puts.end(), writes.trial_puts.begin(), writes.trial_puts.end());
  std::map<std::string_view, folder_writes> folders;
  for (const auto* put : puts)
    for (const auto& [folder, quota] : table_.folders_of(put->key()))
      if (const auto found = verdicts_.find(folder); found != verdicts_.end())
        folders.try_emplace(folder, before, folder, found->second).first->second.add(*put);
  return std::ranges::any_of(folders, [&](const auto& each) {
    return each.second.has_refused_put() && !(can_drain && each.second.is_offset_by(writes));
  });
}

} // namespace troupe::quota
