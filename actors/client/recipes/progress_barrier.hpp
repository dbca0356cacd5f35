#pragma once

#include "actors/client/wire/messages.hpp"
#include "actors/grpc/status_table.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace troupe::clients {

/// Confirms a requested progress notification of an etcd that may send it ahead of older events.
///
/// Such a server catches up its watches in rounds, 100 ms apart. A round first cancels the watches
/// whose start revision is compacted, as -2 always is, and then sends events, both through one
/// ordered queue. So two such probe watches, one after the other, enclose a whole round. If no
/// event arrives meanwhile, none is left up to the notification's revision. This holds while at
/// most 512 watches catch up on that member, because a round takes no more.
class progress_barrier {
public:
  using writer = std::function<void(std::string request)>;

  /// `write` sends on a stream whose user may read `key`. It has `watches` ids from `watch_id` on.
  progress_barrier(std::int64_t watch_id, std::int64_t watches, std::string key, writer write)
      : watch_id_{watch_id}, last_id_{watch_id + (watches - 1)}, key_{std::move(key)},
        write_{std::move(write)} {}

  /// Begins to confirm `revision`, unless another one is being confirmed.
  void begin(std::int64_t revision) {
    if (revision_ != 0)
      return;
    revision_ = revision;
    is_second_probe_ = false;
    probe();
  }

  /// Gives up the current revision, because events have arrived.
  void abandon() {
    if (std::exchange(revision_, 0) != 0)
      cancel_probe();
  }

  /// Returns whether the response concerns a probe. A refusal may carry the watch id -1.
  bool owns(const wire::watch_response& response) const {
    return probes_ > 0
           && (response.created
               || ((response.watch_id < watch_id_ || response.watch_id > last_id_)
                   && response.watch_id != -1));
  }

  /// Takes a response that the barrier `owns`. Returns the revision that it confirms, or 0.
  std::int64_t on_response(const wire::watch_response& response) {
    if (revision_ == 0 || (response.created && !response.canceled))
      return 0;
    if (response.created) {
      // Only versions that order their notifications refuse a negative start revision.
      const auto revision = std::exchange(revision_, 0);
      return cause_of(response.cancel_reason) == errc::compacted ? revision : 0;
    }
    // After a compaction at revision 0, etcd sets neither `canceled` nor `compact_revision`.
    if (response.watch_id != probe_id())
      return 0;
    cancel_probe();
    if (std::exchange(is_second_probe_, true))
      return std::exchange(revision_, 0);
    probe();
    return 0;
  }

private:
  /// Counts from 1, and skips the ids of the watches.
  std::int64_t probe_id() const {
    return 0 < last_id_ && watch_id_ <= probes_ ? probes_ + (last_id_ - watch_id_) + 1 : probes_;
  }

  void probe() {
    ++probes_;
    using wire::watch_request;
    write_(wire::encode(
      wire::message(watch_request{.keys = key_,
                                  .start_revision = -2,
                                  .filters = {watch_request::no_puts, watch_request::no_deletions},
                                  .watch_id = probe_id()})));
  }

  /// The server keeps a compacted watch until the client cancels it.
  void cancel_probe() {
    write_(wire::encode(wire::message(wire::from{2}, wire::message(probe_id()))));
  }

  std::int64_t watch_id_;
  std::int64_t last_id_;
  std::string key_;
  writer write_;
  /// The revision being confirmed, or 0.
  std::int64_t revision_ = 0;
  bool is_second_probe_ = false;
  std::int64_t probes_ = 0;
};

} // namespace troupe::clients
