"""What the measuring scripts share: where the programs are, a load with what it cost the server,
tables.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test" / "support"))

from server_process import DIE_WITH_PARENT, ETCD, Server, ServerFailed, wait_until  # noqa: E402  (found only now)

ETCD_COMMAND = shlex.quote(ETCD)
MIB = 1 << 20
WATCHERS = "etcd_debugging_mvcc_watcher_total"
PATIENCE_SECONDS = 60
HOLD_SECONDS = 3600  # longer than anything that watchers are held for


class LoadFailed(Exception):
    """The load generator reported failed calls or broke off."""


class UsageError(Exception):
    """The command line or a file that it names is wrong."""


class Cost(NamedTuple):
    """One load: `rate` in calls/s, latencies in ms, server CPU in microseconds per call, bytes
    per call.
    """

    rate: float
    p50_ms: float
    p99_ms: float
    cpu_us: float
    written: float


@contextlib.contextmanager
def work_directory(parent):
    """An empty directory in `parent`, gone afterwards; None: where temporary files are."""
    work = pathlib.Path(tempfile.mkdtemp(prefix="bench-", dir=parent))
    try:
        yield work
    finally:
        shutil.rmtree(work, ignore_errors=True)


class Programs:
    """The load generator, and where servers keep their data."""

    def __init__(self, load, directory):
        """`directory`: where data directories are made; None: the system's for temporary files."""
        self._load = load
        self._directory = directory

    def load(self, server, method, calls, first=0, keys=50):
        """Runs troupe-bench's "put" or "range" against `server`, call i on key (first + i) modulo
        `keys`. Every call must succeed.
        """
        flags = {"total": calls, "first": first, "key-space": keys}
        written = server.written_bytes()
        figures = self.bench(server, method, **flags)
        load = figures[method]
        return Cost(
            load["per_second"],
            load["p50_us"] / 1000,
            load["p99_us"] / 1000,
            figures["server"]["cpu_seconds"] / calls * 1e6,
            (server.written_bytes() - written) / calls,
        )

    def bench(self, server, command, **flags):
        """Runs a command of troupe-bench against `server`; what it reports, by section.

        `flags`: name -> value; True for a flag without one. Every call must succeed.
        """
        line = self._line(server, command, flags)
        done = subprocess.run(line, capture_output=True, text=True)
        if done.returncode != 0:
            raise LoadFailed(f"{shlex.join(line)}: {done.stderr.strip()} {done.stdout.strip()}")
        return json.loads(done.stdout)

    @contextlib.contextmanager
    def watchers(self, server, count, **flags):
        """The process that holds so many watchers, made by troupe-bench's "watch-create" with `flags`.
        Afterwards all of them must still be there.
        """
        awaited = server.metric(WATCHERS) + count
        flags |= {"watchers": count, "hold": HOLD_SECONDS}
        process = subprocess.Popen(
            [*DIE_WITH_PARENT, *self._line(server, "watch-create", flags)], stdout=subprocess.DEVNULL
        )

        def all_there():
            if process.poll() is not None:
                raise LoadFailed("the watchers ended")
            return server.metric(WATCHERS) >= awaited

        try:
            wait_until(all_there, f"{count} watchers", PATIENCE_SECONDS)
            yield process
            if not all_there():
                raise LoadFailed("watchers were lost")
        finally:
            process.kill()
            process.wait()

    def _line(self, server, command, flags):
        line = [self._load, command, "--endpoints", server.address]
        line += ["--server-pid", str(server.pid), "--output", "json"]
        for name, value in flags.items():
            line += [f"--{name.replace('_', '-')}"] + ([] if value is True else [str(value)])
        return line

    @contextlib.contextmanager
    def server(self, command):
        """A server on an empty data directory; both are gone afterwards."""
        with work_directory(self._directory) as work, Server(shlex.split(absolute(command)), work) as server:
            yield server


def parser(description):
    """An argument parser with what every measurement needs."""
    build = ROOT / "build" / "release"
    result = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    result.add_argument(
        "--server", default=str(build / "apps/troupe/troupe"), help="command of the node to measure"
    )
    result.add_argument("--load", default=str(build / "apps/troupe-bench/troupe-bench"))
    result.add_argument(
        "--directory",
        help="parent of all data directories (default: the system's directory for temporary files)",
    )
    return result


def absolute(command: str) -> str:
    """Resolves the program of a command line, because servers start in directories of their own."""
    program, *flags = shlex.split(command) or [""]
    found = shutil.which(program)
    if not found:
        raise UsageError(f"cannot find the program '{program}'")
    return shlex.join([os.path.abspath(found), *flags])


def version(command: str) -> str:
    """Returns the server's release or commit, followed by the flags of `command`."""
    program, *flags = shlex.split(command)
    done = subprocess.run([program, "--version"], capture_output=True, text=True)
    fields = dict(re.findall(r"(?m)^(.+?): (.+)$", done.stdout))
    if "Troupe Version" in fields:
        build = ["(profile-guided build)"] * ("profile-guided" in fields["Compiler"])
        return " ".join(["Troupe at commit", fields["Git SHA"], *build, *flags])
    if "etcd Version" in fields:
        return " ".join(["etcd", fields["etcd Version"], *flags])
    raise UsageError(f"{program} --version printed no version: {done.stderr.strip()}")


def machine(directory: str | None) -> str:
    model = re.search(r"(?m)^model name\s*: (.+)$", pathlib.Path("/proc/cpuinfo").read_text())
    line = ["df", "--output=fstype", directory or tempfile.gettempdir()]
    file_system = subprocess.run(line, capture_output=True, text=True).stdout.split()[1:]
    if not file_system:
        raise UsageError(f"cannot find the directory {line[-1]}")
    cores = len(os.sched_getaffinity(0))
    return f"{cores} cores of {model[1] if model else os.uname().machine}, data on {file_system[0]}"


def resident_mib(server):
    return server.resident_bytes() / MIB


def run(main):
    """Calls main() and turns failures into a message and exit status 2."""
    try:
        sys.exit(main())
    except (ServerFailed, LoadFailed, UsageError) as failure:
        print(f"FAILED: {failure}", file=sys.stderr)
        sys.exit(2)
