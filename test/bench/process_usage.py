"""Reads the resource usage of a child process, including that of its threads that have ended."""

import os
import pathlib
import re
import signal
from typing import NamedTuple

import measure


class Usage(NamedTuple):
    """The totals of one process since it started."""

    cpu_seconds: float
    switches: int  # voluntary context switches
    written_bytes: int  # sent to a block device, in whole pages
    peak_rss_bytes: int
    threads: int

    def since(self, earlier: "Usage") -> "Usage":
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
