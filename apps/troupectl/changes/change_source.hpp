#pragma once

#include "apps/troupectl/command.hpp"
#include "messages/proto/changes.pb.h"

#include <cstdint>
#include <memory>
#include <string>

namespace troupe::ctl {

/// A running cluster as a base and the changes after it. One thread uses a source; to take a base
/// while following, open a second one. A call that throws `call_failed` can be repeated.
class change_source {
public:
  virtual ~change_source() = default;

  /// Returns whether the changes include users, roles, v2 keys, compactions and hashes.
  virtual bool is_complete() const = 0;

  /// Returns the cluster's current position, from a linearizable read. @throws call_failed
  virtual troupepb::Position current() = 0;

  /// Downloads and verifies a base for `restore_order::backup`. Creates or overwrites the file at
  /// `path`, with mode 0600. @returns the position of the base.
  /// @throws call_failed, command_failed, storage_error, std::system_error
  virtual troupepb::Position take_base(const std::string& path) = 0;

  /// Returns the next page without waiting for new writes. `after` is the position of a base or the
  /// `next` of any earlier page, also from another process. A member without a quorum fails the
  /// call. `stored_until` is that of `ChangesRequest`. @throws call_failed
  virtual troupepb::ChangesResponse read(const troupepb::Position& after,
                                         std::int64_t stored_until) = 0;

  /// Sets the fields of `ChangesRequest` with these names for later reads. etcd has no use for
  /// them.
  virtual void report_failing(bool /*base*/, bool /*expiry*/) {}

  /// Fails the running call and all later ones with `status_canceled`. Thread-safe.
  virtual void cancel() = 0;
};

/// Returns `options` for a client whose calls go on while responses arrive, however slowly. A
/// revision is never split, so no timeout is long enough for every page.
inline client_options timed_by_progress(client_options options) {
  options.progress = std::make_shared<clients::response_clock>();
  return options;
}

/// Follows the cluster of --endpoints by `Changes.Read`, or as etcd if it lacks that RPC.
/// @throws call_failed, command_failed
std::unique_ptr<change_source> open_change_source(context& it);

/// Follows the cluster of --endpoints by a watch and by polling its leases.
std::unique_ptr<change_source> open_etcd_source(context& it);

} // namespace troupe::ctl
