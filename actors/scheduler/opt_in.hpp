// Inline execution: an idle actor that has opted in runs on the thread that woke it, after the
// sender's handler has returned. See "Inline execution" in docs/internals/design.md.

#pragma once

#include <caf/abstract_actor.hpp>

namespace troupe::inlining {

/// Which threads may run an actor inline. The values are bits of the actor's flags that CAF 0.17.6
/// leaves unused.
enum class actor_class : int {
  /// Runs only on a scheduler. The default.
  scheduled = 0,
  /// Works for clients. The peer I/O thread runs it only for messages from a `raft` actor or from
  /// itself; the other threads run it for any message.
  client = 0x10000,
  /// Is part of Raft or of the peer network. All threads run it for any message.
  raft = 0x20000,
};

/// Thread-safe.
inline actor_class class_of(const caf::abstract_actor& actor) {
  for (const auto candidate : {actor_class::client, actor_class::raft})
    if (actor.getf(static_cast<int>(candidate)))
      return candidate;
  return actor_class::scheduled;
}

/// Sets the class of `self`, from its next message on. Only the actor itself may call this.
///
/// An actor that opts in promises that no handler blocks, uses the disk, writes to RocksDB or calls
/// a user's code. Has no effect on a detached actor, or in an actor system without inline
/// execution.
inline void set_class(caf::abstract_actor* self, actor_class value) {
  self->unsetf(static_cast<int>(actor_class::client) | static_cast<int>(actor_class::raft));
  self->setf(static_cast<int>(value));
}

/// Base class by which a `caf::resumable` that is not a `scheduled_actor` opts in. It counts as a
/// `client` actor, and never runs on the peer I/O thread.
class inline_job {
public:
  virtual ~inline_job() = default;

  /// Whether the next `resume` is short and keeps the promise of `set_class`.
  virtual bool may_run_inline() const = 0;
};

} // namespace troupe::inlining
