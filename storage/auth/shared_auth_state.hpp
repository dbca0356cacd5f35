#pragma once

#include "storage/auth/auth_state.hpp"

#include <memory>
#include <mutex>
#include <utility>

namespace troupe::auth {

/// The newest auth state, for threads that read snapshots of the store. The store's writer sets it
/// before it commits, so a state that is read after taking a snapshot is at least as new as that
/// snapshot. Thread-safe.
class shared_auth_state {
public:
  auth_state_ptr get() const {
    const std::scoped_lock lock{mutex_};
    return state_;
  }

  void set(auth_state_ptr state) {
    const std::scoped_lock lock{mutex_};
    state_.swap(state);
  }

private:
  mutable std::mutex mutex_;
  auth_state_ptr state_ = std::make_shared<const auth_state>();
};

} // namespace troupe::auth
