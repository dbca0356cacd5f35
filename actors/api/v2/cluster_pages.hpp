#pragma once

#include "actors/api/v2/routes.hpp"
#include "actors/peer/peer_counters.hpp"
#include "actors/runtime/counters/counters.hpp"
#include "messages/membership.hpp"
#include "messages/v2.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace troupe::v2_http {

/// The member that serves the pages, and the sources of its figures.
struct local_member {
  member_id id;
  std::string name;
  std::shared_ptr<const metrics::node_counters> counters;
  /// Null if the member has no peer network.
  std::shared_ptr<const peer::peer_counters> peers;
};

/// The figures of /v2/stats/store, since the member started.
struct store_counts {
  v2::outcome_counts gets;
  v2::write_counts writes;
  std::size_t watchers = 0;
};

/// Writes the responses of /v2/members, /v2/machines and /v2/stats, without `http_response::call`.
/// A figure that Troupe does not measure is left out.
class cluster_pages {
public:
  cluster_pages(local_member self, std::int64_t unix_ns);

  void on(const members_applied& members) {
    members_ = members;
  }

  /// Records the time if the leader has changed since the last call.
  void note_leader(std::int64_t unix_ns);

  /// Returns the response to a request that the service has accepted.
  /// @param message the service's response. @pre `kind` is not a route of /v2/keys.
  http_response success(route kind, std::string_view message, const store_counts& counts,
                        std::int64_t unix_ns);

  /// Returns the response to a request that has failed with `error`, whose text is `cause`.
  http_response failure(const routed_call& call, errc error, const std::string& cause) const;

private:
  std::string member_json(member_id id, const configured_member& member) const;
  http_response member_list() const;
  http_response leader() const;
  http_response machines() const;
  http_response self_stats(std::int64_t unix_ns) const;
  http_response leader_stats() const;

  local_member self_;
  members_applied members_;
  std::int64_t started_ns_;
  /// 0 during an election.
  member_id leader_;
  std::int64_t leader_since_ns_;
};

} // namespace troupe::v2_http
