#pragma once

#include "actors/client/api/cache_state.hpp"
#include "actors/client/api/client_runtime.hpp"

#include <troupe/cache.hpp>

namespace troupe {

struct cache::impl {
  impl(const client& store, kv::key_range range, const cache_options& options)
      : runtime{clients::client_runtime::of(store)}, id{runtime->new_id()}, keys{std::move(range)},
        state{std::make_shared<clients::cache_state>(keys, options)} {}

  ~impl() {
    runtime->cancel(id);
    state->end(kv::error{kv::error_code::canceled, "the cache was destroyed"});
  }

  /// A write to other keys has no event, so only a progress notification reports its revision. A
  /// server may ignore the request for one.
  bool wait_for(clients::cache_state::position wanted, std::chrono::milliseconds timeout,
                const std::stop_token& stop) const {
    using std::chrono::milliseconds;
    const auto deadline = std::chrono::steady_clock::now() + clients::bounded(timeout);
    for (milliseconds pause{0}; !state->wait_for(wanted, pause, stop);) {
      runtime->request_progress(id);
      const auto left =
        std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
      if (left.count() <= 0 || stop.stop_requested())
        return false;
      pause = std::min(left, std::clamp(2 * pause, milliseconds{20}, milliseconds{500}));
    }
    return true;
  }

  std::shared_ptr<clients::client_runtime> runtime;
  clients::operation_id id;
  kv::key_range keys;
  std::shared_ptr<clients::cache_state> state;
};

} // namespace troupe
