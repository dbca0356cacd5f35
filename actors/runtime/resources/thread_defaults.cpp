#include "actors/runtime/resources/thread_defaults.hpp"

#include "actors/runtime/resources/cgroup.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <sched.h>
#include <thread>

namespace troupe {

namespace {

unsigned cpus_in_affinity_mask() {
  // One set holds 1,024 CPUs, and the call fails if the kernel's mask, up to 8,192, is larger.
  std::array<cpu_set_t, 8> mask{};
  if (sched_getaffinity(0, sizeof mask, mask.data()) != 0)
    return std::max(std::thread::hardware_concurrency(), 1U);
  return static_cast<unsigned>(CPU_COUNT_S(sizeof mask, mask.data()));
}

} // namespace

unsigned available_cpus(const std::filesystem::path& root) {
  const std::uint64_t allowed = cpus_in_affinity_mask();
  return static_cast<unsigned>(std::min(allowed, cgroup::cpu_limit(root).value_or(allowed)));
}

// Most pools stay small because they feed serial stages: the service, the log and the store. Logins
// and handshakes are limited by cryptography, and their threads end when they are idle.
thread_defaults thread_defaults_for(unsigned cpus) {
  return {
    // On two CPUs a second worker takes time from the log and store threads, which puts wait for.
    .scheduler_workers = cpus <= 2 ? 1 : std::clamp(cpus / 2, 2U, 4U),
    .client_io_threads = std::clamp(cpus / 4, 1U, 4U),
    .point_readers = std::clamp(cpus / 4, 1U, 4U),
    .password_workers = cpus <= 1 ? 1 : std::clamp(cpus / 2, 2U, 32U),
    .tls_workers = std::clamp(cpus / 2, 1U, 32U),
  };
}

unsigned io_threads_within(std::uint64_t budget, std::uint64_t bytes_per_thread,
                           unsigned preferred) {
  return static_cast<unsigned>(std::clamp<std::uint64_t>(budget / bytes_per_thread, 1, preferred));
}

const thread_defaults& default_threads() {
  static const auto defaults = [] {
    auto result = thread_defaults_for(available_cpus());
    result.client_io_threads = std::min(result.client_io_threads, 2U);
    return result;
  }();
  return defaults;
}

} // namespace troupe
