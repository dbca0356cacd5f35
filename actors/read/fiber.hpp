#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <ucontext.h>

namespace troupe::read {

/// Runs functions on a stack of its own, one at a time, so that they can be suspended at any depth.
/// Not thread-safe.
///
/// Boost.Context is not used because Debian's build does not support the sanitizers.
class fiber {
public:
  /// @throws std::bad_alloc.
  fiber();
  fiber(const fiber&) = delete;
  fiber& operator=(const fiber&) = delete;
  /// Unwinds a suspended function: its `suspend` throws.
  ~fiber();

  /// Sets the function for `resume`. @pre the previous one has returned.
  void assign(std::function<void()> function);

  /// Runs the function until it returns (true) or calls `suspend` (false). Rethrows its exception.
  bool resume();

  /// Called by the function, but not in a catch block or during unwinding: the C++ runtime keeps
  /// that state per thread.
  void suspend();

private:
  struct context {
    ucontext_t registers{};
    // For the sanitizers.
    const void* stack = nullptr;
    std::size_t stack_bytes = 0;
    void* tsan_fiber = nullptr;
  };

  static void run();
  void switch_to(context& target);

  context own_;
  context caller_;
  void* stack_;
  std::function<void()> function_;
  std::exception_ptr failure_;
  bool destroying_ = false;
};

} // namespace troupe::read
