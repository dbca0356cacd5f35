#pragma once

#include "messages/proto/v2.pb.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

/// The key space of etcd's v2 API. A call of `rpc_method::v2_read` or `v2_write` carries a
/// `Request` and is answered with a `Result`. The v2 error codes are results; an `errc` reports a
/// timeout, an alarm, a refused caller or a size limit.
namespace troupe::v2 {

// Results depend on these limits, so changing one needs a new feature level.

/// The longest path of a request, in bytes.
inline constexpr std::size_t max_path_bytes = 4096;
/// The most elements that the path of a request may have.
inline constexpr std::size_t max_path_depth = 64;
/// The number of events in the history.
inline constexpr std::uint64_t history_events = 1000;

inline bool is_write(const Request& request) {
  return Request::Op_IsValid(request.op()) && request.op() != Request::GET
         && request.op() != Request::WAIT;
}

/// Whether a write can add data, so that the NOSPACE alarm refuses it. A refresh of an existing
/// node cannot.
inline bool needs_space(const Request& request) {
  switch (request.op()) {
  case Request::DELETE:
  case Request::COMPARE_AND_DELETE:
    return false;
  case Request::CREATE:
  case Request::CREATE_IN_ORDER:
    return true;
  default:
    return !request.refresh();
  }
}

/// One applied change.
struct change {
  Event event;
  /// The paths of all nodes below a deleted or expired directory. etcd wakes the watches of exactly
  /// these paths, besides those of the directory and its ancestors.
  std::vector<std::string> removed;
};

struct outcome_counts {
  std::uint64_t success = 0;
  std::uint64_t fail = 0;
};

/// The writes that this member has applied since it started, whichever member proposed them.
struct write_counts {
  outcome_counts sets;
  outcome_counts updates;
  outcome_counts creates;
  outcome_counts compare_and_swaps;
  outcome_counts deletes;
  outcome_counts compare_and_deletes;
  std::uint64_t expirations = 0;
};

/// The outcome of the v2 entries in one batch of the log.
struct applied_changes {
  /// In index order, without gaps, refreshes included. Empty if all writes failed.
  std::vector<change> changes;
  write_counts counts;
};

} // namespace troupe::v2
