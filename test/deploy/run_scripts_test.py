"""Runs copies of deploy/run and .ci/run in a tree where the tools and programs that they start are mocks.

Usage: run_scripts_test.py TROUPE
"""

import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(ROOT / "test/support"))

from deadlines import PATIENCE_SECONDS
from server_process import free_port, wait_until

# Like the real one, it handles SIGINT although a background job starts with that signal ignored.
NINJA = f"""#!{sys.executable}
import pathlib, signal, sys, time
for number in signal.SIGINT, signal.SIGTERM:
    signal.signal(number, lambda *_: sys.exit("ninja: build stopped: interrupted by user."))
pathlib.Path("building").touch()
while not pathlib.Path("status").exists():
    time.sleep(0.01)
sys.exit(int(pathlib.Path("status").read_text()))
"""


class InMockTree(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree = self.home / "build/release"
        self.tree.mkdir(parents=True)

    def install(self, name, text):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text if text.startswith("#!") else f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
        return path


class DeployRun(InMockTree):
    def install_mocks(self, cmake=":", node='echo "node $$ $*"; exec sleep 300'):
        self.install("deploy/run", (ROOT / "deploy/run").read_text())
        self.install("deploy/setup", ":")
        self.install("bin/cmake", f"echo progress; {cmake}")
        self.install("bin/ninja", NINJA)
        self.install("build/release/apps/troupe/troupe", node)
        (self.tree / "CMakeCache.txt").write_text("TROUPE_JOBS:STRING=\n")

    def start(self, cmake=":"):
        self.install_mocks(cmake)
        self.errors = self.home / "stderr"
        with self.errors.open("w") as errors:
            node = self.enterContext(subprocess.Popen(
                [self.home / "deploy/run", "--flag"], cwd=self.home, stdout=subprocess.PIPE, stderr=errors, text=True,
                env={"PATH": f"{self.home}/bin:{os.environ['PATH']}"}, start_new_session=True))
        self.addCleanup(node.kill)
        return node

    def start_and_wait_for_the_build_of_troupectl(self):
        node = self.start()
        self.assertEqual(node.stdout.readline(), f"node {node.pid} --flag\n")
        wait_until((self.home / "building").exists, "the build of troupectl")
        self.assertFalse(self.is_unlocked())
        return node

    def is_unlocked(self):
        with (self.tree / "build.lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return False
        return True

    def last_message(self):
        wait_until(self.is_unlocked, "the end of the build")
        return self.errors.read_text().splitlines()[-1]

    def test_reports_the_outcome_of_the_build_while_the_node_runs(self):
        for status, message in (0, "troupectl is ready"), (1, "cannot build troupectl"):
            with self.subTest(status=status):
                self.setUp()
                node = self.start_and_wait_for_the_build_of_troupectl()
                (self.home / "status.new").write_text(str(status))
                (self.home / "status.new").rename(self.home / "status")
                self.assertIn(message, self.last_message())
                self.assertIsNone(node.poll())

    def test_a_signal_to_the_node_or_to_its_group_ends_the_build_silently(self):
        for send, number in (os.kill, signal.SIGTERM), (os.kill, signal.SIGKILL), (os.killpg, signal.SIGINT):
            with self.subTest(signal=number):
                self.setUp()
                node = self.start_and_wait_for_the_build_of_troupectl()
                send(node.pid, number)
                self.assertEqual(node.wait(PATIENCE_SECONDS), -number)
                self.assertIn("starting the node", self.last_message())

    def test_a_terminal_gets_a_text_log_and_then_the_addresses(self):
        self.install_mocks(node=f'exec "{TROUPE}" "$@"')
        url, screen = f"http://127.0.0.1:{free_port()}", bytearray()
        reader, terminal = os.openpty()
        self.addCleanup(os.close, reader)
        node = self.enterContext(subprocess.Popen(
            [self.home / "deploy/run", "--listen-client-urls", url, f"--advertise-client-urls={url}",
             f"--listen-peer-urls=http://127.0.0.1:{free_port()}"], cwd=self.home, stdout=terminal, stderr=terminal,
            env={"PATH": f"{self.home}/bin:{os.environ['PATH']}"}, start_new_session=True))
        self.addCleanup(os.killpg, node.pid, signal.SIGKILL)
        os.close(terminal)
        while b"put greeting hello" not in screen:
            screen += os.read(reader, 4096)
        log, greeting = screen.decode().split("Troupe is serving")
        self.assertIn("  info   starting Troupe", log)
        for text in f"Console:  {url}/console/", f"PATH={self.tree}/bin:$PATH", f"--endpoints={url[7:]} put":
            self.assertIn(text, greeting)

    def test_help_starts_no_first_build(self):
        self.install_mocks(cmake="exit 3")
        (self.tree / "apps/troupe/troupe").unlink()
        self.assertIn("JOBS=N", subprocess.check_output([self.home / "deploy/run", "--help"], text=True))

    def test_a_failed_build_of_the_server_starts_nothing(self):
        node = self.start(cmake="exit 3")
        self.assertEqual((node.stdout.read(), node.wait(PATIENCE_SECONDS)), ("", 3))
        self.assertTrue(self.is_unlocked())


class JobPool(InMockTree):
    def jobs(self, limits, cgroup, *options):
        """Returns the size of the pool for a process in `cgroup`, with these files in /sys/fs/cgroup."""
        module = (ROOT / "deploy/cmake/JobPool.cmake").read_text()
        for path in "/proc/self/cgroup", "/sys/fs/cgroup":
            module = module.replace(path, f"{self.home}{path}")
        self.install("proc/self/cgroup", cgroup)
        for name, limit in limits.items():
            self.install(f"sys/fs/cgroup/{name}", "").write_text(f"{limit}\n")
        # The machine has 64 GiB available.
        self.install("pool.cmake", f"""function(cmake_host_system_information _ out)
            set(${{out}} 65536 PARENT_SCOPE)
            endfunction()
            {module}
            message("${{TROUPE_POOL_SIZE}}")""")
        done = subprocess.run(["cmake", *options, "-P", self.home / "pool.cmake"], capture_output=True, text=True)
        return done.stderr.strip()

    def test_follows_the_lowest_limit_on_the_path_of_the_cgroup(self):
        for limits, cgroup, jobs in [
            ({"a/b/memory.max": "max"}, "0::/a/b", "31"),
            ({"a/b/memory.max": 16 << 30, "a/memory.max": 8 << 30}, "0::/a/b", "3"),
            ({"memory.max": 1 << 30}, "0::/", "1"),
            ({"memory/a/memory.limit_in_bytes": 2**63 - 4096}, "4:memory:/a", "31"),
            ({"memory/memory.limit_in_bytes": 6 << 30}, "3:cpu:/\n4:memory:/docker/1f", "2"),
        ]:
            with self.subTest(limits=limits):
                self.setUp()
                self.assertEqual(self.jobs(limits, cgroup), jobs)

    def test_can_be_set(self):
        self.assertEqual(self.jobs({"memory.max": 1 << 30}, "0::/", "-DTROUPE_JOBS=7"), "7")
        self.assertIn("must be a positive number", self.jobs({}, "0::/", "-DTROUPE_JOBS=0"))


class CiRun(InMockTree):
    def outcome(self, first, rest):
        """Returns the exit status and the last line. Each part is "run" (a test passes), "fail" or "unbuilt"."""
        self.install(".ci/run", (ROOT / ".ci/run").read_text())
        self.install("test/python", f'exec "{sys.executable}" -B "$@"')
        self.install("test/run", f"""[ $# = 0 ] && status={first} || status={rest}
            [ $status = unbuilt ] || echo "<a><testcase name='t' time='1' status='$status'/></a>" \\
                >{self.tree}/results${{1:+-$1}}.xml
            [ $status = run ]""")
        shutil.copytree(ROOT / "test/support", self.home / "test/support", dirs_exist_ok=True)
        done = subprocess.run(["bash", self.home / ".ci/run"], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout.splitlines()[-1]

    def test_runs_both_parts_and_fails_if_either_does(self):
        self.assertEqual(self.outcome("run", "run"), (0, "2 passed, 0 failed"))
        for parts in ("unbuilt", "run"), ("run", "unbuilt"), ("fail", "run"), ("run", "fail"):
            with self.subTest(parts=parts):
                self.assertEqual(self.outcome(*parts), (1, "1 passed, 1 failed"))


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)  # children would inherit an ignored SIGINT
    TROUPE = os.path.abspath(sys.argv.pop(1))
    unittest.main()
