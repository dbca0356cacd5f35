#pragma once

#include "actors/storage/storage_actor.hpp"
#include "actors/storage/store_batch.hpp"
#include "actors/storage/store_core.hpp"
#include "messages/features.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <memory>

namespace troupe::apply {

using result_sink = caf::typed_actor<caf::reacts_to<store_result>>;

/// Asks the store actor to execute a batch and to send one `store_result` to `reply_to`.
struct execute_batch {
  store_batch batch;
  result_sink reply_to;
};

/// The only writer of the store. It blocks while RocksDB stalls, so it has its own thread outside
/// of simulation. A storage error terminates it without a result, and the supervisor stops the
/// node.
using store_actor = caf::typed_actor<
  // From the applier, which waits for each result: the mailbox holds at most one batch.
  caf::reacts_to<execute_batch>>;

struct store_host {
  store_core core;
  /// Makes the cluster's bootstrap id durable; may be null. Called at the start, and before the
  /// result of a membership change is sent. @throws storage_error.
  std::function<void(bootstrap_id)> save_bootstrap_id;
  /// These two are needed after `store_core::refuse_unreadable_writes`. The first sends its
  /// argument to the storage actor. The second restarts the member within the process.
  std::function<void(storage::void_entry)> make_void;
  std::function<void()> restart;
};

struct store_actor_state {
  store_actor_state() = default;

  static inline const char* name = "store_actor";

  std::shared_ptr<store_host> host;
};

store_actor::behavior_type store_behavior(store_actor::stateful_pointer<store_actor_state> self,
                                          const std::shared_ptr<store_host>& host);

} // namespace troupe::apply

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::execute_batch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::store_result)
