#include "apps/troupe/process/thread_limit.hpp"

#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/cgroup.hpp"

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <pthread.h>
#include <string>
#include <sys/resource.h>
#include <unistd.h>
#include <vector>

namespace troupe::thread_limit {

namespace {

/// The log has a thread too, which is the first.
enum class process_stage : std::uint8_t { without_log, starting, running };

std::atomic<process_stage> current_stage = process_stage::without_log;

std::string describe_limits() {
  std::vector<std::string> limits;
  rlimit limit{};
  if (getuid() != 0 && getrlimit(RLIMIT_NPROC, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
    limits.push_back(fmt::format("RLIMIT_NPROC (ulimit -u, LimitNPROC), which allows {} threads "
                                 "for all processes of this user",
                                 limit.rlim_cur));
  if (const auto tasks = cgroup::task_limit())
    limits.push_back(fmt::format(
      "the cgroup's pids.max (TasksMax, --pids-limit), which allows {} threads", *tasks));
  if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
    limits.push_back(
      fmt::format("RLIMIT_AS (ulimit -v), which allows {} bytes including the threads' stacks",
                  limit.rlim_cur));
  if (limits.empty())
    limits.emplace_back("kernel.threads-max, or free some memory");
  return fmt::format("cannot start another thread: raise {}", fmt::join(limits, ", or "));
}

void report_failure() {
  const auto error = describe_limits();
  switch (current_stage.load()) {
  case process_stage::without_log:
    std::fprintf(stderr, "failed to start: %s\n", error.c_str());
    std::_Exit(1);
  case process_stage::starting:
    log::fatal("failed to start", {{"error", error}});
    log::flush();
    std::_Exit(1);
  case process_stage::running:
    log::error("failed to start a thread", {{"error", error}});
  }
}

} // namespace

void begin_startup() {
  // Starts the log's thread.
  log::flush();
  current_stage = process_stage::starting;
}

void end_startup() {
  current_stage = process_stage::running;
}

} // namespace troupe::thread_limit

// The dynamic linker prefers this definition, so it sees the threads of all libraries. It is in the
// server only: a program that embeds a node keeps its own.
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) noexcept {
  static const auto next =
    reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  const int error = next(thread, attributes, run, argument);
  if (error == EAGAIN)
    troupe::thread_limit::report_failure();
  return error;
}
