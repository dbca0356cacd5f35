#pragma once

#include "actors/client/api/call_context.hpp"

#include <functional>
#include <memory>
#include <troupe/admin.hpp>
#include <troupe/coordination.hpp>
#include <troupe/kv.hpp>

namespace troupe::clients {

template <class Update>
struct feed_handlers {
  /// The subscription is established. Not called if it fails before.
  std::function<void()> on_started;
  /// Called again only after `update_feed::acknowledge`.
  std::function<void(Update&&)> on_update;
  /// The last callback, and the only one that may destroy the feed.
  std::function<void(const kv::error&)> on_end;
  /// Replaces the client's timeout until the subscription is established.
  std::optional<std::chrono::milliseconds> start_timeout = {};
};

/// The source of a subscription. While an update is not acknowledged, it merges further ones:
/// events up to about 1 MiB, after which it pauses its watch, or just the newest state.
class update_feed : public operation {
public:
  /// May call a handler before it returns.
  virtual void acknowledge() = 0;

  /// Asks the server for the revision that a watch has reached. The request may be dropped.
  virtual void request_progress() {}
};

/// `kv::follow` for a cache. It is established once all keys have been read.
struct cache_follow {
  using update = kv::changes;

  kv::key_range keys;
  /// The limit for reading the keys, by `range_copy::footprint`.
  std::size_t max_bytes = 0;
  /// Takes each update at once in place of `on_update`, also progress without events. Returns false
  /// if the cache is full.
  std::function<bool(kv::changes&&)> apply;
  std::chrono::milliseconds progress_interval = kv::follow{}.progress_interval;
};

using feed_ptr = std::unique_ptr<update_feed>;

feed_ptr start_feed(const call_context& on, const kv::watch& request,
                    feed_handlers<kv::changes> handlers);
feed_ptr start_feed(const call_context& on, const kv::follow& request,
                    feed_handlers<kv::changes> handlers);
feed_ptr start_feed(const call_context& on, const cache_follow& request,
                    feed_handlers<kv::changes> handlers);
feed_ptr start_feed(const call_context& on, const kv::observe_election& request,
                    feed_handlers<kv::election_status> handlers);
feed_ptr start_feed(const call_context& on, const kv::observe_cluster& request,
                    feed_handlers<kv::cluster_status> handlers);
feed_ptr start_feed(const call_context& on, const kv::snapshot& request,
                    feed_handlers<kv::snapshot_part> handlers);

} // namespace troupe::clients
