#!/usr/bin/env python3
"""Upgrades three members of the previous release one at a time, under load.

Usage:
    rolling_upgrade_test.py --troupe PROGRAM --troupectl PROGRAM --checker PROGRAM

The release is built from git history, unless --old-binaries names a directory with its `troupe` and `troupectl`.

The load and the checks of the history, the watches and the leases are those of test/faults. On the way both
releases lead and send each other a snapshot, the leader of each mix is killed, and one member is rolled back.
No member may be quarantined, and no put may be applied twice.
The feature level stays that of the release until the last upgrade.
If the level then rises, the release is locked out. All members must store the same bootstrap id.
Exit status: 0 passed, 1 failed, 77 no namespaces or no git history here (1 under CI).
"""

import argparse
import collections
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path[1:1] = [str(TEST / "support"), str(TEST / "faults")]

import namespaces
import previous_release
from auth_client import Caller
from cluster import CLIENT_PORT, PEER_PORT, Timing
from deadlines import PATIENCE_SECONDS
from etcd_api import EtcdApi
from fault_run import BrokenPromise, FaultRun, Settings
from feature_levels import supported_feature_level
from network import HOST
from server_process import Server, ServerFailed, wait_until

LEVEL = "troupe_cluster_feature_level"
NEW_LEVEL = supported_feature_level()
QUOTA = f"--quota-backend-bytes={256 << 20}"  # members keep a sixteenth of it as log
FILLER_MIB = 100  # more than one log segment and that sixteenth
STAGE_SECONDS = 4  # of load on each mix of releases; members compare state hashes once a second
REFUSAL = "the peer's release is too old"


def version_of(program):
    return re.search(r"Troupe Version: (.+)", subprocess.check_output([program, "--version"], text=True))[1]


class RollingUpgrade:
    """A scenario for FaultRun."""

    faults = 23  # restarts, kills and leader transfers; each may cost terms

    def __init__(self, old, old_level, new, new_troupectl):
        self.old_level = old_level
        self.old, self.old_troupectl = str(old / "troupe"), str(old / "troupectl")
        self.new, self.new_troupectl = new, new_troupectl
        self.upgraded = set()
        # Members report only their version number.
        self.versions_differ = version_of(self.old) != version_of(self.new)

    def __call__(self, run):
        self.run, self.cluster, self.api = run, run.cluster, run.api
        first, second = self.cluster.followers()
        last = self.cluster.leader()
        self.stage("all old")
        old_revision = self.cluster.status(last).header.revision

        self.restart(first, self.new, by_snapshot=True)
        self.stage("one new follower, after a snapshot from an old leader")
        self.move_leader(first)
        self.restart(second, self.old, by_snapshot=True)
        self.stage("a new leader, after its snapshot to an old follower")
        bootstrap_id = self.common_bootstrap_id()  # needs no feature level, and outlasts the rollback

        self.cleanup_job_does_no_harm(first)
        self.restart(first, self.old)
        self.move_leader(first)
        self.stage("rolled back")

        self.restart(first, self.new)
        self.restart(second, self.new, stop=signal.SIGKILL)
        self.move_leader(last)
        self.stage("two new followers of an old leader")
        self.move_leader(second)
        self.stage("one old follower")

        self.restart(last, self.new)
        self.wait(lambda: self.levels() == {NEW_LEVEL}, "the new feature level on all members")
        self.auth_calls_work()
        if self.old_level < NEW_LEVEL:
            self.old_release_refuses_data(last, signal.SIGKILL)
        self.stage("all new")
        self.wait(lambda: not self.log_files(), "the segments to be renamed")
        self.old_and_new_changes_have_authors(old_revision)
        run.must(self.common_bootstrap_id() == bootstrap_id, "the bootstrap id changed")
        if self.old_level == NEW_LEVEL:
            self.restart(first, self.old)
            self.stage("rolled back after the last upgrade")
            return
        self.old_release_refuses_data(first, signal.SIGTERM)
        self.old_release_refuses_backup(second)
        self.old_release_cannot_join()
        self.stage("after the previous release was refused")

    def wait(self, condition, what):
        wait_until(condition, lambda: f"{what}\n{self.cluster.log_tails()}", PATIENCE_SECONDS)

    def call(self, name, method, request):
        """Retries: an election may interrupt a call, and a member that just started refuses some."""
        answers = []

        def succeeds():
            answers[:] = [self.cluster.call(name, method, request, 10.0)]
            return answers[0].ok

        wait_until(succeeds, lambda: f"{method} on {name}: {answers[0].text}", PATIENCE_SECONDS)
        return answers[0].payload

    def levels(self):
        return {self.cluster[name].metric(LEVEL) for name in self.upgraded}

    def stage(self, what, degraded=False):
        """Keeps the load running on this mix of releases, and checks each member meanwhile."""
        print(what, flush=True)
        self.run.all_serve("after a step")
        if not degraded:
            leader = self.cluster.leader()
            self.restart(leader, self.new if leader in self.upgraded else self.old, stop=signal.SIGKILL)
            self.move_leader(leader)
        level = NEW_LEVEL if len(self.upgraded) == len(self.cluster.names) else self.old_level
        end = time.monotonic() + STAGE_SECONDS
        while time.monotonic() < end:
            time.sleep(0.2)
            self.run.must(self.levels() <= {level}, f"{what}: the feature level is not {level}")
            for name, member in self.cluster.members.items():
                quarantined = (member.data_dir / "quarantine").exists() or member.metric("troupe_state_quarantined")
                self.run.must(not quarantined, f"{what}: {name} was quarantined\n{member.log_tail()}")
        self.nothing_is_applied_twice()
        leader = self.cluster.leader()
        alarms = self.api.AlarmResponse.FromString(self.call(leader, "Maintenance/Alarm", self.api.AlarmRequest()))
        self.run.must(not alarms.alarms, f"{what}: {alarms}")
        revision = self.cluster.status(leader).header.revision
        self.wait(lambda: len(self.cluster.hashes(revision)) == len(self.cluster.names), "HashKV of all members")
        hashes = self.cluster.hashes(revision)
        self.run.must(len(set(hashes.values())) == 1, f"{what}: hashes differ at revision {revision}: {hashes}")
        for name in self.cluster.names:
            self.status_reports_versions(name, degraded)

    def log_files(self, names=None):
        return [path for name in names or self.cluster.names for path in self.cluster[name].data_dir.glob("log/*.log")]

    def cleanup_job_does_no_harm(self, name):
        """Until the level rises, segments keep the name that the previous release reads."""
        removed = self.log_files([name])
        for path in removed:
            path.unlink(missing_ok=True)
        newest = max(removed)
        self.wait(newest.exists, "the segment to be written again")
        self.restart(name, self.new, stop=signal.SIGKILL)

    def nothing_is_applied_twice(self):
        """Every put of the load has a value of its own, except those that attach a key to a lease."""
        events = list(self.run.watchers[0].events.values())
        puts = collections.Counter(change for each in events for change in each if change[1] not in (None, "held"))
        self.run.must(puts and max(puts.values()) == 1, f"a put was applied twice: {puts.most_common(1)}")

    def status_reports_versions(self, name, degraded):
        mixed = self.versions_differ and 0 < len(self.upgraded) < len(self.cluster.names)
        command = [self.new_troupectl, f"--endpoints={self.cluster[name].address}", "status"]

        def reported():
            done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
            return done.returncode == int(degraded) and ("different versions" in done.stdout) == mixed

        self.wait(reported, f"status at {name}")

    def old_and_new_changes_have_authors(self, old_revision):
        newest = self.cluster.status(self.cluster.leader()).header.revision
        for name in self.cluster.names:
            for first, last in (1, old_revision), (newest - 5, 0):
                with Caller(self.cluster[name]) as caller:
                    entries = caller.call("Keys/Log", range_end=b"\0", start_revision=first, end_revision=last).entries
                self.run.must({each.author.ByteSize() > 0 for each in entries} == {True}, f"{name}: {entries}")

    def auth_calls_work(self):
        """Auth stays off, because the load has no credentials."""
        names = self.cluster.names
        for name in names:
            self.call(name, "Auth/UserAdd", self.api.AuthUserAddRequest(name=name, password="secret"))
        for name in names:
            listed = self.call(name, "Auth/UserList", self.api.AuthUserListRequest())
            users = list(self.api.AuthUserListResponse.FromString(listed).users)
            self.run.must(users == sorted(names), f"{name} has the users {users}")

    def stop(self, name, how):
        self.cluster[name].signal(how)
        status = self.cluster[name].wait_end()
        self.run.must(how == signal.SIGKILL or status == 0, f"{name} ended with {status}")

    def restart(self, name, program, stop=signal.SIGTERM, by_snapshot=False):
        member = self.cluster[name]
        self.stop(name, stop)
        if by_snapshot:
            self.release_log()
        member.use([program, QUOTA])
        (self.upgraded.add if program == self.new else self.upgraded.discard)(name)
        self.cluster.start([name])
        if by_snapshot:
            member.wait_for_snapshot()
        self.run.all_serve("after a step")

    def release_log(self):
        """Makes the running members delete the log that a stopped member needs. The filler is a transaction
        whose large branch is not taken, so the recorded history stays complete.
        """
        running = [member for member in self.cluster.members.values() if member.running]
        leader = self.cluster.leader()
        value = os.urandom(1 << 20) + bytes(400 << 10)  # only the new release compresses it, to 1 MiB
        filler = self.api.TxnRequest(failure=[{"request_put": {"key": b"filler", "value": value}}])
        needed = [max((member.data_dir / "log").glob("0*")) for member in running]

        def released():
            for _ in range(FILLER_MIB):
                self.call(leader, "KV/Txn", filler)
            for member in running:
                self.call(member.name, "Maintenance/Defragment", self.api.DefragmentRequest())
            return not any(path.exists() for path in needed)

        self.wait(released, "the log to be released")

    def move_leader(self, name):
        request = self.api.MoveLeaderRequest(targetID=self.cluster.status(name).header.member_id)

        def leads():
            leader = self.cluster.leader()
            if leader != name:
                self.cluster.call(leader, "Maintenance/MoveLeader", request, 10.0)
            return leader == name

        self.wait(leads, f"{name} to lead")

    def common_bootstrap_id(self):
        files = [self.cluster[name].data_dir / "bootstrap-id" for name in self.upgraded]
        self.wait(lambda: all(file.exists() for file in files), "a bootstrap id on each upgraded member")
        ids = {file.read_bytes() for file in files}
        self.run.must(len(ids) == 1 and all(ids), f"bootstrap ids differ: {ids}")
        return ids.pop()

    def old_release_refuses_data(self, name, stop):
        member = self.cluster[name]
        self.stop(name, stop)
        member.use([self.old, QUOTA])
        member.start()
        status = member.wait_end()
        self.run.must(status == 1, f"the previous release ended with {status} on upgraded data\n{member.log_tail()}")
        member.use([self.new, QUOTA])
        self.cluster.start([name])
        self.run.all_serve("after a step")

    def old_release_refuses_backup(self, name):
        member = self.cluster[name]
        backup = member.directory / "backup.db"
        save = [self.new_troupectl, "--endpoints", member.address, "snapshot", "save", backup]
        subprocess.run(save, check=True, capture_output=True)
        for troupectl, expected in (self.old_troupectl, 1), (self.new_troupectl, 0):
            restore = [troupectl, "snapshot", "restore", backup, "--data-dir", member.directory / f"restored{expected}"]
            done = subprocess.run(restore, capture_output=True, text=True, check=False)
            self.run.must(done.returncode == expected, f"{troupectl} restore: {done.returncode} {done.stderr}")

    def old_release_cannot_join(self):
        leader = self.cluster[self.cluster.leader()]
        joiner = Server(self.old, leader.directory.parent / "m4", ["--initial-cluster-state=existing"])
        joiner.name, joiner.address, joiner.peer_address = "m4", f"{HOST}:{CLIENT_PORT}", f"{HOST}:{PEER_PORT}"
        joiner.initial_cluster = f"{leader.initial_cluster},m4=http://{joiner.peer_address}"
        add = self.api.MemberAddRequest(peerURLs=[f"http://{joiner.peer_address}"])
        added = self.api.MemberAddResponse.FromString(self.call(leader.name, "Cluster/MemberAdd", add)).member.ID
        joiner.start()
        try:

            def refused():
                lines = leader.log_path.read_text().splitlines()
                return any(REFUSAL in line and f"{added:x}" in line for line in lines)

            self.wait(refused, "the leader to log that it refuses the old member")
            self.stage("an old member tries to join", degraded=True)
            listed = self.call(leader.name, "Cluster/MemberList", self.api.MemberListRequest())
            names = {each.name for each in self.api.MemberListResponse.FromString(listed).members}
            self.run.must("m4" not in names, "the old member has joined")
            self.run.must(not joiner.running or joiner.metric("etcd_server_has_leader") == 0, "it follows the leader")
        finally:
            joiner.kill()
        self.call(leader.name, "Cluster/MemberRemove", self.api.MemberRemoveRequest(ID=added))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--troupe", required=True, type=os.path.abspath)
    parser.add_argument("--troupectl", required=True, type=os.path.abspath)
    parser.add_argument("--checker", required=True, help="the program check_history")
    parser.add_argument("--old-binaries")
    parser.add_argument("--keep", help="directory for the history and the logs of a failed run")
    arguments = parser.parse_args()
    old = pathlib.Path(arguments.old_binaries or previous_release.build()).resolve()
    old_level = previous_release.feature_level()
    namespaces.enter()
    upgrade = RollingUpgrade(old, old_level, arguments.troupe, arguments.troupectl)
    settings = Settings(server=[upgrade.old, QUOTA], checker=arguments.checker, timing=Timing(100, 1000))
    run = FaultRun(EtcdApi(), settings)
    try:
        run.execute(upgrade, keep=arguments.keep)
    except (BrokenPromise, ServerFailed) as failure:
        print(f"FAILED: {failure}")
        return 1
    print(f"passed: {run.figures_text()}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
