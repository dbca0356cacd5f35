"""Runs the tests in a chroot that build_test.py has made. Usage: suite_test.py TREES {debian13,arm64}"""

import pathlib
import sys

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import chroot
from build_tree import BuildTree

# qemu-user reports no memory in /proc/self/stat, and without binfmt_misc a test cannot start another arm64 program.
NOT_UNDER_QEMU = ":".join((
    "node_metrics_test.the_process_is_described_as_it_is",
    "host_log.closed_pipe_does_not_kill_the_process",
    "rocksdb_engine.a_killed_process_leaves_one_cut_through_all_families",
))
SUITES = {
    "debian13": "./test/run all",
    # CMake starts the test programs under the emulator.
    "arm64": "deploy/setup --arm64 test/packages-unit.txt; cmake --preset arm64 -DTROUPE_TESTS=ON; "
             "cmake --build build/arm64 --target unit_tests; "
             f"GTEST_FILTER=-{NOT_UNDER_QEMU} "
             "ctest --test-dir build/arm64 -L '^unit$' -j $((3 * $(nproc))) --output-on-failure --no-tests=error",
}

if __name__ == "__main__":
    chroot.require()
    BuildTree(*sys.argv[1:]).run(SUITES[sys.argv[2]])
