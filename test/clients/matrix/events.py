"""Runs client libraries through one event on a new cluster. Inside namespaces.enter() only."""

import contextlib
import itertools
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from auth_client import API, Caller
from cluster import Cluster, Timing
from drivers import Driver
from leader_events import Repeater, move, restart
from network import Network
from relay_process import GrpcProxy, Relay
from server_process import Cluster as Servers
from server_process import wait_until
from trouble_run import delay_syncs

ROLLING_RESTART, KILLED_LEADER, CUT_OFF, HUNG_DISK = EVENTS = (
    "rolling restart", "killed leader", "cut-off member", "hung disk")
DIRECT, RELAYED, SINGLE = "directly", "through a relay", "with one endpoint"
ROUNDS_PER_SECOND = 4
RECONNECT_SECONDS = 4


class Call(NamedTuple):
    operation: str
    result: str
    was_told: bool  # It began after the member had noticed its trouble.
    applied: int


class Scene:
    """Three members and a relay. `members[0]` is the victim: the first endpoint, and the one that the relay uses."""

    def __init__(self, stack, server, slow_syncs, is_etcd=False):
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.network = stack.enter_context(contextlib.closing(Network(["m1", "m2", "m3"])))
        cluster = Cluster(API, [server], self.network, self.directory, Timing(100, 1000))
        self.members = Servers(cluster.members.values())
        for member in self.members:
            member.use([slow_syncs, str(member.directory / "delay"), server])
        stack.enter_context(cluster)
        self.is_etcd, self.noticed = is_etcd, False
        self.relay = stack.enter_context((GrpcProxy if is_etcd else Relay)(server, self.directory / "r", self.members))
        with Caller(self.relay) as caller:
            caller.call("Lease/LeaseGrant", ID=1, TTL=3600)
            caller.call("KV/Put", key=b"fixed", value=b"v")
        self.members.sort(key=lambda each: 'grpc_method="Put"' not in "".join(
            line for line in each.metrics().splitlines() if not line.endswith(" 0")))

    def choose_leader(self, event):
        while (self.members.leader() is self.members[0]) != (event == KILLED_LEADER):
            move(self.members[::-1] if event != KILLED_LEADER else self.members, self.members.leader())

    def await_refusals(self):
        if not self.is_etcd:
            with Caller(self.members[0]) as caller:
                wait_until(lambda: "no connection available" in caller.status("KV/Range", key=b"any"), "a refusal")
            self.noticed = True

    def hold(self, event, seconds):
        victim, until = self.members[0], time.monotonic() + seconds
        if event == ROLLING_RESTART:
            for member in self.members:
                restart(self.members, member)
                time.sleep(RECONNECT_SECONDS)
            return
        if event == KILLED_LEADER:
            victim.kill()
        else:
            self.network.isolate(victim.name) if event == CUT_OFF else delay_syncs(victim, 10**9)
            self.await_refusals()
        time.sleep(max(0, until - time.monotonic()))


def run(server, slow_syncs, libraries, event, seconds, is_etcd=False):
    """Returns the calls by library and path. The trouble lasts until all calls have ended."""
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, server, slow_syncs, is_etcd)
        scene.choose_leader(event)
        paths = {DIRECT: scene.members, RELAYED: [scene.relay]}
        if event == KILLED_LEADER:
            paths[SINGLE] = [scene.members[1]]
        log = stack.enter_context((scene.directory / "drivers.log").open("w"))
        drivers = {(each.name, path): stack.enter_context(contextlib.closing(Driver(each, servers, log)))
                   for each in libraries for path, servers in paths.items()}
        for driver in drivers.values():
            warm_up(driver)
        told = set()
        turns = itertools.cycle([(each, operation) for each in drivers.values() for operation in each.operations])
        per_second = ROUNDS_PER_SECOND * sum(len(each.operations) for each in drivers.values())
        due = itertools.count(time.monotonic(), 1 / per_second)

        def begin_next():
            time.sleep(max(0, next(due) - time.monotonic()))
            driver, operation = next(turns)
            noticed, key = scene.noticed, driver.begin(operation)
            if noticed:
                told.add(key)

        with Repeater(begin_next, 0) as load:
            time.sleep(1)
            scene.hold(event, seconds)
        assert not load.errors, load.errors
        results = {name: driver.finish() for name, driver in drivers.items()}
        scene.network.heal()
        delay_syncs(scene.members[0], 0)
        with Caller(scene.members[1]) as caller:
            versions = {each.key.decode(): each.version
                        for each in caller.call("KV/Range", key=b"key", range_end=b"kez").kvs}
    return {name: [Call(*call, key in told, versions.get(key, 0)) for key, call in calls.items()]
            for name, calls in results.items()}


def warm_up(driver):
    """Leaves out RangeStream if the server lacks it, as etcd before 3.7 and its proxy do."""
    if "list" in driver.operations and "unimplemented" in driver.call("list").lower():
        driver.operations.remove("list")
    for operation in 3 * driver.operations:
        wait_until(lambda operation=operation: driver.call(operation) == "ok", lambda: str(driver.results))
    driver.finish()
