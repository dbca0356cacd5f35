#include "storage/quota/quota_store.hpp"

#include "messages/ensure.hpp"

#include <algorithm>
#include <fmt/format.h>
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
    state_.verdicts[folder] = value == "2" ? QuotaUsage::CLOSED : QuotaUsage::FULL;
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
      set_verdict(folder, QuotaUsage::OPEN);
  return {};
}

bool quota_store::apply(const record::QuotaVerdicts::Verdict& verdict) {
  const auto found = state_.verdicts.find(verdict.folder());
  if (state_.table->quota_of(verdict.folder()) == nullptr
      || verdict.state() == (found != state_.verdicts.end() ? found->second : QuotaUsage::OPEN))
    return false;
  set_verdict(verdict.folder(), static_cast<folder_state>(verdict.state()));
  return true;
}

void quota_store::set_verdict(const std::string& folder, folder_state state) {
  const auto key = std::string{verdict_prefix} + folder;
  if (state == QuotaUsage::OPEN) {
    state_.verdicts.erase(folder);
    store_.erase(family::meta, key);
  } else {
    state_.verdicts[folder] = state;
    store_.put(family::meta, key, std::to_string(state));
  }
}

bool quota_store::refuses_put(const mvcc::source& before, std::string_view key) const {
  const auto refuses = [&](const quota_table::match& each) {
    const auto found = state_.verdicts.find(each.folder);
    std::optional<mvcc::key_value> existing;
    return found != state_.verdicts.end()
           && (found->second == QuotaUsage::CLOSED
               || (before.get(key, before.revision(), existing) == errc::none && !existing));
  };
  return !state_.verdicts.empty() && std::ranges::any_of(state_.table->folders_of(key), refuses);
}

} // namespace troupe::quota
