"""Runs one row of compare_etcd against one server program."""

import concurrent.futures
import contextlib
import json
import shlex
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

import api_server_load
import measure
from matrix_rows import Calls, Report, Row
from peer_delay import delayed
from pki import Authority
from process_usage import Usage, usage_of, wait_for_compactions
from server_process import DIE_WITH_PARENT, Cluster, Server, founding
from store_steps import Step

Sample = dict[str, float | None]

# The large puts exceed the default quota of 2 GiB on a fast disk.
SERVER_FLAGS = ("--quota-backend-bytes", str(8 << 30))


@contextlib.contextmanager
def cluster(
    command: str,
    size: int,
    parent: str | None,
    flags: tuple[str, ...] = (),
    ca: Authority | None = None,
    round_trip_ms: float = 0,
) -> Iterator[Cluster]:
    """Starts a cluster on empty directories and yields its members once one of them leads. `ca` enables mutual TLS."""
    with measure.work_directory(parent) as work, contextlib.ExitStack() as stack:
        members = founding(size, shlex.split(measure.absolute(command)), work, SERVER_FLAGS + flags, authority=ca)
        if round_trip_ms:
            stack.enter_context(delayed(members, round_trip_ms))
        stack.enter_context(members).leader()
        yield members


def bench(
    program: str, command: str, target: Server, at_boundary: Callable[[], object] | None = None, may_fail: bool = False
) -> Report:
    """Runs troupe-bench. If `at_boundary` is given, it is called before and after the measured phase.

    With `may_fail`, a load that ran to its end returns its report even if some calls failed.
    """
    line = [program, *command.split(), "--endpoints", target.address, "--output", "json"]
    if at_boundary:
        line.append("--handshake")
    with subprocess.Popen(
        [*DIE_WITH_PARENT, *line], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout
        output = ""
        for text in process.stdout:
            if at_boundary and text in ("begin\n", "end\n"):
                at_boundary()
                print(file=process.stdin, flush=True)
            else:
                output += text
    if process.returncode != 0 and not (may_fail and process.returncode == 1 and output.startswith("{")):
        raise measure.LoadFailed(f"{shlex.join(line)}: {output.strip()}")
    return json.loads(output)


def run_steps(load: str, steps: tuple[Step, ...], target: Server) -> None:
    for step in steps:
        if isinstance(step, str):
            bench(load, step, target)
        else:
            step(target)


def kubeadm_flags(server: str) -> tuple[str, ...]:
    """Returns the progress interval that kubeadm sets. Before etcd 3.6 the flag has a prefix."""
    usage = subprocess.run([*shlex.split(server), "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    name = "watch-progress-notify-interval"
    return (f"--{name}=5s" if f"--{name}".encode() in usage else f"--experimental-{name}=5s",)


def percentiles(latencies: list[float]) -> tuple[int | None, int | None]:
    """Returns p50 and p99, or None for both if there are too few latencies."""
    if len(latencies) < 2:
        return None, None
    cuts = statistics.quantiles(latencies, n=100, method="inclusive")
    return round(cuts[49]), round(cuts[98])


def run_floor(program: str, members: int, parent: str | None, seconds: float) -> Sample:
    with measure.work_directory(parent) as work:
        done = subprocess.run([program, work, str(members), str(seconds)], capture_output=True, text=True)
    if done.returncode != 0:
        raise measure.LoadFailed(f"{program}: {done.stderr.strip()}")
    return json.loads(done.stdout)


def run_together(row: Row, servers: list[str], load: str, directory: str | None, seconds: float) -> list[Sample]:
    """Measures the row on all servers at once, so that a change of the machine's speed affects each alike."""
    start = threading.Barrier(len(servers))

    def run(server: str) -> Sample | None:
        try:
            return run_row(row, server, load, directory, seconds, start.wait)
        except threading.BrokenBarrierError:
            return None  # another thread raises the cause
        except BaseException:
            start.abort()
            raise

    with concurrent.futures.ThreadPoolExecutor() as threads:
        return [sample for sample in threads.map(run, servers) if sample]


def run_row(
    row: Row, server: str, load: str, directory: str | None, seconds: float, at_start: Callable[[], object] = tuple
) -> Sample:
    """Measures the row on a new cluster. Costs are sums over the members. `at_start` precedes the measured phase."""
    with contextlib.ExitStack() as stack:
        flags: tuple[str, ...] = ()
        ca = None
        if row.api_server:
            flags = () if row.api_server.lists else kubeadm_flags(server)
            ca = Authority(stack.enter_context(measure.work_directory(directory)) / "pki")
        members = stack.enter_context(cluster(server, row.members, directory, flags, ca, row.round_trip_ms))
        leader = members.leaders()
        target = next(member for member in members if (member in leader) != row.at_follower)
        snapshots: list[list[Usage]] = []

        def snapshot() -> None:
            if row.long or (row.aged and not snapshots):
                for member in members:
                    wait_for_compactions(member, min(seconds, 2))
            if not snapshots:
                at_start()
            snapshots.append([usage_of(member.pid) for member in members])

        run_steps(load, row.prepare, target)
        if row.command:
            assert row.read
            calls = row.read(bench(load, row.command, target, snapshot))
        elif row.load:
            latencies = row.load(target, snapshot)
            calls = Calls(len(latencies), None, *percentiles(latencies))
        elif row.api_server:
            assert ca
            latencies = api_server_load.run(members, ca, *row.api_server, snapshot)
            count = len(latencies) if row.api_server.lists else row.api_server.seconds
            calls = Calls(count, None, *percentiles(latencies))
        else:
            time.sleep(seconds / 2)  # lets the work that follows the start and the warm-up finish
            snapshot()
            begin = time.monotonic()
            time.sleep(2 * seconds)
            snapshot()
            calls = Calls(time.monotonic() - begin)
        run_steps(load, row.check, target)
        if members.leaders() != leader:
            raise measure.LoadFailed("the leader changed during the load")
    if calls.count == 0:
        raise measure.LoadFailed("the load made no calls")
    used = [after.since(before) for before, after in zip(*snapshots, strict=True)]
    return {
        "calls": calls.count,
        "rate": calls.rate,
        "p50_us": calls.p50_us,
        "p99_us": calls.p99_us,
        "cpu_us": round(sum(each.cpu_seconds for each in used) * 1e6 / calls.count, 3),
        "switches": round(sum(each.switches for each in used) / calls.count, 5),
        "written_bytes": round(sum(each.written_bytes for each in used) / calls.count, 1),
        "peak_rss_bytes": sum(each.peak_rss_bytes for each in used),
        **(calls.details or {}),
    }
