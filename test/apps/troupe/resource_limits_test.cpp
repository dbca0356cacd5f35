#include "actors/admission/memory_plan.hpp"
#include "actors/runtime/resources/cgroup.hpp"
#include "actors/runtime/resources/thread_defaults.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <cstdlib>
#include <fstream>
#include <gtest/gtest.h>
#include <sched.h>
#include <string>
#include <thread>

namespace troupe::options {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t mib = 1 << 20;

/// Fake /proc and /sys files in a temporary directory.
struct cgroup_test : testing::Test {
  void write(const std::string& path, const std::string& content) const {
    fs::create_directories((root / path).parent_path());
    std::ofstream{root / path} << content << '\n';
  }

  temporary_directory temporary{fs::temp_directory_path(), "troupe-cgroup-"};
  fs::path root = temporary.path();
};

TEST_F(cgroup_test, no_limit_without_files_or_with_unreadable_content) {
  EXPECT_FALSE(cgroup::memory_limit(root));
  write("proc/self/cgroup", "nonsense\n\n0::/");
  write("sys/fs/cgroup/memory.max", "lots");
  EXPECT_FALSE(cgroup::memory_limit(root));
}

TEST_F(cgroup_test, v2_takes_the_lowest_limit_of_the_group_and_its_parents) {
  write("proc/self/cgroup", "0::/pods/a:b");
  write("sys/fs/cgroup/pods/a:b/memory.max", "max");
  write("sys/fs/cgroup/pods/other/memory.max", "1");
  EXPECT_FALSE(cgroup::memory_limit(root));
  write("sys/fs/cgroup/pods/a:b/memory.max", "3000");
  EXPECT_EQ(cgroup::memory_limit(root), 3000U);
  write("sys/fs/cgroup/pods/memory.max", "2000");
  EXPECT_EQ(cgroup::memory_limit(root), 2000U);
  write("sys/fs/cgroup/pods/a:b/memory.high", "1000");
  EXPECT_EQ(cgroup::memory_limit(root), 1000U);
}

TEST_F(cgroup_test, reads_the_task_limit_of_v1_and_v2) {
  write("proc/self/cgroup", "0::/a\n3:pids:/b");
  write("sys/fs/cgroup/a/pids.max", "max");
  EXPECT_FALSE(cgroup::task_limit(root));
  write("sys/fs/cgroup/a/pids.max", "40");
  EXPECT_EQ(cgroup::task_limit(root), 40U);
  write("sys/fs/cgroup/pids/b/pids.max", "30");
  EXPECT_EQ(cgroup::task_limit(root), 30U);
}

TEST_F(cgroup_test, v2_root_limit_applies_only_inside_the_namespace) {
  write("sys/fs/cgroup/memory.max", "3000");
  write("proc/self/cgroup", "0::/");
  EXPECT_EQ(cgroup::memory_limit(root), 3000U);
  write("proc/self/cgroup", "0::/../other");
  EXPECT_FALSE(cgroup::memory_limit(root));
}

TEST_F(cgroup_test, v1_takes_the_lowest_limit_of_the_group_and_its_parents) {
  write("proc/self/cgroup", "5:cpu:/other\n4:memory:/a/b\n0::/");
  write("sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1");
  write("sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_FALSE(cgroup::memory_limit(root));
  write("sys/fs/cgroup/memory/a/memory.limit_in_bytes", "2000");
  EXPECT_EQ(cgroup::memory_limit(root), 2000U);
}

TEST_F(cgroup_test, v1_container_sees_its_own_group_at_the_mount_point) {
  write("proc/self/cgroup", "4:memory:/docker/123");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000");
  EXPECT_EQ(cgroup::memory_limit(root), 3000U);
  write("sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 2000");
  EXPECT_EQ(cgroup::memory_limit(root), 2000U);
}

TEST_F(cgroup_test, no_cpu_limit_without_a_valid_quota) {
  EXPECT_FALSE(cgroup::cpu_limit(root));
  write("proc/self/cgroup", "0::/");
  for (const auto* text : {"max 100000", "", "100000", "100000 0", "0 100000", "-1 100000",
                           "2x 100000", "99999999999999999999999 100000"}) {
    write("sys/fs/cgroup/cpu.max", text);
    EXPECT_FALSE(cgroup::cpu_limit(root)) << text;
  }
}

TEST_F(cgroup_test, v2_cpu_limit_is_the_lowest_quota_of_the_ancestors_rounded_up) {
  write("proc/self/cgroup", "0::/pods/a/b");
  write("sys/fs/cgroup/pods/other/cpu.max", "100000 100000");
  write("sys/fs/cgroup/pods/a/cpu.max", "max 100000");
  write("sys/fs/cgroup/pods/a/b/cpu.max", "400000 50000");
  EXPECT_EQ(cgroup::cpu_limit(root), 8U);
  write("sys/fs/cgroup/pods/cpu.max", "2500000 1000000");
  EXPECT_EQ(cgroup::cpu_limit(root), 3U);
  write("sys/fs/cgroup/cpu.max", "1000 100000");
  EXPECT_EQ(cgroup::cpu_limit(root), 1U);
}

TEST_F(cgroup_test, v1_cpu_limit_is_the_lowest_quota_of_the_ancestors) {
  write("proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/a/b\n0::/");
  const auto set_quota = [&](const std::string& group, const std::string& quota_us) {
    write("sys/fs/cgroup/" + group + "/cpu.cfs_quota_us", quota_us);
    write("sys/fs/cgroup/" + group + "/cpu.cfs_period_us", "100000");
  };
  set_quota("cpu/other", "100000");
  set_quota("cpu,cpuacct/a/b", "-1");
  EXPECT_FALSE(cgroup::cpu_limit(root));
  set_quota("cpu,cpuacct/a/b", "600000");
  EXPECT_EQ(cgroup::cpu_limit(root), 6U);
  set_quota("cpu,cpuacct/a", "400000");
  EXPECT_EQ(cgroup::cpu_limit(root), 4U);
  // A container sees its own group at the mount point.
  set_quota("cpu", "200000");
  EXPECT_EQ(cgroup::cpu_limit(root), 2U);
}

TEST_F(cgroup_test, available_cpus_are_the_lower_of_affinity_mask_and_quota) {
  const auto in_mask = available_cpus(root);
  write("proc/self/cgroup", "0::/");
  write("sys/fs/cgroup/cpu.max", "50000 100000");
  EXPECT_EQ(available_cpus(root), 1U);
  write("sys/fs/cgroup/cpu.max", "100000000 1000");
  EXPECT_EQ(available_cpus(root), in_mask);
  std::thread{[this] {
    cpu_set_t one{};
    CPU_SET(sched_getcpu(), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(available_cpus(root), 1U);
  }}.join();
}

TEST(thread_defaults, grow_with_the_cpus_up_to_a_cap) {
  EXPECT_EQ(thread_defaults_for(1), (thread_defaults{1, 1, 1, 1, 1}));
  EXPECT_EQ(thread_defaults_for(2), (thread_defaults{1, 1, 1, 2, 1}));
  EXPECT_EQ(thread_defaults_for(3), (thread_defaults{2, 1, 1, 2, 1}));
  EXPECT_EQ(thread_defaults_for(4), (thread_defaults{2, 1, 1, 2, 2}));
  EXPECT_EQ(thread_defaults_for(8), (thread_defaults{4, 2, 2, 4, 4}));
  EXPECT_EQ(thread_defaults_for(16), (thread_defaults{4, 4, 4, 8, 8}));
  EXPECT_EQ(thread_defaults_for(64), (thread_defaults{4, 4, 4, 32, 32}));
  EXPECT_EQ(thread_defaults_for(256), thread_defaults_for(64));
}

TEST(memory_budget, limits_the_default_io_threads) {
  EXPECT_EQ(io_threads_within(64 * mib, 256 * mib, 4), 1U);
  EXPECT_EQ(io_threads_within(512 * mib, 256 * mib, 4), 2U);
  EXPECT_EQ(io_threads_within(8192 * mib, 256 * mib, 4), 4U);
}

TEST(memory_budget, limits_requests_but_leaves_room_for_the_largest) {
  const auto per_thread = [](std::uint64_t budget, unsigned threads, std::size_t message_bytes) {
    return memory_plan::request_bytes_per_thread(memory_plan::requests.of_member(budget), threads,
                                                 message_bytes);
  };
  EXPECT_EQ(per_thread(64 * mib, 1, 2 * mib), 32 * mib);
  EXPECT_EQ(per_thread(512 * mib, 1, 2 * mib), 256 * mib);
  EXPECT_EQ(per_thread(512 * mib, 2, 2 * mib), 128 * mib);
  EXPECT_EQ(per_thread(8192 * mib, 4, 2 * mib), 256 * mib);
  EXPECT_EQ(per_thread(64 * mib, 4, 100 * mib), 200 * mib);
}

TEST(memory_budget, grows_the_memtables_unless_the_quota_is_small) {
  EXPECT_EQ(memory_plan::memtable_bytes(512 * mib, -1), 64 * mib);
  EXPECT_EQ(memory_plan::memtable_bytes(2048 * mib, 2048 * mib), 256 * mib);
  EXPECT_EQ(memory_plan::memtable_bytes(8192 * mib, -1), 256 * mib);
  EXPECT_EQ(memory_plan::memtable_bytes(8192 * mib, 1024 * mib), 128 * mib);
  EXPECT_EQ(memory_plan::memtable_bytes(8192 * mib, 16 * mib), 64 * mib);
}

TEST(memory_budget, fits_the_limit_between_the_minimum_and_the_default) {
  EXPECT_EQ(memory_plan::member_budget_within(8192 * mib, 512 * mib), 512 * mib);
  EXPECT_EQ(memory_plan::member_budget_within(1024 * mib, 512 * mib), 256 * mib);
  EXPECT_EQ(memory_plan::member_budget_within(640 * mib, 512 * mib), 128 * mib);
  EXPECT_EQ(memory_plan::member_budget_within(100 * mib, 512 * mib), 64 * mib);
}

} // namespace
} // namespace troupe::options
