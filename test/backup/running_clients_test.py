"""Restores to random moments beside watchers, lock holders and lease renewers that keep running. SEED selects a run."""

import contextlib
import os
import random
import re
import shutil
import subprocess
import threading
import time
import urllib.request
from typing import NamedTuple

from backup_case import ENVIRONMENT, TROUPE, TROUPECTL, BackupCase, SteppedClock, main, member_flags

# isort: split
from auth_client import OK, Caller, new_request, new_response
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from migration_case import etcd_restore_tool
from relay_process import Relay
from server_process import ETCD, ServerFailed, wait_until

import grpc

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
DAY_SECONDS = 86400


def pairs_of(kvs):
    return {kv.key: (kv.value, kv.mod_revision) for kv in kvs}


class Watcher(threading.Thread):
    """Keeps a copy of a range as etcd's clients do: it resumes after its last event, and reads again if compacted."""

    def __init__(self, server, keys):
        super().__init__(daemon=True)
        self.server, self.keys, self.copy, self.next_revision = server, keys, {}, 0
        self.stopped = False

    def run(self):
        while not self.stopped:
            with contextlib.closing(Client(self.server.address)) as self.client:
                try:
                    self.follow()
                except grpc.RpcError as error:
                    if error.code() == grpc.StatusCode.FAILED_PRECONDITION:  # a relay's reset
                        self.next_revision = 0
            time.sleep(0.02)

    def follow(self):
        if not self.next_revision:
            answer = self.client.call("KV/Range", new_request("KV/Range", **self.keys).SerializeToString())
            if not answer.ok:
                return
            listed = new_response("KV/Range").FromString(answer.payload)
            self.copy, self.next_revision = pairs_of(listed.kvs), listed.header.revision + 1
        request = new_request("Watch/Watch", create_request=self.keys | {"start_revision": self.next_revision})
        for payload in self.client.stream("Watch/Watch", iter([request.SerializeToString()])):
            response = new_response("Watch/Watch").FromString(payload)
            if response.canceled:
                self.next_revision = 0
                return
            for event in response.events:
                self.copy = {key: pair for key, pair in self.copy.items() if key != event.kv.key}
                self.copy |= pairs_of([event.kv] if event.type == event.PUT else [])
                self.next_revision = event.kv.mod_revision + 1


class Renewer(threading.Thread):
    """Renews every lease that was ever granted."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.leases, self.stopped = server, [], False

    def run(self):
        while not self.stopped:
            with Caller(self.server) as caller:
                for lease in list(self.leases):
                    caller.send("Lease/LeaseKeepAlive", ID=lease)
            time.sleep(0.2)


class Hold(NamedTuple):
    key: bytes
    token: int

    def guard(self):
        return [{"key": self.key, "target": "CREATE", "create_revision": self.token}]


class Lock:
    """A lock in etcd's recipe, or one key that its holder creates. Former holders keep their leases."""

    def __init__(self, name, ttl, is_recipe):
        self.name, self.ttl, self.is_recipe, self.holds = name, ttl, is_recipe, []

    def holders(self, store):
        return [hold for hold in self.holds if store.call("KV/Txn", compare=hold.guard()).succeeded]

    def hand_over(self, store, renewer):
        for hold in self.holders(store):
            store.call("KV/DeleteRange", key=hold.key)
        lease = store.call("Lease/LeaseGrant", TTL=self.ttl).ID
        renewer.leases.append(lease)
        key = self.name
        if self.is_recipe:
            key = store.call("Lock/Lock", name=self.name, lease=lease).key
        else:
            store.call("KV/Txn", compare=Hold(key, 0).guard(), success=[{"request_put": {"key": key, "lease": lease}}])
        self.holds.append(Hold(key, store.call("KV/Range", key=key).kvs[0].create_revision))


class Scenario:
    """`source` is "backup", "snapshot", or "copy" for --force-new-cluster on a copy of the data directory."""

    def __init__(self, case, source, seed):
        self.case, self.source, self.random = case, source, random.Random(seed)
        self.name = f"{source}{seed}"
        self.members = case.cluster(TROUPE, self.name, 1 if source == "copy" else self.random.choice([1, 3]))
        case.start(*self.members)
        case.location = case.home / f"{self.name}.backup"
        self.recorder = case.record(self.members) if source == "backup" else None
        self.relay = case.enterContext(Relay(TROUPE, case.home / f"{self.name}.relay", self.members))
        self.renewer = Renewer(self.members[-1])
        self.watchers = [Watcher(server, keys) for server in (self.members[-1], self.relay)
                         for keys in (ALL_KEYS, {"key": b"key0"})]
        self.locks = [Lock(b"recipe", 3600, is_recipe=True), Lock(b"short", 60, is_recipe=False)]
        if self.recorder:  # Only a continuous backup can know that this one has changed hands.
            self.locks.append(Lock(b"long", 3600, is_recipe=False))
            self.recorder.sync()
        self.moments = []
        self.store = case.caller(self.members[0])

    def run(self, rounds):
        for client in (self.renewer, *self.watchers):
            client.start()
        try:
            self.store.call("KV/Put", key=b"service", lease=self.store.call("Lease/LeaseGrant", TTL=3600).ID)
            self.check()
            for _ in range(rounds):
                for _ in range(2):
                    self.work()
                    self.moments.append((self.mark(), self.store.call("KV/Range", **ALL_KEYS)))
                self.work()
                self.check()
                self.restore(*self.random.choice(self.moments))
                self.check()
        finally:
            for client in (self.renewer, *self.watchers):
                client.stopped = True
            for process in filter(None, (self.recorder, self.relay, *self.members)):
                process.kill()

    def work(self):
        for _ in range(self.random.randint(5, 15)):
            key = b"key%d" % self.random.randrange(6)
            if self.random.random() < 0.3:
                self.random.choice(self.locks).hand_over(self.store, self.renewer)
            elif self.random.random() < 0.2:
                self.store.call("KV/DeleteRange", key=key)
            else:
                self.store.call("KV/Put", key=key, value=self.random.randbytes(4))

    def mark(self):
        """Returns the argument of a restore, or the path of a copy."""
        path = self.case.home / f"{self.name}.{len(self.moments)}"
        if self.recorder:
            return f"--time={self.recorder.mark()}"
        if self.source == "snapshot":
            self.case.ctl("snapshot", "save", path, f"--endpoints={self.members[0].address}")
        else:
            self.case.stop(*self.members)
            shutil.copytree(self.members[0].data_dir, path)
            self.restart()
        return path

    def restart(self):
        self.case.start(*self.members)
        self.store = self.case.caller(self.members[0])

    def restore(self, moment, state):
        newest = self.store.call("KV/Put", key=b"discarded").header.revision
        if self.recorder:
            self.recorder.sync()
        for member in self.members:
            member.kill()
        for member in self.members:
            shutil.rmtree(member.data_dir)
            if self.recorder:
                self.case.backup("restore", moment, *member_flags(member))
            elif self.source == "snapshot":
                self.case.ctl("snapshot", "restore", moment, *member_flags(member))
            else:
                shutil.copytree(moment, member.data_dir)
                member.arguments.append("--force-new-cluster")
        self.restart()
        self.members[0].arguments = [each for each in self.members[0].arguments if each != "--force-new-cluster"]
        now = self.store.call("KV/Range", key=b"service")
        self.case.assertEqual(now.count, 1, "a long lease keeps its keys")
        self.case.assertGreater(now.header.revision, newest)
        history = self.store.call("KV/Range", revision=state.header.revision, **ALL_KEYS)
        self.case.assertEqual(pairs_of(history.kvs), pairs_of(state.kvs))
        self.case.assertIn("compacted", self.store.status("KV/Range", key=b"discarded", revision=newest))
        if self.recorder:
            self.recorder.sync()

    def check(self):
        for lock in self.locks:
            self.case.assertIn(lock.holders(self.store), ([], lock.holds[-1:]), lock.name)
            lock.hand_over(self.store, self.renewer)
            tokens = [hold.token for hold in lock.holds]
            self.case.assertEqual(tokens, sorted(set(tokens)), lock.name)
        for watcher in self.watchers:
            expected = pairs_of(self.store.call("KV/Range", **watcher.keys).kvs)
            wait_until(lambda it=watcher, expected=expected: it.next_revision and it.copy == expected,
                       lambda it=watcher, expected=expected: f"{expected} at {it.server.name}, which has {it.copy}")


class Seeded(BackupCase):
    def run_seeds(self, source, seeds, rounds):
        for seed in [int(os.environ["SEED"])] if "SEED" in os.environ else seeds:
            with self.subTest(SEED=seed):
                Scenario(self, source, seed).run(rounds)


class Sample(Seeded):
    def test_backup_restore(self):
        self.run_seeds("backup", [1], 2)

    def test_snapshot_restore(self):
        self.run_seeds("snapshot", [5], 2)

    def test_forced_new_cluster(self):
        self.run_seeds("copy", [1], 2)


class Long(Seeded):
    def test_all_kinds_of_restore(self):
        for source in ("backup", "snapshot", "copy"):
            self.run_seeds(source, range(1, 9), 4)


class Recovery(BackupCase):
    def setUp(self):
        super().setUp()
        self.member = self.running_troupe()
        self.store = self.caller(self.member)
        self.endpoint = f"--endpoints={self.member.address}"

    def restore(self, name, *flags, command=(TROUPE,)):
        (member,) = self.cluster(TROUPE, name, 1)
        member.use(command)
        self.ctl("snapshot", "restore", "saved.db", *member_flags(member), *flags)
        self.start(member)
        return member

    def test_ends_the_leases_that_are_short_or_have_run_out(self):
        for ttl in (60, 3600, 2 * DAY_SECONDS):
            self.store.call("KV/Put", key=b"%d" % ttl, lease=self.store.call("Lease/LeaseGrant", TTL=ttl).ID)
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        tomorrow = SteppedClock(self.home / "offset", TROUPE)
        tomorrow.set_offset(DAY_SECONDS)
        for member, expected in ((self.restore("now"), [b"172800", b"3600"]),
                                 (self.restore("tomorrow", command=tomorrow.command), [b"172800"]),
                                 (self.restore("as-is", "--as-is"), [b"172800", b"3600", b"60"])):
            self.assertEqual([kv.key for kv in self.caller(member).call("KV/Range", **ALL_KEYS).kvs], expected)
            self.assertEqual(len(self.caller(member).call("Lease/LeaseLeases").leases), len(expected))

    def test_ends_a_v2_lock_and_clears_the_v2_history(self):
        def put(member, path, form):
            urllib.request.urlopen(urllib.request.Request(f"{member.url}/v2/keys/{path}", form, method="PUT")).close()

        source = self.running_troupe("--enable-v2")
        put(source, "lock", b"value=a&ttl=50")
        put(source, "service", b"value=a&ttl=3600")
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={source.address}")
        (member,) = self.cluster(TROUPE, "restored", 1, "--enable-v2")
        self.ctl("snapshot", "restore", "saved.db", *member_flags(member))
        self.start(member)
        store = self.caller(member)
        self.assertEqual([store.page(f"/v2/keys/{path}")[0] for path in ("lock", "service")], [404, 200])
        self.assertIn(b'"errorCode":401', store.page("/v2/keys/service?wait=true&waitIndex=5")[1])
        put(member, "lock?prevExist=false", b"value=b")

    def test_a_forced_first_start_keeps_the_revision_behind_the_clock(self):
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        (forced,) = self.cluster(TROUPE, "forced", 1, "--force-new-cluster")
        self.ctl("snapshot", "restore", "saved.db", *member_flags(forced))
        self.start(forced)
        earlier = self.put(forced, b"first")
        self.assertGreater(self.put(self.restore("again"), b"second"), earlier)

    def test_a_command_under_a_lock_ends_after_a_restore_behind_its_relay(self):
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        relay = self.enterContext(Relay(TROUPE, self.home / "relay", [self.member]))
        holder = subprocess.Popen([TROUPECTL, f"--endpoints={relay.address}", "lock", "--ttl=3600", "job", "--", "sh",
                                   "-c", "echo; exec sleep 3600"], env=ENVIRONMENT, stdout=subprocess.PIPE)
        self.enterContext(holder)
        self.addCleanup(holder.kill)
        holder.stdout.readline()
        self.member.kill()
        shutil.rmtree(self.member.data_dir)
        self.ctl("snapshot", "restore", "saved.db", *member_flags(self.member))
        self.start(self.member)
        self.assertEqual(holder.wait(PATIENCE_SECONDS), 1)

    def test_keeps_the_revision_under_the_names_of_etcds_tools(self):
        revision = self.put(self.member, b"value")
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        for name in ("etcdctl", "etcdutl"):
            (member,) = self.cluster(TROUPE, f"by-{name}", 1)
            (self.home / name).symlink_to(TROUPECTL)
            subprocess.run([self.home / name, "snapshot", "restore", self.home / "saved.db", *member_flags(member)],
                           check=True, capture_output=True)
            self.start(member)
            self.assertEqual(self.put(member, b"next"), revision + 1)

    def test_serves_nothing_before_a_quorum_has_recovered(self):
        self.store.call("KV/Put", key=b"lock", lease=self.store.call("Lease/LeaseGrant", TTL=30).ID)
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        first, second = self.cluster(TROUPE, "pair", 2)
        for member in (first, second):
            self.ctl("snapshot", "restore", "saved.db", *member_flags(member))
        first.start()
        wait_until(lambda: first.polled_metric("etcd_debugging_mvcc_current_revision"), first.log_tail)
        early = self.caller(first)
        read = early.begin("KV/Range", new_request("KV/Range", key=b"lock", serializable=True).SerializeToString())
        watch = early.begin("Watch/Watch", new_request(
            "Watch/Watch", create_request={"key": b"lock", "start_revision": 9}).SerializeToString())
        second.start()
        status, response = early.finish("KV/Range", read)
        self.assertEqual(response.count if status == OK else 0, 0)
        with contextlib.suppress(grpc.RpcError):  # It may give up before there is a leader.
            self.assertTrue(any(new_response("Watch/Watch").FromString(each).compact_revision for each in watch))

    def test_tools_read_the_history_on_both_sides_of_the_skipped_revisions(self):
        old = self.put(self.member, b"old")
        self.ctl("snapshot", "save", "saved.db", self.endpoint)
        member = self.restore("first")
        self.ctl("snapshot", "save", "idle.db", f"--endpoints={member.address}")
        new = self.put(member, b"new")
        endpoint = f"--endpoints={member.address}"
        self.assertRegex(self.ctl("history", "key", endpoint), r"(?s)old.*new")
        self.assertEqual(re.findall(r'"revision":(\d+)', self.ctl("log", "-o", "json", endpoint)), [str(new), str(old)])
        self.assertNotIn("not being compacted", self.ctl("status", endpoint))
        self.assertIn("compacted", self.caller(member).status("KV/Compact", revision=old + 1))
        self.assertIn("compacted", self.caller(member).status(
            "KV/Txn", success=[{"request_put": {"key": b"a"}}, {"request_range": {"key": b"a", "revision": old + 1}}]))

        self.ctl("snapshot", "save", "later.db", endpoint)
        for name in ("idle", "later"):
            self.ctl("snapshot", "convert", "--to=etcd", f"{name}.db", f"{name}.etcd")
        (etcd,) = self.cluster(ETCD, "etcd", 1)
        subprocess.run([etcd_restore_tool(), "snapshot", "restore", self.home / "idle.etcd", *member_flags(etcd)],
                       env=ENVIRONMENT, check=True, capture_output=True)
        self.start(etcd)
        self.assertEqual(self.put(etcd, b"new"), new)
        self.assertEqual(len(self.caller(etcd).call("KV/Range", **ALL_KEYS).kvs), 1)
        for name, value in (("later.db", b"new"), ("later.etcd", b"new"), ("idle.etcd", b"old")):
            (self.home / name).rename(self.home / "saved.db")
            store = self.caller(self.restore(f"from-{name}"))
            self.assertEqual([store.call("KV/Range", key=b"key", revision=at).kvs[0].value for at in (old, 0)],
                             [b"old", value])
            with self.assertRaisesRegex(ServerFailed, "compacted"):
                store.call("KV/Range", key=b"key", revision=old + 1)
        self.ctl("undo", "key", f"--to-revision={old}", "--yes", endpoint)
        self.assertEqual(self.value(member), b"old")


if __name__ == "__main__":
    main()
