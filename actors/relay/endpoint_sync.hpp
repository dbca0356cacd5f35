#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"

#include <functional>
#include <map>
#include <string>
#include <troupe/relay.hpp>

namespace troupe::relays {

/// Client URLs, by `dial::address::name`.
using synced_urls = std::map<std::string, std::string>;

/// Returns the client URLs of the voters that have started, except for those in `config.endpoints`.
/// If one of those has TLS, URLs without it are left out: they would expose passwords and tokens.
synced_urls urls_to_sync(const etcdserverpb::MemberListResponse& list, const relay_config& config);

/// Reads the member list at `relay_config::endpoints_auto_sync_interval`. Lives on the loop.
class endpoint_sync {
public:
  /// `upstream` and `config` must outlive it. An exception from `apply` is logged.
  endpoint_sync(clients::connection& upstream, const relay_config& config,
                std::function<void(const synced_urls&)> apply);

private:
  void schedule();
  void on_list(const clients::call_status& status, const etcdserverpb::MemberListResponse& list);

  clients::connection& upstream_;
  const relay_config& config_;
  std::function<void(const synced_urls&)> apply_;
  /// The call, or the timer of the next one.
  clients::operation_ptr step_;
};

} // namespace troupe::relays
