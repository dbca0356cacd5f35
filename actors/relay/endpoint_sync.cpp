#include "actors/relay/endpoint_sync.hpp"

#include "actors/relay/relay_settings.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

synced_urls urls_to_sync(const etcdserverpb::MemberListResponse& list, const relay_config& config) {
  const auto configured = addresses_of(config);
  const bool needs_tls = std::ranges::any_of(configured, &dial::address::tls);
  synced_urls result;
  for (const auto& member : list.members()) {
    if (member.name().empty() || member.islearner())
      continue;
    for (const auto& url : member.clienturls()) {
      const auto address =
        addresses_of({.endpoints = {url}, .upstream_tls = config.upstream_tls}).front();
      // A member's Unix socket is on the member's machine.
      if (address.is_well_formed() && address.unix_path.empty() && (address.tls || !needs_tls))
        result.emplace(address.name(), url);
    }
  }
  for (const auto& address : configured)
    result.erase(address.name());
  return result;
}

endpoint_sync::endpoint_sync(clients::connection& upstream, const relay_config& config,
                             std::function<void(const synced_urls&)> apply)
    : upstream_(upstream), config_(config), apply_(std::move(apply)) {
  schedule();
}

void endpoint_sync::schedule() {
  // The upper bound keeps the deadline from overflowing.
  const auto interval = std::clamp<std::chrono::nanoseconds>(
    config_.endpoints_auto_sync_interval, std::chrono::milliseconds{10}, std::chrono::years{1});
  step_ = upstream_.loop().start_timer(upstream_.loop().now() + interval, [this] {
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(true);
    step_ = upstream_.call(request, {.deadline = upstream_.loop().now() + std::chrono::seconds{5}},
                           std::bind_front(&endpoint_sync::on_list, this));
  });
}

void endpoint_sync::on_list(const clients::call_status& status,
                            const etcdserverpb::MemberListResponse& list) {
  constexpr const char* failed = "Auto sync endpoints failed.";
  try {
    if (status.ok())
      apply_(urls_to_sync(list, config_));
    else
      log::warn(failed, {{"error", status.message}});
  } catch (const std::runtime_error& failure) {
    log::warn(failed, {{"error", failure.what()}});
  }
  schedule();
}

} // namespace troupe::relays
