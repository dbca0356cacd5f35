#pragma once

#include "actors/scheduler/opt_in.hpp"
#include "actors/watch/watcher/watcher.hpp"

#include <caf/abstract_actor.hpp>
#include <caf/execution_unit.hpp>
#include <caf/ref_counted.hpp>
#include <caf/resumable.hpp>
#include <cstddef>
#include <memory>
#include <vector>

namespace troupe::watch {

/// Actors that are woken together and run one behind the other, as one job of the scheduler: they
/// pass its queue, which all workers share, once and not once each. Give the train as execution
/// unit to whatever wakes them, then let it leave. Whom they wake by their own context runs behind
/// them in the same train, after all of them; whoever is woken after that is left to the scheduler.
///
/// Watchers of one session that follow each other deliver to it by one message.
class job_train : public caf::ref_counted,
                  public caf::resumable,
                  public caf::execution_unit,
                  public inlining::inline_job {
public:
  /// @param token is let go of when all have run and the sessions have taken what they delivered.
  /// Whoever waits for that before waking more bounds what a busy session finds in its mailbox.
  job_train(caf::actor_system& system, std::shared_ptr<const void> token);

  /// Jobs that have not run are given up as the scheduler gives up its own.
  ~job_train() override;

  /// Sends `message`. An idle receiver will run in this train. A busy compact actor holds the token
  /// until it has handled the message.
  void send(caf::abstract_actor* receiver, const caf::message& message);

  /// Hands the train to `context`. Nothing is added from outside afterwards.
  void leave(caf::execution_unit& context);

  /// The train whose first actors run on this thread now, or null.
  static job_train* running();

  /// For these actors.
  void deliver(const delivery_sink& session, watch_delivery&& what);

  /// True for a few actors that have all opted in.
  bool may_run_inline() const override;

  void exec_later(caf::resumable* job) override;

  resume_result resume(caf::execution_unit* context, std::size_t max_throughput) override;

  void intrusive_ptr_add_ref_impl() override {
    ref();
  }

  void intrusive_ptr_release_impl() override {
    deref();
  }

private:
  struct entry {
    caf::resumable* job = nullptr;
    /// If set, `job` is a `compact_actor` that was claimed for this one of `messages_`.
    const caf::type_erased_tuple* content = nullptr;
  };

  void run(entry next, caf::execution_unit& context, std::size_t max_throughput);

  std::shared_ptr<const void> token_;
  /// Each holds a reference.
  std::vector<entry> jobs_;
  std::vector<caf::message> messages_;
  std::size_t done_ = 0;
  /// Whoever had the last delivery, and the message that brought it.
  delivery_sink session_;
  std::shared_ptr<delivery_batch> batch_;
  /// While those run that were woken from within; where whoever they wake goes.
  caf::execution_unit* beyond_ = nullptr;
};

} // namespace troupe::watch
