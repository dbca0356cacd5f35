#include "apps/troupectl/undo/quota_forecast.hpp"

#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/quota/fetch_quotas.hpp"
#include "storage/quota/verdict.hpp"

#include <algorithm>
#include <ostream>
#include <utility>

namespace troupe::ctl {

quota_forecast::quota_forecast(const troupepb::ListQuotasResponse& quotas, bool after_compaction,
                               size_reader size_of)
    : table_{quotas.quotas()}, size_of_{std::move(size_of)} {
  for (const auto& each : quotas.folders()) {
    const auto live_bytes = each.bytes() - each.history_bytes();
    folders_[each.folder()] = {each.keys(), after_compaction ? live_bytes : each.bytes(),
                               live_bytes,
                               !after_compaction && each.state() > troupepb::QuotaUsage::FULL};
  }
}

void quota_forecast::add(std::span<const undo_step> steps) {
  std::map<std::string, folder> added;
  for (const auto& step : steps)
    for (const auto& [name, limits] : table_.folders_of(step.kv().key())) {
      auto& sum = added[std::string{name}];
      sum.keys += step.type() == undo_step::DELETE ? -1 : step.kv().mod_revision() == 0 ? 1 : 0;
      sum.bytes += std::ssize(step.kv().key()) + std::ssize(step.kv().value());
    }
  for (const auto& step : steps)
    for (const auto& [view, limits] : table_.folders_of(step.kv().key()))
      if (const std::string name{view}; refusing_folder_.empty() && step.type() == undo_step::PUT
                                        && refuses(folders_[name], *limits, step, added[name].keys))
        refusing_folder_ = name;
  for (const auto& [name, sum] : added) {
    folders_[name].keys += sum.keys;
    folders_[name].bytes += sum.bytes;
  }
}

bool quota_forecast::refuses(const folder& usage, const troupepb::Quota& limits,
                             const undo_step& step, std::int64_t added_keys) const {
  const bool is_at_bytes = limits.max_bytes() > 0 && usage.bytes >= limits.max_bytes();
  const bool is_at_keys = limits.max_keys() > 0 && usage.keys >= limits.max_keys();
  if (usage.was_limited || ((is_at_bytes || is_at_keys) && added_keys > 0))
    return true;
  const auto end = quota::margin_end(limits.max_bytes(), usage.live_bytes_at_start);
  if (!is_at_bytes || usage.bytes < end)
    return false;
  const auto growth = std::ssize(step.kv().value()) - quota::max_limited_growth_bytes;
  return step.kv().mod_revision() == 0 || usage.bytes / quota::closing_factor >= end
         || (growth > 0 && growth > size_of_(step.kv().key()));
}

namespace {

bool is_store_full(client& cluster) try {
  return std::ranges::contains(cluster.call(pb::AlarmRequest{}).alarms(), pb::NOSPACE,
                               &pb::AlarmMember::alarm);
} catch (const call_failed&) {
  return false; // Some releases of etcd list alarms only for root.
}

} // namespace

quota_verdict forecast_quotas(context& it, undo_plan& plan, bool has_several_transactions) {
  if (has_several_transactions && is_store_full(it.client())) {
    it.err << "Warning: the store is full, so it has no room for this undo\n";
    return {.remedy = general_space_remedy};
  }
  const auto quotas = fetch_quotas(it.client());
  if (quotas.quotas().empty())
    return {};
  const auto size_of = [&](const std::string& key) {
    const auto found = it.client().call(key_request(key));
    return found.kvs().empty() ? 0 : std::ssize(found.kvs(0).value());
  };
  quota_forecast now{quotas, false, size_of};
  quota_forecast compacted{quotas, true, size_of};
  plan.for_each_batch(it.flags().integer("max-txn-ops"), [&](const std::vector<undo_step>& batch) {
    now.add(batch);
    compacted.add(batch);
  });
  if (now.refusing_folder().empty())
    return {.has_quotas = true};
  it.err << "Warning: the quota of " << it.shown(now.refusing_folder())
         << (has_several_transactions ? " has" : " may have") << " no room for this undo\n";
  return {true, compacted.refusing_folder().empty()
                  ? "Stop the client that fills it. Compact up to the current revision, which "
                    "needs root and ends all other undos, or raise the quota"
                  : "Raise the quota of " + it.shown(compacted.refusing_folder())
                      + ", or delete keys there and compact"};
}

} // namespace troupe::ctl
