#pragma once

#include "actors/client/recipes/wait_queue.hpp"
#include "apps/troupectl/command.hpp"
#include "apps/troupectl/connection/operation_runner.hpp"
#include "apps/troupectl/system/interrupt.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>

namespace troupe::ctl {

/// An entry in the queue of a lock or an election, until a signal comes or the lease is lost.
/// Unless invoked as etcdctl, a deleted key counts as a lost lease.
class holding {
public:
  /// @throws command_failed
  explicit holding(context& it);

  /// Stops renewing the lease, and leaves it to expire.
  ~holding();

  /// Gets a lease, joins the queue and waits for its turn. @throws call_failed, and command_failed
  /// after a signal or the loss of the lease; then neither lease nor key is left.
  void acquire(const std::string& name, std::int64_t ttl_seconds, const std::string& value,
               const clients::lock_mode& mode = {});

  enum class end { signal, lost };
  /// What ends the hold.
  end wait_for_end();

  /// Is stopped when the hold is lost, also after a signal.
  std::stop_token loss() const {
    return lost_.get_token();
  }

  /// Why no member was reachable when the lease was lost; empty if one was. Valid after
  /// `end::lost`.
  const std::string& connection_problem() const {
    return connection_problem_;
  }

  /// Valid once acquired.
  const clients::queue_entry& entry() const {
    return entry_;
  }

  /// Reads the entry's key. The response has no pairs if it is gone. @throws call_failed
  pb::RangeResponse read_key();

  /// Deletes the entry's key. Returns false if it was gone. @throws call_failed
  bool release();

private:
  void note(end how);
  void start_lease(std::int64_t ttl_seconds);
  void wait_for_turn(const std::string& name, const std::string& value,
                     const clients::lock_mode& mode);
  void begin_to_hold();
  void give_back();

  context& it_;
  client& client_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<end> end_;
  std::stop_source lost_;
  std::string connection_problem_;
  bool holds_ = false;
  operation_runner waiter_;
  interrupt interrupt_;
  std::optional<std::int64_t> lease_;
  clients::operation_ptr keeper_, key_watch_; // loop only
  clients::queue_entry entry_;
};

} // namespace troupe::ctl
