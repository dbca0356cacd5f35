"""The cgroups of test hosts, and the process that removes them when the test has ended, however it ends.

As a program: host_cgroups.py DIRECTORY CGROUP... waits for the end of its input, kills the processes in the cgroups,
and removes the cgroups and the directory.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import sys
import time

from deadlines import PATIENCE_SECONDS

UNIFIED = ""  # The key of the cgroup2 hierarchy. The others have keys such as "cpu,cpuacct" and "name=systemd".


def own():
    """This process's cgroup directory in each mounted hierarchy."""
    mounts = [line.split() for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines()]
    result = {}
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, hierarchy, path = line.split(":", 2)
        for _, _, _, root, target, *_, kind, _, options in mounts:
            matches = kind == "cgroup" and set(hierarchy.split(",")) <= set(options.split(","))
            if (kind == "cgroup2" if hierarchy == UNIFIED else matches) and pathlib.Path(path).is_relative_to(root):
                result[hierarchy] = target / pathlib.Path(path).relative_to(root)
    return result


def children(cgroups, name):
    return {hierarchy: path / name for hierarchy, path in cgroups.items()}


def create(cgroups):
    for hierarchy, path in cgroups.items():
        path.mkdir()
        if "cpuset" in hierarchy.split(","):  # A new cpuset of cgroup v1 is empty, and takes no process.
            for name in ("cpuset.cpus", "cpuset.mems"):
                (path / name).write_text((path.parent / name).read_text())


def remove(paths):
    """Kills the processes in the cgroups and their descendants, and removes them from the leaves up."""
    deadline = time.monotonic() + 2 * PATIENCE_SECONDS
    while left := [pathlib.Path(cgroup) for path in paths for cgroup, _, _ in os.walk(path, topdown=False)]:
        if time.monotonic() > deadline:
            raise AssertionError(f"failed to remove the cgroups {left}")
        for cgroup in left:
            with contextlib.suppress(OSError):
                if (cgroup / "freezer.state").exists():  # A frozen process does not die.
                    (cgroup / "freezer.state").write_text("THAWED")
                for pid in map(int, (cgroup / "cgroup.procs").read_text().split()):
                    if pid > 0:
                        os.kill(pid, signal.SIGKILL)
                cgroup.rmdir()
        time.sleep(0.05)


if __name__ == "__main__":
    sys.stdin.read()
    remove(sys.argv[2:])
    shutil.rmtree(sys.argv[1])
