"""One cluster of this machine's build, the Debian 13 build and the arm64 build, which runs under qemu-user.

Usage: mixed_cluster_test.py TREES TROUPE TROUPECTL [unittest arguments]

TREES is the directory in which build_test.py has built debian13 and arm64.
"""

import itertools
import pathlib
import random
import runpy
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from typing import NamedTuple

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path[1:1] = [str(TEST / name) for name in ("support", "faults", "upgrade")]

import chroot
import namespaces
from auth_client import API, CHEAP_HASHES, Caller, password_of
from build_tree import CLONE, BuildTree
from contents import Connection, read_secured_contents
from deadlines import PATIENCE_SECONDS
from server_process import Server, founding, wait_until

WRITERS = runpy.run_path(str(TEST / "upgrade/make_fixtures"))
# Members keep a sixteenth of the quota as log. The emulated member is slow.
FLAGS = [CHEAP_HASHES, "--auto-rejoin", f"--quota-backend-bytes={256 << 20}", "--election-timeout=5000"]
COMPARISON_SECONDS = 3  # members compare their state hashes once a second


class Build(NamedTuple):
    name: str
    troupe: list[str]
    troupectl: list[str]

    @classmethod
    def in_tree(cls, trees, name, preset, *emulator):
        """The programs see this process's /tmp."""
        root = BuildTree(trees, name).system.root
        for path in "/proc", "/tmp":
            chroot.run("mount", "--bind", path, f"{root}{path}")
        return cls(name, *(["chroot", str(root), *emulator, f"{CLONE}/build/{preset}/apps/{program}/{program}"]
                           for program in ("troupe", "troupectl")))

    def ctl(self, server):
        return [*self.troupectl, f"--endpoints={server.address}", f"--user=root:{password_of('root')}",
                "--dial-timeout=60s", "--command-timeout=120s"]


def contents_of(server, *left_out):
    contents = read_secured_contents(API, server)
    return {name: value for name, value in contents.items() if name not in ("member_id", *left_out)}


class MixedCluster(unittest.TestCase):
    maxDiff = 2000

    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir="/tmp")))
        self.members = founding(3, "", self.work, FLAGS)
        self.rounds = itertools.count(1)
        self.use(BUILDS)
        self.enterContext(self.members)
        self.addCleanup(self.check_logs)
        with Caller(self.members.leader()) as anonymous:
            anonymous.enable_auth().call("KV/Put", key=b"first", value=b"value")
        self.write(self.members.leader())
        with Connection(API, self.members.leader(), "root") as store:
            store.call("KV/Compact", revision=10, physical=True)
        self.flush()

    def use(self, builds):
        for member, build in zip(self.members, builds, strict=True):
            member.use(build.troupe)
            member.build = build

    def write(self, member):
        """Every kind of write, and keys and values with all bytes. The large values go to blob files."""
        number = next(self.rounds)
        noise = random.Random(number)
        with Connection(API, member, "root") as store, Caller(member) as anonymous:
            WRITERS["write_keys"](store, b"round %d" % number, 100 * number)
            WRITERS["write_accounts"](anonymous.login("root"), f"user{number}")
            puts = [WRITERS["put"](bytes([byte]) + noise.randbytes(byte % 12), noise.randbytes(byte * (byte % 32)))
                    for byte in range(number, 256, 5)]
            store.call("KV/Txn", success=puts)

    def flush(self):
        for member in self.members:
            with Connection(API, member, "root") as store:
                store.call("Maintenance/Defragment")

    def lead(self, member):
        with Connection(API, member, "root") as store:
            member_id = store.call("Maintenance/Status").header.member_id

        def leads():
            leader = self.members.leader()
            if leader is not member:
                with Connection(API, leader, "root") as store:
                    store.send("Maintenance/MoveLeader", targetID=member_id)
            return leader is member

        wait_until(leads, self.members.log_tail, 5 * PATIENCE_SECONDS)

    def equal_contents(self):
        """Returns what all members serve, with the HashKV of each revision."""
        time.sleep(COMPARISON_SECONDS)
        first, *others = (contents_of(member) for member in self.members)
        for other in others:
            self.assertEqual(other, first)
        self.assertEqual(first["alarms"], {})
        for member in self.members:
            self.assertEqual(member.metric("troupe_state_quarantines_total"), 0, member.log_tail())
        return first

    def check_logs(self):
        for log in self.work.glob("*/log"):
            self.assertEqual([line for line in log.read_text().splitlines()
                              if any(word in line for word in ("CORRUPT", "quarantined", "Tail prefetch"))], [], log)

    def test_state_is_equal_under_each_leader(self):
        for member in self.members:
            self.lead(member)
            self.write(member)
            self.equal_contents()

    def test_each_build_opens_the_data_directory_of_each_other(self):
        for shift, stop in (1, signal.SIGKILL), (2, signal.SIGTERM), (0, signal.SIGKILL):
            self.flush()
            self.write(self.members.leader())  # is only in the Raft log
            before = self.equal_contents()
            for member in self.members:
                member.signal(stop)
            self.assertEqual({member.wait_end() for member in self.members}, {0 if stop == signal.SIGTERM else -stop})
            self.use(BUILDS[shift:] + BUILDS[:shift])
            self.members.start()
            self.assertEqual(self.equal_contents(), before)

    def test_each_build_installs_a_snapshot_of_each_other(self):
        self.release_log()
        for sender, receiver in itertools.permutations(self.members, 2):
            self.lead(sender)
            receiver.kill()
            shutil.rmtree(receiver.data_dir)
            sent = sender.metric("etcd_network_snapshot_send_success")
            receiver.start()
            receiver.wait_for_snapshot()
            receiver.wait_ready()
            wait_until(lambda at=sender, sent=sent: at.metric("etcd_network_snapshot_send_success") > sent,
                       sender.log_tail)
            wait_until(lambda at=receiver: not at.metric("etcd_server_is_learner"), receiver.log_tail)
            with Connection(API, receiver, "root") as store:
                store.call("KV/Put", key=b"after a snapshot", value=receiver.build.name.encode())
            self.equal_contents()

    def release_log(self):
        """Makes all members delete the start of their log. The filler is in a branch that is not taken."""
        needed = [max((member.data_dir / "log").glob("*.seg")) for member in self.members]

        def released():
            with Connection(API, self.members.leader(), "root") as store:
                for _ in range(50):
                    store.call("KV/Txn", failure=[WRITERS["put"](b"filler", random.randbytes(1 << 20))])
            self.flush()
            return not any(path.exists() for path in needed)

        wait_until(released, "the log to be released", 5 * PATIENCE_SECONDS)

    def test_each_build_restores_the_backups_of_each_other(self):
        recorders = []
        for member in self.members:
            backup = member.directory / "backup"
            recorders.append(subprocess.Popen([*member.build.ctl(member), "backup", "run", f"--to={backup}"]))
            self.addCleanup(recorders[-1].wait)
            self.addCleanup(recorders[-1].kill)
            self.wait_for_backup(backup, "timeline 1")
        self.write(self.members.leader())
        revision = self.equal_contents()["revision"]
        for member, recorder in zip(self.members, recorders, strict=True):
            self.wait_for_backup(member.directory / "backup", f" to {revision},")
            recorder.terminate()
            recorder.wait()
            chroot.run(*member.build.ctl(member), "snapshot", "save", member.directory / "snapshot.db")

        expected = contents_of(self.members[0], "cluster_id", "members")
        for source, target in itertools.product(self.members, BUILDS):
            if source.build == target:
                continue
            backup = f"--from={source.directory / 'backup'}"
            self.assertIn("The backup is intact", chroot.run(*target.troupectl, "backup", "verify", backup))
            for restore in ["snapshot", "restore", source.directory / "snapshot.db"], ["backup", "restore", backup]:
                with self.subTest(source=source.build.name, target=target.name, command=restore[0]):
                    server = Server(target.troupe, self.work / f"{restore[0]}-{source.name}-{target.name}")
                    chroot.run(*target.troupectl, *restore, f"--name={server.name}", f"--data-dir={server.data_dir}",
                               f"--initial-cluster={server.name}={server.peer_url}", "--as-is",
                               f"--initial-advertise-peer-urls={server.peer_url}")
                    with server:
                        self.assertEqual(contents_of(server, "cluster_id", "members"), expected)

    def wait_for_backup(self, directory, text):
        command = [*BUILDS[0].troupectl, "backup", "list", f"--from={directory}"]
        wait_until(lambda: text in subprocess.run(command, capture_output=True, text=True).stdout,
                   f"'{text}' from {shlex.join(command)}", 5 * PATIENCE_SECONDS)


if __name__ == "__main__":
    chroot.require()
    namespaces.enter()
    trees, troupe, troupectl = (sys.argv.pop(1) for _ in range(3))
    BUILDS = [Build("native", [troupe], [troupectl]), Build.in_tree(trees, "debian13", "release"),
              Build.in_tree(trees, "arm64", "arm64", "qemu-aarch64")]
    unittest.main(verbosity=2)
