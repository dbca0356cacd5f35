#pragma once

#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/execution_unit.hpp>
#include <caf/mailbox_element.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <utility>

namespace troupe {

/// Threads for actors that block, but are idle most of the time. Like a detached actor, a member
/// never waits for another one: if it is woken while no thread is idle, a new thread starts. Only
/// if that fails does it wait for a busy thread. Idle threads end, except the last.
///
/// A member may run on another thread for each message. The members keep the pool alive, and the
/// actor system's destructor waits for its threads. Thread-safe.
class blocking_pool final : public caf::execution_unit,
                            public std::enable_shared_from_this<blocking_pool> {
public:
  /// The pool must be owned by a `std::shared_ptr`.
  explicit blocking_pool(caf::actor_system& system,
                         std::chrono::nanoseconds idle_timeout = std::chrono::seconds{5});
  ~blocking_pool() override;

  blocking_pool(const blocking_pool&) = delete;
  blocking_pool& operator=(const blocking_pool&) = delete;

  /// As `actor_system::spawn`, for a member.
  template <class Behavior, class Actor, class... Parameters, class... Arguments>
  auto spawn(Behavior (*behavior)(Actor*, Parameters...), Arguments&&... arguments) {
    auto start = [behavior](member<Actor>* self, Parameters... values) {
      return behavior(self, values...);
    };
    caf::actor_config config{this};
    return system().spawn_functor<caf::no_spawn_options>(
      caf::detail::bool_token<true>{}, config, start, std::forward<Arguments>(arguments)...);
  }

  void exec_later(caf::resumable* job) override;

  std::size_t threads() const;

private:
  /// Runs on the pool, whichever thread or actor system wakes it.
  template <class Actor>
  class member final : public Actor {
  public:
    explicit member(caf::actor_config& config)
        : Actor(config), pool_(static_cast<blocking_pool*>(config.host)->shared_from_this()) {}

    using Actor::enqueue;

    void enqueue(caf::mailbox_element_ptr message, caf::execution_unit*) override {
      Actor::enqueue(std::move(message), pool_.get());
    }

  private:
    std::shared_ptr<blocking_pool> pool_;
  };

  /// What the threads share. It outlives the pool.
  struct workers;

  std::shared_ptr<workers> workers_;
};

} // namespace troupe
