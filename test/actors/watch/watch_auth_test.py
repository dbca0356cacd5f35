"""Watches, locks and elections of limited users, while their permissions change and their tokens expire.

Usage: watch_auth_test.py TROUPE
"""

import pathlib
import queue
import signal
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "auth"))

from auth_case import AuthCase, log_lines, main

# isort: split
from auth_client import API, BAD_TOKEN, OK, TIMEOUT_SECONDS, jwt_flag, new_request, password_of, prefix
from etcd_api import Client
from server_process import wait_until

DENIED_REASON = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
NO_USER_REASON = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
BAD_TOKEN_REASON = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"
OLD_TOKEN_REASON = "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old"


class WatchStream:
    def __init__(self, case, server, token):
        client = Client(server.address)
        self._requests = queue.Queue()
        metadata = [("token", token)] if token else []
        self._call = client.stream("Watch/Watch", iter(self._requests.get, None), metadata, TIMEOUT_SECONDS)
        case.addCleanup(client.close)
        case.addCleanup(self._requests.put, None)

    def create(self, key, range_end=b""):
        """Returns the cancel reason of the response, which is empty if the watch runs."""
        self._requests.put(API.WatchRequest(create_request={"key": key, "range_end": range_end}).SerializeToString())
        return self.read().cancel_reason

    def read(self):
        return API.WatchResponse.FromString(next(self._call))

    def next(self):
        """The keys of the next response's events, or its cancel reason."""
        response = self.read()
        return response.cancel_reason if response.canceled else [event.kv.key for event in response.events]


class Watches(AuthCase):
    def watch(self, caller, key, server=None):
        stream = WatchStream(self, server or self.server, caller.token)
        self.assertEqual(stream.create(key), "")
        return stream

    def test_permission_for_one_key_does_not_cover_all_keys_from_it(self):
        """CVE-2026-73499"""
        root = self.single()
        stream = self.watch(root.add_user("alice", {"permType": "READ", "key": b"k"}), b"k")
        self.assertEqual(stream.create(b"k", b"\0"), DENIED_REASON)
        root.call("KV/Put", key=b"l")
        root.call("KV/Put", key=b"k")
        self.assertEqual(stream.next(), [b"k"])
        wait_until(
            lambda: any(x.get("request") == "Watch" and x["user-name"] == "alice" for x in log_lines(self.server)),
            "an audit line",
        )

    def test_each_way_of_losing_the_permission_cancels_an_idle_watch(self):
        root = self.single()
        changes = {
            "Auth/RoleRevokePermission": lambda name: {"role": name, "key": b"a/", "range_end": b"a0"},
            "Auth/UserRevokeRole": lambda name: {"name": name, "role": name},
            "Auth/RoleDelete": lambda name: {"role": name},
            "Auth/UserDelete": lambda name: {"name": name},
        }
        bystander = self.watch(root.add_user("bystander", prefix("READ", b"a/")), b"a/1")
        for number, (method, fields) in enumerate(changes.items()):
            with self.subTest(method):
                stream = self.watch(root.add_user(f"user{number}", prefix("READ", b"a/")), b"a/1")
                root.call(method, **fields(f"user{number}"))
                self.assertEqual(stream.next(), DENIED_REASON)
        root.call("KV/Put", key=b"a/1")
        self.assertEqual(bystander.next(), [b"a/1"])

    def test_enabling_auth_cancels_anonymous_watches(self):
        (self.server,) = self.start(self.members(1))
        anonymous = self.connect(self.server)
        stream = self.watch(anonymous, b"k")
        anonymous.enable_auth()
        self.assertEqual(stream.next(), NO_USER_REASON)
        self.assertEqual(stream.create(b"k"), NO_USER_REASON)

    def test_an_invalidated_token_keeps_its_watches_and_creates_no_more(self):
        root = self.single()
        stream = self.watch(root.add_user("alice", prefix("READ", b"a/")), b"a/1")
        root.call("Auth/UserChangePassword", name="alice", password="new")
        self.assertEqual(stream.create(b"a/2"), BAD_TOKEN_REASON)
        root.call("KV/Put", key=b"a/1")
        self.assertEqual(stream.next(), [b"a/1"])

    def test_an_outdated_jwt_keeps_its_watches_and_creates_no_more(self):
        root = self.single(jwt_flag(self.directory))
        stream = self.watch(root.add_user("alice", prefix("READ", b"a/")), b"a/1")
        root.call("Auth/RoleAdd", name="unrelated")
        self.assertEqual(stream.create(b"a/2"), OLD_TOKEN_REASON)
        root.login("root").call("KV/Put", key=b"a/1")
        self.assertEqual(stream.next(), [b"a/1"])

    def test_a_follower_that_applies_a_revocation_and_a_put_together_sends_no_event(self):
        leader, follower, _ = self.start(self.members(3)).leader_first()
        wait_until(lambda: self.connect(leader).status("Auth/RoleAdd", name="probe") == OK, "the feature level")
        root = self.connect(leader).enable_auth()
        alice = root.add_user("alice", prefix("READ", b"a/"))
        for _ in range(5):
            root.call("Auth/UserGrantRole", user="alice", role="alice")
            self.connect(follower, alice.token).call("KV/Range", key=b"a/1")
            stream = self.watch(alice, b"a/1", follower)
            follower.signal(signal.SIGSTOP)
            root.call("Auth/UserRevokeRole", name="alice", role="alice")
            root.call("KV/Put", key=b"a/1")
            follower.signal(signal.SIGCONT)
            self.assertEqual(stream.next(), DENIED_REASON)

    def test_etcdctl_stops_watching_when_the_permission_is_revoked(self):
        root = self.single()
        root.add_user("alice", prefix("READ", b"a/"))
        root.call("KV/Put", key=b"a/1")
        user = f"--user=alice:{password_of('alice')}"
        command = ["etcdctl", f"--endpoints={self.server.url}", user, "watch", "--rev=1", "a/1"]
        etcdctl = self.enterContext(
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        )
        self.addCleanup(etcdctl.kill)
        self.assertEqual(etcdctl.stdout.readline(), "PUT\n")
        root.call("Auth/UserDelete", name="alice")
        etcdctl.wait(TIMEOUT_SECONDS)
        self.assertIn("watch is canceled by the server", etcdctl.stdout.read())


class LocksAndElections(AuthCase):
    def setUp(self):
        super().setUp()
        self.root = self.single()
        self.alice = self.root.add_user("alice", prefix("READWRITE", b"job/"))

    def lease(self):
        return self.root.call("Lease/LeaseGrant", TTL=600).ID

    def keys(self):
        return [kv.key for kv in self.root.call("KV/Range", key=b"job/", range_end=b"job0").kvs]

    def begin_watching(self, method, **fields):
        """Starts a call of alice, and returns it once its inner watch runs."""
        call = self.alice.begin(method, new_request(method, name=b"job", **fields).SerializeToString())
        self.addCleanup(call.cancel)
        wait_until(lambda: self.server.metric("etcd_debugging_mvcc_watcher_total") == 1, "the inner watch")
        return call

    def test_a_limited_user_waits_for_a_lock_and_gets_it(self):
        held = self.root.call("Lock/Lock", name=b"job", lease=self.lease()).key
        waiter = self.begin_watching("Lock/Lock", lease=self.lease())
        self.root.call("Lock/Unlock", key=held)
        self.assertEqual([self.alice.finish("Lock/Lock", waiter).response.key], self.keys())

    def test_a_revocation_ends_a_waiting_lock_and_removes_its_key(self):
        held = self.root.call("Lock/Lock", name=b"job", lease=self.lease()).key
        waiter = self.begin_watching("Lock/Lock", lease=self.lease())
        self.root.call("Auth/UserRevokeRole", name="alice", role="alice")
        self.assertEqual(self.alice.finish("Lock/Lock", waiter).status, f"UNKNOWN {DENIED_REASON}")
        self.assertEqual(self.keys(), [held])

    def test_a_canceled_candidate_is_removed_although_its_token_is_invalid(self):
        held = self.root.call("Election/Campaign", name=b"job", lease=self.lease()).leader.key
        waiter = self.begin_watching("Election/Campaign", lease=self.lease())
        self.root.call("Auth/UserChangePassword", name="alice", password="new")
        self.assertEqual(self.alice.status("KV/Range", key=held), BAD_TOKEN)
        self.assertEqual(len(self.keys()), 2)
        waiter.cancel()
        wait_until(lambda: self.keys() == [held], "the removal of the waiter's key")

    def test_a_revocation_ends_an_observation(self):
        observer = self.begin_watching("Election/Observe")
        self.root.call("Auth/UserRevokeRole", name="alice", role="alice")
        self.root.call("Election/Campaign", name=b"job", lease=self.lease())
        self.assertEqual(list(observer), [])


if __name__ == "__main__":
    main()
