"""Faults of two members and their witness, under load. Every history must be linearizable; times are only printed.

Usage: pair_test.py TROUPE TROUPECTL CHECK_HISTORY LIBUNSYNCED SCENARIO...

The scenario `kubernetes` takes kube-apiserver from KUBE_APISERVER or PATH, and exits with 77 without it.
"""

import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import namespaces
from api_server import ApiServer
from auth_client import API, Caller
from cluster import Timing
from fault_run import FaultRun, Settings
from network import Network
from partial_faults_test import inject, prepare_disk
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import wait_until
from witness_state import WITNESS_KEY, await_witness, witness_writes

TROUPE, TROUPECTL, CHECKER, PRELOAD = map(os.path.abspath, sys.argv[1:5])
DEFAULT, FAST = Timing(100, 1000), Timing(50, 500)
ROLES = ("leader", "follower", "witness")
KINDS = ("kill", "pause", "isolate")
LINKS = [("cut", *ends) for ends in itertools.combinations(ROLES, 2)]
SINGLE_FAULTS = [*itertools.product(KINDS, ROLES), *LINKS]
SCENARIOS = {}


class PairRun(FaultRun):
    """`cluster` has the two members; the witness is a cluster of its own on the same network."""

    def __init__(self, timing):
        command = [TROUPE, "--memory-budget-bytes=64M"]
        super().__init__(API, Settings(command, CHECKER, timing, write_pause=0.02), ("m1", "m2", "witness"))
        self.witness, self.pair = None, []

    @contextlib.contextmanager
    def _cluster(self, scenario, work):
        cluster = super()._cluster(scenario, work)
        self.witness = cluster.members.pop("witness")
        self.witness.initial_cluster = None
        self.pair = list(cluster.members.values())
        for member in self.pair:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in self.pair)
            member.arguments.append(f"--witness={self.witness.url}{WITNESS_KEY}")
            if fault := getattr(scenario, "disk_fault", None):
                prepare_disk(fault, member, PRELOAD)
        with self.witness, cluster:
            await_witness(self.pair, "ready")
            yield cluster

    def execute_without_load(self, scenario):
        with contextlib.closing(Network(self.members)) as self.network:
            with self._cluster(scenario, Path("/run")) as self.cluster:
                scenario(self)

    def await_health(self):
        """Returns the processes by role."""
        # gRPC completes a reconnection only while a call waits for it, which the probes do not.
        for process in (self.witness, *self.pair):
            process.wait_ready()
        self.all_serve("after healing")
        wait_until(lambda: b"holder=0" in self.record().split(), self.cluster.log_tails)
        await_witness(self.pair, "ready")
        leader = self.cluster[self.cluster.leader()]
        return {"leader": leader, "follower": self.peer_of(leader), "witness": self.witness}

    def peer_of(self, member):
        return self.pair[1 - self.pair.index(member)]

    def at_witness(self, method, **fields):
        with Caller(self.witness) as caller:
            return caller.call(method, key=WITNESS_KEY.encode(), **fields)

    def record(self):
        return b"".join(found.value for found in self.at_witness("KV/Range").kvs)

    def hold(self, election_timeouts):
        time.sleep(election_timeouts * self.settings.timing.election)


class Fault:
    """Starts a fault of SINGLE_FAULTS. `survivors` are the names of the members that may still serve."""

    def __init__(self, run, processes, kind, *roles):
        self._run, self._kind, self._target = run, kind, processes[roles[0]]
        self.name = " ".join((kind, *roles))
        self.survivors = [each.name for each in run.pair if kind == "cut" or each is not self._target]
        names = {processes[role].name for role in roles}
        self.cuts = {link for link in itertools.permutations(run.members, 2)
                     if kind in ("cut", "isolate") and names <= set(link)}
        if kind == "no ingress":
            self.cuts = {(name, self._target.name) for name in run.members if name not in names}
        for link in self.cuts:
            run.network.cut(*link)
        if kind == "kill":
            self._target.kill()
        if kind == "pause":
            self._target.signal(signal.SIGSTOP)

    def heal(self, keep=()):
        self._run.network.heal(keep)
        if self._kind == "kill":
            self._target.start()
        if self._kind == "pause":
            self._target.signal(signal.SIGCONT)


def scenario(timing, **attributes):
    """See scenarios.py for the attributes. `disk_fault` is one of partial_faults_test.py."""
    def register(function):
        vars(function).update(timing=timing, **attributes)
        SCENARIOS[function.__name__] = function
        return function

    return register


def survive_each(run, faults):
    for each in faults:
        fault = Fault(run, run.await_health(), *each)
        run.serves(fault.survivors, fault.name)
        run.hold(3)
        run.serves(fault.survivors, "later in a fault")
        fault.heal()
    run.await_health()


@scenario(FAST, faults=2)
def sample(run):
    survive_each(run, [("kill", "leader"), ("cut", "leader", "follower")])


@scenario(DEFAULT, faults=len(SINGLE_FAULTS))
def single_faults(run):
    survive_each(run, SINGLE_FAULTS)


@scenario(DEFAULT, faults=2)
def no_ingress(run):
    survive_each(run, [("no ingress", "leader"), ("no ingress", "follower")])


@scenario(FAST, faults=30)
def double_faults(run):
    """Each ordered pair of processes and links. The first recovers first, so a stale member returns alone."""
    kinds = itertools.cycle(KINDS)
    for parts in itertools.permutations([*ROLES, *LINKS], 2):
        processes, faults = run.await_health(), []
        for part in parts:
            faults.append(Fault(run, processes, *(part if part in LINKS else (next(kinds), part))))
            run.hold(4)
        faults[0].heal(keep=faults[1].cuts)
        run.hold(4)
        faults[1].heal()
    run.await_health()


@scenario(FAST)
def stale_member(run):
    holder, stale, _ = run.await_health().values()
    stale.kill()
    run.serves([holder.name], "alone")
    holder.kill()
    stale.start()
    await_witness([stale], "held_by_peer")
    run.refuses(stale.name, 2)
    stale.kill()
    holder.start()
    run.serves([holder.name], "alone after a restart")
    stale.start()


@scenario(FAST, faults=2)
def member_and_witness(run):
    leader, follower, witness = run.await_health().values()
    witness.kill()
    leader.kill()
    run.refuses(follower.name, 3)
    witness.start()
    run.serves([follower.name], "the witness returns")
    witness.kill()
    await_witness([follower], "unavailable")
    run.serves([follower.name], "the holder loses the witness")
    leader.start()


def record_damages(run):
    """Yields functions that damage the record, each with the resulting state. Advance it while the pair is healthy."""
    witness, backup = run.witness, run.witness.directory / "backup"

    def snapshot(*arguments):
        done = subprocess.run([TROUPECTL, "--endpoints", witness.url, "snapshot", *arguments], capture_output=True)
        run.must(done.returncode == 0, done.stderr)

    def restore(token):
        witness.kill()
        shutil.rmtree(witness.data_dir)
        snapshot("restore", backup, f"--data-dir={witness.data_dir}", f"--name={witness.name}",
                 f"--initial-cluster={witness.name}={witness.peer_url}", f"--initial-cluster-token={token}",
                 f"--initial-advertise-peer-urls={witness.peer_url}")
        witness.start()
        witness.wait_ready()

    yield lambda: run.at_witness("KV/DeleteRange"), "missing"
    foreign = b"troupe-witness-1 cluster=1 " + run.record().split(b" ", 2)[2]
    yield lambda: run.at_witness("KV/Put", value=foreign), "foreign"
    snapshot("save", backup)
    survive_each(run, [("kill", "follower")])
    wait_until(lambda: all(run.record() in (each.data_dir / "witness").read_bytes() for each in run.pair),
               "both members have stored a record that is newer than the backup")
    yield lambda: restore("etcd-cluster"), "outdated"
    # A stale member knows no newer record than this one. Only the witness's new cluster ID shows the restore.
    snapshot("save", backup)
    yield lambda: restore("new"), "outdated"


def await_new_epoch(run, old_record, state):
    if state == "foreign":
        await_witness(run.pair, state)
        run.all_serve("with a foreign record")
        run.must(b"cluster=1 " in run.record(), "another cluster's record was overwritten")
        run.at_witness("KV/DeleteRange")
    wait_until(lambda: (new := run.record()) and new.split()[3:5] != old_record.split()[3:5]
               and all(new in (each.data_dir / "witness").read_bytes() for each in run.pair), run.cluster.log_tails)
    run.await_health()


@scenario(FAST, faults=2)
def damaged_record(run):
    for damage, state in record_damages(run):
        record = run.record()
        damage()
        await_new_epoch(run, record, state)
    survive_each(run, [("kill", "leader")])


@scenario(FAST, faults=5)
def damaged_record_and_stale_member(run):
    for damage, state in record_damages(run):
        processes, record = run.await_health(), run.record()
        holder, stale, _ = processes.values()
        stale.kill()
        run.serves([holder.name], "alone")
        cut = Fault(run, processes, "cut", "leader", "follower")
        damage()
        stale.start()
        await_witness(run.pair, state)
        run.refuses(stale.name, 3)
        run.refuses(holder.name)
        cut.heal()
        await_new_epoch(run, record, state)


@scenario(DEFAULT, relayed=True, faults=0)
def slow_or_absent_witness(run):
    writes = witness_writes(run.pair)
    for name, start in (("slow", lambda: run.network.slow("witness", 2500, 0, 0)), ("absent", run.witness.kill)):
        await_witness(run.pair, "ready")
        start()
        await_witness(run.pair, "unavailable")
        for _ in range(10):
            run.all_serve(name)
        run.network.heal()
    run.witness.start()
    run.witness.wait_ready()
    start = time.monotonic()
    await_witness(run.pair, "ready")
    run.note("reconnection", time.monotonic() - start)
    run.must(witness_writes(run.pair) == writes, "a healthy pair wrote to its witness")


def hang_disks(run, fault):
    for role in ROLES[:2]:
        member = run.await_health()[role]
        peer = run.peer_of(member)
        heal = inject(fault, member, run.network)
        end = time.monotonic() + 2 * PATIENCE_SECONDS
        with run._session("filler", peer.name) as session:
            while not peer.metric("troupe_witness_alone"):
                run.must(time.monotonic() < end, f"the peer of a {role} with a {fault} does not continue alone")
                start = time.monotonic()
                # A store waits for its disk only when its memtables are full.
                session.call({"put": {"key": "filler", "value": str(start).ljust(100_000)}}, 0.25)
                run.serves([peer.name], "a probe")
                run.note(f"longest gap, {role}", time.monotonic() - start)
        run.hold(5)
        run.serves([peer.name], "later in a fault")
        heal()
    run.await_health()


@scenario(DEFAULT, faults=2, disk_fault="hung_log")
def hung_log(run):
    hang_disks(run, "hung_log")


@scenario(DEFAULT, faults=2, disk_fault="hung_store")
def hung_store(run):
    hang_disks(run, "hung_store")


@scenario(DEFAULT)
def leases(run):
    renewed, abandoned = 1, 2
    leader, follower, _ = run.await_health().values()
    with run._session("leases", follower.name) as session:
        run.must(session.lease("grant", renewed, 8) and session.lease("grant", abandoned, 12), "no leases")
        leader.kill()

        def renew_until_the_other_expires():
            run.must(session.lease("keep_alive", renewed) != 0, "a renewed lease expired")
            return session.lease("time_to_live", abandoned) == -1

        wait_until(renew_until_the_other_expires, "the expiry of a lease")
    leader.start()


@scenario(DEFAULT)
def kubernetes(run):
    """The API server needs no restart, and serves writes and watches during each fault."""
    program = os.environ.get("KUBE_APISERVER") or shutil.which("kube-apiserver")
    if not program:
        print("skipped: needs kube-apiserver in PATH or in KUBE_APISERVER")
        sys.exit(namespaces.SKIPPED)
    server = ApiServer(program, Path("/run"), Authority(Path("/run/pki")), run.pair)
    path, numbers, created = "/api/v1/namespaces/default/configmaps", itertools.count(), set()

    def create():
        name = f"c{next(numbers)}"
        if server.request("POST", f"{path}?timeout=1s", {"metadata": {"name": name}})[0] == 201:
            created.add(name)
        return name in created

    def watch_names():
        """Starts again when the watch ends, as an informer does."""
        while True:
            with contextlib.closing(server.connect()) as connection:
                connection.request("GET", f"{path}?watch=1&resourceVersion=0")
                for line in connection.getresponse():
                    yield json.loads(line).get("object", {}).get("metadata", {}).get("name")

    wait_until(lambda: server.request("GET", "/readyz")[0] == 200 and create(), server.log_tail, 3 * PATIENCE_SECONDS)
    names, watched = watch_names(), set()
    for each in SINGLE_FAULTS:
        fault, start = Fault(run, run.await_health(), *each), time.monotonic()
        wait_until(create, server.log_tail, 2 * PATIENCE_SECONDS)
        run.note(f"{fault.name}, write", time.monotonic() - start)
        wait_until(lambda: watched.add(next(names)) or created <= watched, server.log_tail, 2 * PATIENCE_SECONDS)
        run.note(f"{fault.name}, event", time.monotonic() - start)
        # etcd's client spreads its calls over both members. An isolated one cannot know that its peer serves.
        if each[0] != "isolate":
            wait_until(lambda: all(create() for _ in range(10)), server.log_tail, 2 * PATIENCE_SECONDS)
            run.note(f"{fault.name}, ten in a row", time.monotonic() - start)
        fault.heal()
    run.await_health()
    listed = json.loads(server.request("GET", path)[1])["items"]
    run.must(created <= {item["metadata"]["name"] for item in listed}, "an acknowledged object is lost")
    server.kill()


def main():
    namespaces.enter()
    for name in sys.argv[5:]:
        chosen = SCENARIOS[name]
        run, start = PairRun(chosen.timing), time.monotonic()
        try:
            if chosen is kubernetes:
                run.execute_without_load(chosen)
            else:
                run.execute(chosen, keep=f"pair-{name}-failure")
        finally:
            print(f"{name}: {time.monotonic() - start:.1f} s: {run.figures_text()}", flush=True)


if __name__ == "__main__":
    main()
