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

template <class Visitor>
void visit_records(const mvcc::store& store, family where, std::string_view prefix, Visitor visit) {
  store.visit(where, prefix, mvcc::prefix_end(std::string{prefix}),
              [&](std::string_view key, std::string_view value) {
                visit(std::string{key.substr(prefix.size())}, std::string{value});
                return true;
              });
}

std::pair<std::int64_t, std::int64_t> limits_of(const troupepb::Quota* quota) {
  return quota != nullptr ? std::pair{quota->max_bytes(), quota->max_keys()}
                          : std::pair<std::int64_t, std::int64_t>{};
}

} // namespace

quota_store::quota_store(mvcc::store& store) : store_{store} {
  quota_table::quota_map quotas;
  visit_records(store, family::auth, record_prefix, [&](const auto& prefix, const auto& value) {
    ensure(quotas[prefix].ParseFromString(value), "a stored quota is well formed");
  });
  state_.table = std::make_shared<quota_table>(std::move(quotas));
  visit_records(store, family::meta, verdict_prefix, [&](const auto& folder, const auto& value) {
    auto& stored = state_.verdicts[folder];
    int state = 0;
    std::istringstream{value} >> state >> stored.margin_end_bytes >> stored.revision;
    stored.state = static_cast<folder_state>(state);
  });
}

std::string quota_store::apply(const troupepb::Quota& quota) {
  if (auto problem = problem_of(quota); !problem.empty())
    return problem;
  auto quotas = state_.table->quotas();
  const auto key = std::string{record_prefix} + quota.prefix();
  if (limits_of(&quota) == limits_of(nullptr)) {
    if (quotas.erase(quota.prefix()) == 0)
      return "no quota has this prefix";
    store_.erase(family::auth, key);
  } else {
    auto& stored = quotas[quota.prefix()] = quota;
    if (quotas.size() > max_quotas)
      return fmt::format("the cluster has {} quotas already; a * can replace many", max_quotas);
    stored.DiscardUnknownFields();
    store_.put(family::auth, key, stored.SerializeAsString());
  }
  const auto before = std::exchange(state_.table, std::make_shared<quota_table>(std::move(quotas)));
  for (auto it = state_.verdicts.begin(); it != state_.verdicts.end();)
    if (const auto folder = it++->first;
        limits_of(before->quota_of(folder)) != limits_of(state_.table->quota_of(folder)))
      set_verdict(folder, {});
  return {};
}

std::optional<verdict> quota_store::apply(const std::string& folder, const verdict& wanted) {
  const auto found = state_.verdicts.find(folder);
  const auto before = found != state_.verdicts.end() ? verdict{found->second} : verdict{};
  if (state_.table->quota_of(folder) == nullptr || wanted == before)
    return std::nullopt;
  set_verdict(folder, wanted);
  return before;
}

void quota_store::set_verdict(const std::string& folder, const verdict& wanted) {
  const auto key = std::string{verdict_prefix} + folder;
  if (wanted.state == QuotaUsage::OPEN) {
    state_.verdicts.erase(folder);
    store_.erase(family::meta, key);
    return;
  }
  state_.verdicts[folder] = {wanted, store_.revision()};
  auto value = std::to_string(wanted.state);
  if (wanted.margin_end_bytes != 0 || wanted.state == QuotaUsage::LIMITED)
    value += fmt::format(" {} {}", wanted.margin_end_bytes, store_.revision());
  store_.put(family::meta, key, value);
}

bool quota_store::refuses(const mvcc::source& before, const apply::write_set& writes) const {
  if (state_.verdicts.empty())
    return false;
  const bool can_drain = store_.feature_level() >= quota_drain_feature_level;
  auto puts = writes.puts;
  if (can_drain)
    puts.insert(puts.end(), writes.trial_puts.begin(), writes.trial_puts.end());
  std::map<std::string_view, folder_writes> folders;
  for (const auto* put : puts)
    for (const auto& [folder, quota] : state_.table->folders_of(put->key()))
      if (const auto found = state_.verdicts.find(folder); found != state_.verdicts.end())
        folders.try_emplace(folder, before, folder, found->second).first->second.add(*put);
  return std::ranges::any_of(folders, [&](const auto& each) {
    return each.second.has_refused_put() && !(can_drain && each.second.is_offset_by(writes));
  });
}

} // namespace troupe::quota
