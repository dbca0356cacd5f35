#include "actors/read/fiber.hpp"

#include <new>
#include <sys/mman.h>
#include <utility>

// These are null unless the program is linked with the sanitizer. That includes a program that
// embeds a library built without it.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void**, const void*, std::size_t);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void*, const void**, std::size_t*);
[[gnu::weak]] void __asan_handle_no_return();
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned);
[[gnu::weak]] void __tsan_destroy_fiber(void*);
[[gnu::weak]] void __tsan_switch_to_fiber(void*, unsigned);
}
// NOLINTEND(readability-identifier-naming)

namespace troupe::read {

namespace {

/// As large as a thread's. Only the pages that are used take memory.
constexpr std::size_t fiber_stack_bytes = std::size_t{8} << 20;
constexpr std::size_t stack_guard_bytes = std::size_t{64} << 10;

/// `makecontext` cannot pass a pointer portably.
thread_local fiber* starting_fiber = nullptr;

struct fiber_unwinding {};

/// `swapcontext`, without the warning that AddressSanitizer prints for it.
void swap_quietly(ucontext_t& from, const ucontext_t& to) {
  volatile bool resumed = false;
  ::getcontext(&from);
  if (resumed)
    return;
  resumed = true;
  ::setcontext(&to);
}

} // namespace

fiber::fiber()
    : stack_(::mmap(nullptr, fiber_stack_bytes, PROT_READ | PROT_WRITE,
                    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0)) {
  if (stack_ == MAP_FAILED)
    throw std::bad_alloc{};
  ::madvise(stack_, fiber_stack_bytes, MADV_NOHUGEPAGE);
  ::mprotect(stack_, stack_guard_bytes, PROT_NONE);
  ::getcontext(&own_.registers);
  own_.stack = own_.registers.uc_stack.ss_sp = stack_;
  own_.stack_bytes = own_.registers.uc_stack.ss_size = fiber_stack_bytes;
  ::makecontext(&own_.registers, &fiber::run, 0);
  if (__tsan_create_fiber != nullptr)
    own_.tsan_fiber = __tsan_create_fiber(0);
  starting_fiber = this;
  switch_to(own_);
}

fiber::~fiber() {
  destroying_ = true;
  switch_to(own_);
  if (own_.tsan_fiber != nullptr)
    __tsan_destroy_fiber(own_.tsan_fiber);
  ::munmap(stack_, fiber_stack_bytes);
}

void fiber::assign(std::function<void()> function) {
  function_ = std::move(function);
}

bool fiber::resume() {
  switch_to(own_);
  if (failure_)
    std::rethrow_exception(std::exchange(failure_, nullptr));
  return !function_;
}

void fiber::suspend() {
  switch_to(caller_);
  if (destroying_)
    throw fiber_unwinding{};
}

void fiber::run() {
  auto& self = *std::exchange(starting_fiber, nullptr);
  if (__sanitizer_finish_switch_fiber != nullptr)
    __sanitizer_finish_switch_fiber(nullptr, &self.caller_.stack, &self.caller_.stack_bytes);
  while (!self.destroying_) {
    self.switch_to(self.caller_);
    try {
      if (!self.destroying_)
        self.function_();
    } catch (...) {
      self.failure_ = std::current_exception();
    }
    self.function_ = nullptr;
  }
  if (__sanitizer_start_switch_fiber == nullptr)
    self.switch_to(self.caller_);
  // AddressSanitizer must forget this stack before it is unmapped.
  __asan_handle_no_return();
  __sanitizer_start_switch_fiber(nullptr, self.caller_.stack, self.caller_.stack_bytes);
  ::setcontext(&self.caller_.registers);
}

void fiber::switch_to(context& target) {
  auto& current = &target == &own_ ? caller_ : own_;
  if (own_.tsan_fiber != nullptr) {
    current.tsan_fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(target.tsan_fiber, 0);
  }
  if (__sanitizer_start_switch_fiber == nullptr) {
    ::swapcontext(&current.registers, &target.registers);
    return;
  }
  void* fake_stack = nullptr;
  __sanitizer_start_switch_fiber(&fake_stack, target.stack, target.stack_bytes);
  swap_quietly(current.registers, target.registers);
  __sanitizer_finish_switch_fiber(fake_stack, &target.stack, &target.stack_bytes);
}

} // namespace troupe::read
