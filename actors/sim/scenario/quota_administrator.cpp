#include "actors/sim/scenario/quota_administrator.hpp"

#include "messages/proto/record.pb.h"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"
#include "storage/requests/usage_query.hpp"

#include <array>
#include <fmt/format.h>

namespace troupe::sim {

namespace {

constexpr std::uint64_t quota_connection = 902;
constexpr std::array quota_prefixes{"a", "b", "*/"};

/// Only the keys of leases have a slash.
std::string folder_of_quota(const std::string& prefix) {
  return prefix == "*/" ? "lease/" : prefix;
}

} // namespace

void quota_administrator::begin() {
  cluster_.oracle().on_commit.emplace_back([this](const entry& what) { on_commit(what); });
  act();
}

void quota_administrator::act() {
  if (has_ended_)
    return;
  troupepb::SetQuotaRequest request;
  auto& quota = *request.mutable_quota();
  quota.set_prefix(quota_prefixes.at(random_() % quota_prefixes.size()));
  quota.set_max_bytes(static_cast<std::int64_t>(random_() % 4 * 40));
  quota.set_max_keys(static_cast<std::int64_t>(random_() % 3));
  if (const auto to = 1 + static_cast<node_number>(random_() % cluster_.size());
      cluster_.node(to).is_up())
    cluster_.call(to, {{{call_event::what::request,
                         {0, quota_connection, ++calls_},
                         rpc_method::keys_set_quota,
                         blob{request.SerializeAsString()},
                         cluster_.metadata_of("root")}}});
  cluster_.stage().after(std::chrono::milliseconds{1 + (random_() % 1000)}, [this] { act(); });
}

void quota_administrator::on_commit(const entry& what) {
  auto decoded = decode_command(what.payload);
  if (what.kind != entry_kind::command || !decoded)
    return;
  apply::unwrap(*decoded);
  if (decoded->kind == command_kind::set_quota) {
    const auto quota = apply::parse<troupepb::SetQuotaRequest>(*decoded).quota();
    const auto folder = folder_of_quota(quota.prefix());
    if (std::exchange(quotas_[folder], quota).SerializeAsString() != quota.SerializeAsString())
      verdicts_.erase(folder);
  } else if (decoded->kind == command_kind::quota_verdicts) {
    const auto all = apply::parse<record::QuotaVerdicts>(*decoded);
    for (const auto& each : all.verdicts())
      if (const auto& quota = quotas_[each.folder()]; quota.max_bytes() + quota.max_keys() > 0)
        verdicts_[each.folder()] = each.state();
  } else if (decoded->kind == command_kind::put) {
    const auto put = apply::parse<etcdserverpb::PutRequest>(*decoded);
    for (const auto& [folder, state] : verdicts_)
      if (state == troupepb::QuotaUsage::CLOSED && put.key().starts_with(folder))
        refused_values_.insert(put.value());
  }
}

void quota_administrator::judge(const watch_clients& stored) {
  for (const auto& [revision, events] : stored.changes())
    for (const auto& each : events)
      if (refused_values_.contains(each.kv.value))
        return cluster_.report(fmt::format("revision {} puts {}, although its quota is exceeded",
                                           revision, each.kv.key));
  if (const auto leader = cluster_.leader(); leader != 0)
    judge_verdicts(cluster_.node(leader));
}

void quota_administrator::judge_verdicts(const sim_node& node) {
  const auth::range_set all_keys{std::vector<mvcc::key_range>(1)};
  for (const auto& [folder, quota] : quotas_) {
    troupepb::UsageRequest request;
    request.set_prefix(folder);
    mvcc::scan_meter meter;
    const auto used = read::measure_usage(node.data().engine->latest(),
                                          node.data().store->compacted(), all_keys, request, meter)
                        .total();
    const auto bytes = used.live_bytes() + used.history_bytes();
    const bool is_full = (quota.max_bytes() > 0 && bytes >= quota.max_bytes())
                         || (quota.max_keys() > 0 && used.keys() >= quota.max_keys());
    if (is_full != (verdicts_[folder] != troupepb::QuotaUsage::OPEN))
      return cluster_.report(fmt::format("{} stays {} with {} of {} bytes and {} of {} keys",
                                         folder, is_full ? "open" : "full", bytes,
                                         quota.max_bytes(), used.keys(), quota.max_keys()));
  }
}

} // namespace troupe::sim
