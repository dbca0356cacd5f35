#pragma once

#include "messages/proto/diagnostics.pb.h"

#include <optional>
#include <vector>

namespace troupe::diagnostics {

/// One of the two voters of a cluster with a witness. It refers into a `ClusterStatus`.
struct pair_member {
  const troupepb::MemberStatus& self;
  const troupepb::MemberStatus& peer;

  /// Whether it could commit without its peer. A member reads the lock only from time to time, so
  /// the peer's own report decides whether the peer holds it.
  bool survives_peer() const;
};

/// Returns both voters, or none unless there are exactly two and one of them uses a witness.
std::vector<pair_member> witness_pair(const troupepb::ClusterStatus& cluster);

struct witness_problem {
  /// See `Finding.kind`.
  const char* kind;
  const char* advice;
};

/// Returns why a member of a pair cannot use its witness, if it has reported that.
std::optional<witness_problem> witness_problem_of(const troupepb::MemberStatus& member);

} // namespace troupe::diagnostics
