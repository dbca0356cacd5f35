#pragma once

#include "actors/client/transport/connection.hpp"
#include "actors/relay/access/access_options.hpp"
#include "actors/watch/watch_authority.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::relays {

/// Authorizes the watches and subscriptions of a relay upstream, with their callers' tokens.
/// It is created and destroyed on the loop, and the connection must outlive it.
class upstream_authority {
public:
  /// `loop` is the loop of `upstream`. Every upstream call carries `metadata` and
  /// `grpcgateway-accept`, which keeps the cluster from using the relay's certificate as the user.
  upstream_authority(std::shared_ptr<clients::event_loop> loop, clients::connection& upstream,
                     std::vector<std::pair<std::string, std::string>> metadata,
                     access_options options);
  ~upstream_authority();

  upstream_authority(const upstream_authority&) = delete;
  upstream_authority& operator=(const upstream_authority&) = delete;

  /// Returns the value for `session_limits::authority` and `remote_context::authority`. It may
  /// outlive this object, and then decides nothing.
  std::shared_ptr<watch::watch_authority> handle() const;

  /// As in `access_core`.
  void recheck_all();
  bool is_current() const;

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace troupe::relays
