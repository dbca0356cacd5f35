"""Runs one availability case on one server, in namespaces of its own.

    outcome = run(case, ["/usr/bin/etcd"], slow_syncs)
"""

import contextlib
import itertools
import json
import os
import pickle
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import host_cgroups
import namespaces
from auth_client import API
from availability import observing
from bottlenecks import limited_cpu
from cluster import CLIENT_PORT, Cluster, Member, Timing
from network import Network
from server_process import DIE_WITH_PARENT, ServerFailed
from server_process import Cluster as Servers
from trouble import NETWORK_KINDS, ONCE, Case, Trouble
from write_load import Load, Write, writing

CALM_SECONDS, RECOVERY_SECONDS = 2, 10
WRITES_PER_SECOND = 4
PROBE_SECONDS, LEASE_SECONDS = 8, 10
STOP_SECONDS = 15
# etcd keeps 150 descriptors for itself, and the other clients need a few.
UNUSED_DESCRIPTORS = 200
# While all calls fail at once, only this poller advances a new connection. Its default is 5 s.
GRPC_SETTINGS = {"GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS": "100"}


class Outcome(NamedTuple):
    """Times are in seconds since the trouble began."""

    written: list[float]  # when the writes of the client with failover succeeded
    ended: float
    failed_calls: dict[str, dict[str, int]]  # by client and error
    lost_leases: int
    ended_watches: int
    exits: list[str]  # the last log line of each member that ended by itself

    def failures(self, client: str) -> int:
        return sum(self.failed_calls[client].values())

    def longest_outage(self) -> tuple[float, float]:
        return max(itertools.pairwise([0, *self.written, self.ended]), key=lambda gap: gap[1] - gap[0])


def run(case: Case, server: list[str], slow_syncs: str, keep: Path | None = None) -> Outcome:
    """`keep`: a directory for the members' logs."""
    with tempfile.TemporaryDirectory() as directory, memory_cgroups(case) as cgroups:
        Path(directory, "case").write_bytes(pickle.dumps((case, server, slow_syncs, cgroups)))
        done = subprocess.run([*DIE_WITH_PARENT, sys.executable, "-B", __file__, directory], check=False,
                              capture_output=True, text=True, env={**os.environ, **GRPC_SETTINGS})
        for log in Path(directory).glob("m*/log") if keep else ():
            keep.mkdir(parents=True, exist_ok=True)
            (keep / log.parent.name).write_bytes(log.read_bytes())
    if done.returncode != 0:
        raise ServerFailed(f"{server[0]} did not finish {case}\n{done.stdout}{done.stderr}")
    return Outcome(*json.loads(done.stdout))


@contextlib.contextmanager
def memory_cgroups(case: Case) -> Iterator[dict[int, Path]]:
    """Yields a child of this process's cgroup for each member with a memory limit."""
    own, result = host_cgroups.own(), {}
    try:
        for number, trouble in enumerate(case.troubles):
            if trouble and trouble.kind == "memory":
                parent = own.get("memory") or own[host_cgroups.UNIFIED]
                result[number] = Path(tempfile.mkdtemp(prefix="troupe-", dir=parent))
                limit = "memory.limit_in_bytes" if "memory" in own else "memory.max"
                (result[number] / limit).write_text(f"{trouble.amount}M")
        yield result
    finally:
        host_cgroups.remove(result.values())


def delay_syncs(member: Member, milliseconds: int) -> None:
    (member.directory / "next").write_text(str(milliseconds))
    (member.directory / "next").rename(member.directory / "delay")


class Run:
    def __init__(self, case: Case, network: Network, cluster: Cluster) -> None:
        self.case, self.network, self.cluster = case, network, cluster
        self.members = Servers(cluster.members.values())
        self.exits: list[str] = []
        self.healed = threading.Event()

    def lead_with_first(self) -> None:
        while (leader := self.cluster.leader()) != self.members[0].name:
            self.move_leader(leader, self.members[0])

    def move_leader(self, leader: str, to: Member) -> None:
        if status := self.cluster.status(to.name):
            request = API.MoveLeaderRequest(targetID=status.header.member_id)
            self.cluster.call(leader, "Maintenance/MoveLeader", request, 5)

    def inflict(self, member: Member, trouble: Trouble) -> None:
        """Returns when the trouble has ended."""
        kind, amount = trouble
        seconds = amount if kind in ONCE else None
        with contextlib.ExitStack() as stack:
            if kind.endswith("_syncs"):
                delay_syncs(member, 10**9 if seconds else amount)
                stack.callback(delay_syncs, member, 0)
            elif kind == "pause":
                member.signal(signal.SIGSTOP)
                stack.callback(member.signal, signal.SIGCONT)
            elif kind == "little_cpu":
                stack.enter_context(limited_cpu([member]))
            elif kind in NETWORK_KINDS:
                delay, loss, rate = (amount if kind == each else 0 for each in NETWORK_KINDS)
                self.network.slow(member.name, delay, delay / 10, loss / 100, rate * 1000)
                stack.callback(self.network.slow, member.name, 0, 0, 0)
            elif kind == "descriptors":
                address = self.network.address[member.name], CLIENT_PORT
                for _ in range(amount - UNUSED_DESCRIPTORS):
                    idle = stack.enter_context(socket.create_connection(address))
                    idle.sendall(b"GET /version HTTP/1.1\r\nHost: member\r\n\r\n")
            self.healed.wait(seconds)

    def hold_event(self) -> None:
        time.sleep(self.case.seconds / 4)
        first, last = self.members[0], self.members[-1]
        if self.case.event == "move_leader":
            self.move_leader(first.name, last)
        victims = {"kill_leader": [first], "stop_leader": [first], "kill_follower": [last], "kill_all": self.members}
        victims = Servers(victims.get(self.case.event, ()))
        self.note_exits(victims)
        if self.case.event == "stop_leader":
            first.signal(signal.SIGTERM)
            with contextlib.suppress(ServerFailed):
                first.wait_end(STOP_SECONDS)
        victims.kill()
        time.sleep(2)
        for member in victims:
            member.start()

    def note_exits(self, members: Servers) -> None:
        self.exits += [f"{each.name}: {each.log_tail(1)}" for each in members if not each.running]

    def load(self, **options: bool) -> Load:
        value = random.Random(0).randbytes(self.case.value_bytes)
        put = API.TxnRequest(success=[{"request_put": {"key": b"written", "value": value}}])
        return Load([each.address for each in self.members], put.SerializeToString(), WRITES_PER_SECOND, **options)

    def measure(self) -> Outcome:
        self.lead_with_first()
        with (observing(self.members, PROBE_SECONDS, LEASE_SECONDS, may_exit=True) as seen,
              writing(self.load()) as plain, writing(self.load(retry=True, fails_over=True)) as patient):
            began = time.monotonic()
            time.sleep(CALM_SECONDS)
            with ThreadPoolExecutor(len(self.members)) as pool:
                troubles = [pool.submit(self.inflict, *each)
                            for each in zip(self.members, self.case.troubles, strict=True) if each[1]]
                threading.Timer(self.case.seconds, self.healed.set).start()
                self.hold_event()  # on this thread, because a member dies with the thread that started it
                self.healed.wait()
            for each in troubles:
                each.result()
            time.sleep(RECOVERY_SECONDS)
            ended = time.monotonic() - began - CALM_SECONDS
        self.note_exits(self.members)
        written = sorted(each.ended - CALM_SECONDS for each in patient if each.outcome == "ok")
        failed = {"plain writes": errors_of(plain), "writes with failover": errors_of(patient),
                  "reads": seen.probe_errors}
        return Outcome([each for each in written if 0 < each < ended], ended, failed, seen.lost_leases,
                       seen.ended_watches, self.exits)


def errors_of(writes: list[Write]) -> dict[str, int]:
    return Counter(each.error for each in writes if each.error)


def main() -> None:
    namespaces.enter()
    directory = Path(sys.argv[1])
    case, server, slow_syncs, cgroups = pickle.loads((directory / "case").read_bytes())
    kinds = {each.kind for each in case.troubles if each}
    network = Network([f"m{number + 1}" for number in range(len(case.troubles))], not kinds.isdisjoint(NETWORK_KINDS))
    cluster = Cluster(API, server, network, directory, Timing(100, 1000))
    for number, (member, trouble) in enumerate(zip(cluster.members.values(), case.troubles, strict=True)):
        launcher = [slow_syncs, str(member.directory / "delay")] if trouble and trouble.kind.endswith("_syncs") else []
        if trouble and trouble.kind == "descriptors":
            launcher = ["prlimit", f"--nofile={trouble.amount}"]
        if number in cgroups:
            launcher = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(cgroups[number] / "cgroup.procs")]
        member.use([*launcher, *server])
    with cluster:
        print(json.dumps(Run(case, network, cluster).measure()), flush=True)
    os._exit(0)  # gRPC's threads may still wait for calls.


if __name__ == "__main__":
    main()
