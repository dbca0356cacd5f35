"""Reads the resource usage of a child process, including that of its threads that have ended."""

import contextlib
import os
import pathlib
import re
import signal
import time
from typing import NamedTuple

import measure
from server_process import CLOCK_TICKS, Server, wait_until


class Usage(NamedTuple):
    """The totals of one process since it started."""

    cpu_seconds: float
    switches: int  # voluntary context switches
    written_bytes: int  # sent to a block device, in whole pages
    peak_rss_bytes: int
    threads: int

    def since(self, earlier: Usage) -> Usage:
        """Returns the growth of the counters. The peak RSS stays that of the whole lifetime."""
        # Sampling makes each thread sleep twice in the interval: after the first SIGCONT and at the second SIGSTOP.
        sampling = earlier.threads + self.threads
        return self._replace(
            cpu_seconds=self.cpu_seconds - earlier.cpu_seconds,
            switches=max(0, self.switches - earlier.switches - sampling),
            written_bytes=self.written_bytes - earlier.written_bytes,
        )


def usage_of(pid: int) -> Usage:
    """Stops the child process for an instant and returns its usage.

    /proc has context switches only for live threads, and CPU time only in clock ticks. wait4 reports both for the
    whole process and needs no privileges, but only for a child that has stopped or ended.
    """
    os.kill(pid, signal.SIGSTOP)
    _, status, usage = os.wait4(pid, os.WUNTRACED)
    if not os.WIFSTOPPED(status):
        raise measure.LoadFailed(f"process {pid} ended with status {os.waitstatus_to_exitcode(status)}")
    try:
        # ru_maxrss would include the memory of the parent before exec.
        fields = dict(re.findall(r"(?m)^(\w+):\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text()))
    finally:
        os.kill(pid, signal.SIGCONT)
    return Usage(
        cpu_seconds=usage.ru_utime + usage.ru_stime,
        switches=usage.ru_nvcsw,
        written_bytes=usage.ru_oublock * 512,
        peak_rss_bytes=int(fields["VmHWM"]) * 1024,
        threads=int(fields["Threads"]),
    )


class Thread(NamedTuple):
    name: str
    state: str  # as in proc(5): S sleeps, R runs or is runnable, D waits for the disk
    cpu_seconds: float


def threads_of(pid: int) -> list[Thread]:
    """Returns the live threads of a process."""
    result = []
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name, rest = (task / "stat").read_text().split("(", 1)[1].rsplit(")", 1)
            fields = rest.split()
            result.append(Thread(name, fields[0], (int(fields[11]) + int(fields[12])) / CLOCK_TICKS))
    return result


def wait_for_compactions(server: Server, quiet_seconds: float = 2) -> None:
    """Waits until Troupe or etcd has written next to nothing, and used under a tenth of a core, for `quiet_seconds`."""

    def is_idle() -> bool:
        written, cpu = server.written_bytes(), server.cpu_seconds()
        time.sleep(quiet_seconds)
        # A compaction writes nothing while it waits for the disk or deletes its inputs.
        if any(thread.name.startswith("rocksdb:") and thread.state != "S" for thread in threads_of(server.pid)):
            return False
        return server.written_bytes() - written < measure.MIB and server.cpu_seconds() - cpu < quiet_seconds / 10

    wait_until(is_idle, "the end of the compactions", 3600)
