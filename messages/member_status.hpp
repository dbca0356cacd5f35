#pragma once

#include "messages/ids.hpp"
#include "messages/raft.hpp"

#include <cstdint>
#include <string>

namespace troupe {

/// Asks a peer for a `status_report_v1`. Releases without the console drop it.
struct status_request_v1 {
  /// Returned in the report.
  std::uint64_t round = 0;

  friend bool operator==(const status_request_v1&, const status_request_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, status_request_v1& x) {
  return f(x.round);
}

/// A member's own figures, which its Status RPC and its metrics also show. For display only.
struct status_report_v1 {
  std::uint64_t round = 0;
  member_id member;
  raft_role role = raft_role::follower;
  term_t term;
  /// 0: not known.
  member_id leader;
  log_index commit;
  log_index applied;
  std::uint64_t db_bytes = 0;
  std::uint64_t db_bytes_in_use = 0;
  /// Negative: no limit.
  std::int64_t quota_bytes = 0;
  bool quarantined = false;

  friend bool operator==(const status_report_v1&, const status_report_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, status_report_v1& x) {
  return f(x.round, x.member, x.role, x.term, x.leader, x.commit, x.applied, x.db_bytes,
           x.db_bytes_in_use, x.quota_bytes, x.quarantined);
}

/// Asks a peer for further figures, which it returns in the same message. It precedes the
/// `status_request_v1` of its round.
struct status_details_v1 {
  std::uint64_t round = 0;
  bool with_load = false;
  /// In the response: its sender, and a troupepb.MemberDetails.
  member_id member = {};
  std::string details = {};

  friend bool operator==(const status_details_v1&, const status_details_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, status_details_v1& x) {
  return f(x.round, x.with_load, x.member, x.details);
}

} // namespace troupe
