#include "actors/runtime/resources/cgroup.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>
#include <string>

namespace troupe::cgroup {

namespace {

namespace fs = std::filesystem;

/// cgroup v1 reports "no memory limit" as a number close to 2^63.
constexpr std::uint64_t unlimited = std::uint64_t{1} << 62;

/// Returns the limit that is set in the directory of one group.
using limit_reader = std::uint64_t (*)(const fs::path& group);

/// Reads the next word as a number. A missing word, "max" and "-1" mean no limit.
std::uint64_t next_limit(std::istream& from) {
  std::string word;
  from >> word;
  std::uint64_t result = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), result);
  return error == std::errc{} && end == word.data() + word.size() ? result : unlimited;
}

std::uint64_t read_limit(const fs::path& file) {
  std::ifstream from{file};
  return next_limit(from);
}

std::uint64_t v2_memory(const fs::path& group) {
  return std::min(read_limit(group / "memory.max"), read_limit(group / "memory.high"));
}

std::uint64_t v1_memory(const fs::path& group) {
  auto limit = read_limit(group / "memory.limit_in_bytes");
  // Includes the ancestors that a container cannot see.
  std::ifstream statistics{group / "memory.stat"};
  for (std::string name; statistics >> name;)
    if (const auto value = next_limit(statistics); name == "hierarchical_memory_limit")
      limit = std::min(limit, value);
  return limit;
}

std::uint64_t cpus_of(std::uint64_t quota_us, std::uint64_t period_us) {
  if (quota_us == 0 || quota_us >= unlimited || period_us == 0 || period_us >= unlimited)
    return unlimited;
  return (quota_us + period_us - 1) / period_us;
}

std::uint64_t v2_cpus(const fs::path& group) {
  std::ifstream from{group / "cpu.max"};
  const auto quota_us = next_limit(from);
  return cpus_of(quota_us, next_limit(from));
}

std::uint64_t v1_cpus(const fs::path& group) {
  return cpus_of(read_limit(group / "cpu.cfs_quota_us"), read_limit(group / "cpu.cfs_period_us"));
}

std::uint64_t max_tasks(const fs::path& group) {
  return read_limit(group / "pids.max");
}

/// The lowest limit from `mount` down to `group`. In a container `group` may not exist, because
/// the container's own cgroup is what is mounted.
std::uint64_t lowest_on_path(fs::path mount, const fs::path& group, limit_reader limit_of) {
  auto limit = limit_of(mount);
  for (const auto& name : group.relative_path()) {
    // The process is outside the cgroup namespace, so the mounted limits do not apply to it.
    if (name == "..")
      return unlimited;
    mount /= name;
    limit = std::min(limit, limit_of(mount));
  }
  return limit;
}

std::optional<std::uint64_t> lowest_limit(const fs::path& root, const std::string& controller,
                                          limit_reader v2, limit_reader v1) {
  const auto mount = root / "sys/fs/cgroup";
  auto limit = unlimited;
  std::ifstream groups{root / "proc/self/cgroup"};
  for (std::string line; std::getline(groups, line);) {
    // hierarchy:controllers:path; see cgroups(7).
    std::istringstream fields{line};
    std::string hierarchy;
    std::string controllers;
    std::string path;
    std::getline(std::getline(std::getline(fields, hierarchy, ':'), controllers, ':'), path);
    if (hierarchy == "0") {
      limit = std::min(limit, lowest_on_path(mount, path, v2));
    } else if (("," + controllers + ",").find("," + controller + ",") != std::string::npos) {
      // Controllers that share a hierarchy are mounted as "cpu,cpuacct", usually with a link "cpu".
      limit = std::min({limit, lowest_on_path(mount / controllers, path, v1),
                        lowest_on_path(mount / controller, path, v1)});
    }
  }
  return limit < unlimited ? std::optional{limit} : std::nullopt;
}

} // namespace

std::optional<std::uint64_t> memory_limit(const fs::path& root) {
  return lowest_limit(root, "memory", v2_memory, v1_memory);
}

std::optional<std::uint64_t> cpu_limit(const fs::path& root) {
  return lowest_limit(root, "cpu", v2_cpus, v1_cpus);
}

std::optional<std::uint64_t> task_limit(const fs::path& root) {
  return lowest_limit(root, "pids", max_tasks, max_tasks);
}

} // namespace troupe::cgroup
