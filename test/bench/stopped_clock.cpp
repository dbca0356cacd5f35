// Preloaded into the servers of call_cost. It stops their monotonic clock, so that no periodic work
// is counted, and no time budget expires only because Valgrind is slow.
//
// STOPPED_CLOCK names a file of 8 bytes that all servers share. While it holds 0, the clock runs.
// Otherwise it holds the time in nanoseconds, which each read advances a little.

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::int64_t step_ns = 100;

std::atomic<std::int64_t>* stopped_ns = nullptr;

[[gnu::constructor]] void map_file() {
  const auto* path = std::getenv("STOPPED_CLOCK");
  const int file = path != nullptr ? open(path, O_RDWR | O_CLOEXEC) : -1;
  void* memory = mmap(nullptr, sizeof *stopped_ns, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED)
    std::abort();
  stopped_ns = static_cast<std::atomic<std::int64_t>*>(memory);
}

bool is_stopped(clockid_t clock) {
  return clock == CLOCK_MONOTONIC && stopped_ns != nullptr && *stopped_ns != 0;
}

std::int64_t to_ns(const timespec& time) {
  return (time.tv_sec * second_ns) + time.tv_nsec;
}

timespec to_timespec(std::int64_t ns) {
  return {ns / second_ns, ns % second_ns};
}

} // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (!is_stopped(clock))
    return static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  *time = to_timespec(*stopped_ns += step_ns);
  return 0;
}

/// The kernel's clock runs on, so it would see every deadline as expired.
extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* deadline) {
  static const auto next =
    reinterpret_cast<decltype(&pthread_cond_clockwait)>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  if (is_stopped(clock) && to_ns(*deadline) > *stopped_ns)
    return pthread_cond_wait(condition, mutex);
  return next(condition, mutex, clock, deadline);
}
