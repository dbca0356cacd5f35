#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

/// The limits of this process's control groups, for cgroup v2 and v1. Each is the lowest limit of
/// the process's group and its visible ancestors, and is empty if there is none or the files cannot
/// be read. `root` is the directory that contains proc/self/cgroup and sys/fs/cgroup.
namespace troupe::cgroup {

/// The memory limit in bytes.
std::optional<std::uint64_t> memory_limit(const std::filesystem::path& root = "/");

/// The CPU quota in CPUs, rounded up. At least 1.
std::optional<std::uint64_t> cpu_limit(const std::filesystem::path& root = "/");

/// The limit on processes and threads together.
std::optional<std::uint64_t> task_limit(const std::filesystem::path& root = "/");

} // namespace troupe::cgroup
