"""Who may watch through a relay, in front of Troupe and of etcd.

Usage: relay_access_test.py TROUPE PRINT_SUBSCRIPTION [unittest arguments]
"""

import base64
import hmac
import json
import os
import pathlib
import queue
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))

import subscriber_process
from auth_client import API, CHEAP_HASHES, OK, Caller, jwt_flag, password_of, prefix
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from etcd_api import Client
from leader_events import restart
from pki import Authority
from relay_process import GrpcProxy, Relay
from server_process import DIE_WITH_PARENT, ETCD, Server, founding, free_port, wait_until

# isort: split
import grpc  # after etcd_api, which configures it

DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
NO_USER = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"
BAD_TOKEN = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"
OLD_TOKEN = "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old"
OUTSIDE = "relay: the watch range is outside the prefixes that this relay serves"
EXPIRED = "UNAVAILABLE relay: the auth token of this stream is no longer valid"
UNCHECKED = "UNAVAILABLE relay: failed to check watch permissions: the upstream is unavailable or overloaded"
AS_ROOT = ["--user=root", f"--password={password_of('root')}"]
CHECKS = "troupe_relay_auth_checks_total"


class WatchStream:
    def __init__(self, case, server, token):
        client = Client(server.address)
        self._requests = queue.Queue()
        metadata = [("token", token)] if token else []
        self._call = client.stream("Watch/Watch", iter(self._requests.get, None), metadata, 120)
        case.addCleanup(client.close)
        case.addCleanup(self._requests.put, None)

    def send(self, key, range_end=b"", start_revision=0):
        request = {"key": key, "range_end": range_end, "start_revision": start_revision}
        self._requests.put(API.WatchRequest(create_request=request).SerializeToString())

    def create(self, key, range_end=b"", start_revision=0):
        """Returns [] if the watch runs."""
        self.send(key, range_end, start_revision)
        return self.next()

    def next(self):
        """The keys of the next response's events, its cancel reason, or the status of the stream."""
        try:
            response = API.WatchResponse.FromString(next(self._call))
        except grpc.RpcError as error:
            return f"{error.code().name} {error.details()}"
        return response.cancel_reason if response.canceled else [event.kv.key for event in response.events]


class AccessCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start_member(self, binary, *flags, authority=None):
        """Returns an anonymous caller."""
        flags = [CHEAP_HASHES, "--heartbeat-interval=20", "--election-timeout=200", *flags]
        self.member = Server(binary, self.directory / "member", flags)
        if authority:
            self.member.secure(authority, peers=False)
        return self.enterContext(Caller(self.enterContext(self.member)))

    def start_relay(self, *flags, upstream=None):
        self.port = free_port()
        flags = [*flags, f"--listen-subscription-urls=http://127.0.0.1:{self.port}", "--log-level=debug"]
        directory = self.directory / f"relay{self.port}"
        self.relay = self.enterContext(Relay(TROUPE, directory, [upstream or self.member], flags))
        return self.relay

    def stream(self, token=None):
        return WatchStream(self, self.relay, token)

    def watch(self, token, key):
        stream = self.stream(token)
        self.assertEqual(stream.create(key), [])
        return stream

    def subscribe(self, key, **credentials):
        return self.enterContext(subscriber_process.SubscriberProcess(SUBSCRIBER, self.port, key, **credentials))

    def start_etcdctl_watch(self, user, key):
        """Returns a queue of the lines that it prints. It starts at revision 1, so it misses no event.

        `self.etcdctl` takes further lines `watch KEY`.
        """
        command = [*DIE_WITH_PARENT, "etcdctl", f"--endpoints={self.relay.address}", *LONG_TIMEOUTS,
                   f"--user={user}:{password_of(user)}", "watch", "-i"]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                   env={**os.environ, "ETCDCTL_API": "3"})
        self.etcdctl = process.stdin
        self.etcdctl.write(f"watch --rev=1 {key}\n")
        self.enterContext(process)
        self.addCleanup(process.kill)
        lines = queue.Queue()
        threading.Thread(target=lambda: [lines.put(line.strip()) for line in process.stdout], daemon=True).start()
        return lines

    def expect_put(self, lines, value):
        self.assertEqual([lines.get(timeout=2 * PATIENCE_SECONDS) for _ in range(3)][::2], ["PUT", value])

    def check_watches_outlive_their_tokens(self, anonymous, refusal, rounds=0):
        """Changes roles after `rounds` of rechecks, behind two relays."""
        anonymous.enable_auth()
        users = "kept", "revoked", "deleted"
        for user in users:
            anonymous.login("root").add_user(user, prefix("READ", b"a/"))
        self.start_relay(*AS_ROOT, upstream=self.start_relay(*AS_ROOT))
        token = anonymous.login("kept").token
        kept, subscriber = self.watch(token, b"a/1"), self.subscribe("a/1", token=token)
        growing = self.watch(token, b"a/1")
        self.assertEqual(subscriber.next(), "started 1")
        # Their tokens are younger, so their rechecks come later.
        revoked, deleted = (self.watch(anonymous.login(user).token, b"a/1") for user in users[1:])
        checks = self.relay.metric(CHECKS) + rounds * len(users)
        wait_until(lambda: self.relay.metric(CHECKS) >= checks, "the rechecks")
        root = anonymous.login("root")
        root.call("Auth/RoleAdd", name="other")
        root.call("Auth/UserRevokeRole", name="revoked", role="revoked")
        root.call("Auth/UserDelete", name="deleted")
        self.assertEqual([revoked.next(), deleted.next()], [DENIED, EXPIRED])
        self.assertEqual([growing.create(b"a/2"), self.stream(token).create(b"a/1")], [EXPIRED, refusal])
        anonymous.login("root").call("KV/Put", key=b"a/1")
        self.assertEqual(kept.next(), [b"a/1"])
        self.assertIn("a/1", subscriber.next())
        return kept


class AnyUpstream:
    def test_refuses_what_a_member_refuses_behind_two_relays(self):
        root = self.start_member(self.binary()).enable_auth()
        alice = root.add_user("alice", prefix("READ", b"a/"), {"permType": "READ", "key": b"k"}, prefix("WRITE", b"b/"))
        first = self.start_relay(*AS_ROOT)
        self.start_relay(*AS_ROOT, "--prefixes=a,b,k", upstream=first)
        self.assertEqual(self.stream().create(b"a/1"), NO_USER)
        self.assertEqual(self.stream("forged").create(b"a/1"), BAD_TOKEN)
        self.assertEqual(self.stream(root.token).create(b"z"), OUTSIDE)
        stream = self.stream(alice.token)
        for keys in [(b"b/1",), (b"a/", b"a0"), (b"a/", b"a1"), (b"k",), (b"k", b"l")]:
            stream.send(*keys)
        self.assertEqual([stream.next() for _ in range(5)], [DENIED, [], DENIED, [], DENIED])
        root.call("KV/Put", key=b"b/1")
        root.call("KV/Put", key=b"a/1")
        self.assertEqual(stream.next(), [b"a/1"])

        for key, credentials, line in [
            ("a/1", {}, subscriber_process.UNAUTHENTICATED),
            ("a/1", {"token": "bad\ntoken"}, subscriber_process.UNAUTHENTICATED),
            ("a/1", {"user": "alice", "password": "wrong"}, subscriber_process.UNAUTHENTICATED),
            ("b/1", {"token": alice.token}, subscriber_process.PERMISSION_DENIED),
            ("z", {"token": root.token}, subscriber_process.MALFORMED),
        ]:
            self.assertEqual(self.subscribe(key, **credentials).next(), line, (key, credentials))
        for relay in (first, self.relay):
            for secret in (alice.token, root.token, password_of("root")):
                self.assertNotIn(secret, relay.log_path.read_text())

    def test_never_authorizes_with_the_relays_certificate(self):
        authority = Authority(self.directory / "ca")
        self.start_member(self.binary(), authority=authority).enable_auth()
        certificate = authority.issue("relay", common_name="root")
        # etcd 3.4 cannot report that auth is on.
        self.start_relay(*certificate.ctl_flags(), f"--allow-anonymous-clients={self.binary() == ETCD}")
        self.assertEqual(self.stream().create(b"k"), NO_USER)
        self.assertEqual(self.subscribe("k").next(), subscriber_process.UNAUTHENTICATED)

    def test_recheck_ends_watches_without_permission_or_valid_token(self):
        root = self.start_member(self.binary()).enable_auth()
        alice = root.add_user("alice", prefix("READ", b"a/"), prefix("READ", b"b/"))
        bob = root.add_user("bob", prefix("READ", b"a/"))
        self.start_relay(*AS_ROOT)
        revoked, expired = self.watch(alice.token, b"a/1"), self.watch(bob.token, b"a/1")
        self.assertEqual(revoked.create(b"b/1"), [])
        subscribers = [self.subscribe("b/1", user="alice", password=password_of("alice")),
                       self.subscribe("a/1", token=bob.token)]
        self.assertEqual([each.next() for each in subscribers], ["started 1"] * 2)

        root.call("Auth/RoleRevokePermission", role="alice", key=b"b/", range_end=b"b0")
        root.call("Auth/UserChangePassword", name="bob", password="new")
        self.assertEqual([revoked.next(), expired.next()], [DENIED, EXPIRED])
        self.assertEqual([each.next() for each in subscribers],
                         [subscriber_process.PERMISSION_DENIED, subscriber_process.DISCONNECTED])
        self.assertEqual(self.stream(bob.token).create(b"a/1"), BAD_TOKEN)
        root.call("KV/Put", key=b"b/1")
        root.call("KV/Put", key=b"a/1")
        self.assertEqual(revoked.next(), [b"a/1"])

    def test_enabling_auth_ends_anonymous_watches(self):
        anonymous = self.start_member(self.binary())
        self.start_relay(*AS_ROOT)
        stream, subscriber = self.watch(None, b"k"), self.subscribe("k", user="alice", password="ignored")
        self.assertEqual(subscriber.next(), "started 1")
        with_token = self.watch(anonymous.enable_auth().token, b"k")
        self.assertEqual([stream.next(), subscriber.next()], [NO_USER, subscriber_process.UNAUTHENTICATED])
        anonymous.login("root").call("KV/Put", key=b"k")
        self.assertEqual(with_token.next(), [b"k"])

    def test_many_ranges_within_a_granted_prefix_need_few_checks(self):
        root = self.start_member(self.binary()).enable_auth()
        alice = root.add_user("alice", prefix("READ", b"a/"))
        self.start_relay(*AS_ROOT)
        stream = self.stream(alice.token)
        for number in range(500):
            self.assertEqual(stream.create(b"a/%d" % number), [])
        self.assertLess(self.relay.metric(CHECKS), 100)
        self.assertEqual(stream.create(b"a0"), DENIED)

    def test_authorizes_while_the_cluster_is_over_its_quota(self):
        root = self.start_member(self.binary(), "--quota-backend-bytes=200000").enable_auth()
        alice = root.add_user("alice", prefix("READ", b"a/"))
        wait_until(lambda: root.status("KV/Put", key=b"k", value=os.urandom(50_000)) != OK, "NOSPACE")
        self.start_relay(*AS_ROOT)
        stream = self.watch(alice.token, b"a/1")
        self.assertEqual(stream.create(b"b/1"), DENIED)


class OnTroupe(AnyUpstream, AccessCase):
    def binary(self):
        return TROUPE

    def test_an_unrelated_role_change_ends_no_watch(self):
        anonymous = self.start_member(TROUPE, jwt_flag(self.directory))
        self.check_watches_outlive_their_tokens(anonymous, OLD_TOKEN)

    def test_no_relay_delivers_a_write_that_follows_a_revocation(self):
        anonymous = self.start_member(TROUPE)
        upper = self.start_relay(*AS_ROOT)
        self.start_relay(*AS_ROOT, "--prefixes=a/,b/", upstream=upper)

        def watchers(caller):
            # Like a follower, a relay may lag, and would then start the watch before the last write.
            start = caller.call("KV/Range", key=b"a/1").header.revision + 1
            streams = [WatchStream(self, relay, caller.token) for relay in (upper, self.relay)]
            self.assertEqual([each.create(b"a/", b"a0", start) for each in streams], [[], []])
            return streams

        streams = watchers(anonymous)
        root = anonymous.enable_auth()
        root.call("KV/Put", key=b"a/first")
        self.assertEqual([each.next() for each in streams], [NO_USER] * 2)
        kept = watchers(root)
        for user, method, fields, end in [
            ("alice", "UserRevokeRole", {"name": "alice", "role": "alice"}, DENIED),
            ("bob", "RoleRevokePermission", {"role": "bob", "key": b"a/", "range_end": b"a0"}, DENIED),
            ("carol", "UserDelete", {"name": "carol"}, EXPIRED),
        ]:
            caller, key = root.add_user(user, prefix("READ", b"a/")), f"a/{user}"
            streams, subscriber = watchers(caller), self.subscribe(key, token=caller.token)
            self.assertIn("started", subscriber.next())
            root.call("KV/Put", key=key.encode())
            self.assertEqual([each.next() for each in streams + kept], [[key.encode()]] * 4)
            self.assertIn(key, subscriber.next())
            root.call(f"Auth/{method}", **fields)
            root.call("KV/Put", key=key.encode())
            self.assertEqual([each.next() for each in streams + kept], [end] * 2 + [[key.encode()]] * 2)
            self.assertNotIn(key, subscriber.next())

    def test_a_relay_lends_its_certificate_only_while_auth_is_on(self):
        authority = Authority(self.directory / "ca")
        anonymous = self.start_member(TROUPE, authority=authority)
        flags = authority.issue("relay", common_name="root").ctl_flags()
        plain = Relay(TROUPE, self.directory / "plain", [self.member], flags)
        unverified = Relay(TROUPE, self.directory / "tls", [self.member], flags).secure(authority, mutual=False)
        for relay in plain, unverified:
            self.addCleanup(relay.kill)
            relay.start()

        def expect_refusals(relay):
            wait_until(lambda: "--allow-anonymous-clients" in relay.log_path.read_text(), relay.log_tail)
            with Caller(relay) as caller:
                wait_until(lambda: "--trusted-ca-file" in caller.status("KV/Range", key=b"k"), "the refusal")
                for method, fields in ("KV/Put", {"key": b"k"}), ("Maintenance/Snapshot", {}):
                    self.assertIn("--trusted-ca-file", caller.with_token("ignored").status(method, **fields))

        for relay in plain, unverified:
            expect_refusals(relay)
        for relay in (Relay(TROUPE, self.directory / "mutual", [self.member], flags).secure(authority),
                      Relay(TROUPE, self.directory / "open", [self.member], [*flags, "--allow-anonymous-clients"]),
                      GrpcProxy(TROUPE, self.directory / "proxy", [self.member], flags)):
            with relay, Caller(relay) as caller:
                caller.call("KV/Put", key=b"k")
        anonymous.enable_auth()
        plain.wait_ready()
        self.enterContext(Caller(plain)).login("root").call("Auth/AuthDisable")
        expect_refusals(plain)

    def test_etcdctl_starts_a_watch_after_a_rolling_restart(self):
        members = self.enterContext(founding(3, TROUPE, self.directory, [CHEAP_HASHES]))
        self.enterContext(Caller(members[0])).enable_auth()
        self.relay = self.enterContext(Relay(TROUPE, self.directory / "relay", members, AS_ROOT))
        anonymous, lines = self.enterContext(Caller(self.relay)), self.start_etcdctl_watch("root", "a")
        anonymous.login("root").call("KV/Put", key=b"a", value=b"before")
        self.expect_put(lines, "before")
        stale = self.watch(anonymous.login("root").token, b"a")
        for member in members:
            restart(members, member)
        # Until then the relay trusts its last check of the token.
        checks = self.relay.metric(CHECKS) + 4
        wait_until(lambda: self.relay.metric(CHECKS) >= checks, "two rechecks of each token")
        # Unlike later releases, etcdctl 3.4 would log in again after a canceled watch too.
        self.assertEqual(stale.create(b"b"), EXPIRED)
        self.etcdctl.write("watch --rev=1 b\n")
        for key in "ba":
            anonymous.login("root").call("KV/Put", key=key.encode(), value=b"after")
            self.expect_put(lines, "after")

    def test_a_ticket_only_checks_the_permissions_of_its_own_user(self):
        anonymous = self.start_member(TROUPE)
        root = anonymous.enable_auth()
        root.add_user("alice", prefix("READ", b"a/"))

        def issue():
            return anonymous.login("alice").call("Relay/CheckWatch").ticket

        def check(ticket, key=b"a/1"):
            return anonymous.status("Relay/CheckWatch", ticket=ticket, ranges=[{"key": key}]).split()[0]

        ticket = issue()
        self.assertEqual([check(ticket), check(ticket, b"b/1")], [OK, "PERMISSION_DENIED"])
        self.assertEqual(anonymous.call("Relay/CheckWatch", ticket=ticket).ticket, b"")
        for other in ticket[:32] + b"root", ticket[:32] + b"unknown", bytes(32) + b"alice", b"alice":
            self.assertEqual(check(other), "UNAUTHENTICATED")
        self.assertIn("too many operations", root.status("Relay/CheckWatch", ranges=[{"key": b"k"}] * 129))
        root.call("Auth/UserDelete", name="alice")
        root.call("Auth/UserAdd", name="alice", password=password_of("alice"))
        self.assertEqual(check(ticket), "UNAUTHENTICATED")
        ticket = issue()
        root.call("Auth/AuthDisable")
        anonymous.call("Auth/AuthEnable")
        self.assertEqual(check(ticket), "UNAUTHENTICATED")

    def test_the_ticket_of_a_user_without_a_password_ends_with_roots_password(self):
        def encode(data):
            return base64.urlsafe_b64encode(data).rstrip(b"=")

        secret = self.directory / "secret"
        secret.write_text(os.urandom(32).hex())
        anonymous = self.start_member(TROUPE, f"--auth-token=jwt,sign-method=HS256,priv-key={secret}")
        root = anonymous.enable_auth()
        root.call("Auth/UserAdd", name="bob", options={"no_password": True})
        claims = {"username": "bob", "revision": root.call("Auth/AuthStatus").authRevision, "exp": 1 << 32}
        signed = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
        token = signed + b"." + encode(hmac.digest(secret.read_bytes(), signed, "sha256"))
        ticket = anonymous.with_token(token.decode()).call("Relay/CheckWatch").ticket
        self.assertEqual(anonymous.status("Relay/CheckWatch", ticket=ticket), OK)
        self.assertIn("PERMISSION_DENIED", anonymous.status("Relay/CheckWatch", ticket=ticket, ranges=[{"key": b"k"}]))
        self.assertIn("UNAUTHENTICATED", anonymous.status("Relay/CheckWatch", ticket=ticket[:32] + b"root"))
        root.call("Auth/UserChangePassword", name="root", password="new")
        self.assertIn("UNAUTHENTICATED", anonymous.status("Relay/CheckWatch", ticket=ticket))


class OnEtcd(AnyUpstream, AccessCase):
    def binary(self):
        return ETCD

    def test_etcdctl_resumes_when_its_jwt_is_outdated(self):
        anonymous = self.start_member(self.binary(), jwt_flag(self.directory))
        anonymous.enable_auth().add_user("alice", prefix("READ", b"a/"))
        self.start_relay(*AS_ROOT)
        lines = self.start_etcdctl_watch("alice", "a/1")
        anonymous.login("root").call("KV/Put", key=b"a/1", value=b"before")
        self.expect_put(lines, "before")
        # Its token is younger, so its recheck comes after etcdctl's.
        younger = self.watch(anonymous.login("alice").token, b"a/1")
        anonymous.login("root").call("Auth/RoleAdd", name="outdates all tokens")
        self.assertEqual(younger.next(), EXPIRED)
        anonymous.login("root").call("KV/Put", key=b"a/1", value=b"after")
        self.expect_put(lines, "after")


class Expiry(AccessCase):
    def test_a_watch_outlives_its_jwt(self):
        anonymous = self.start_member(TROUPE, jwt_flag(self.directory).replace("ttl=1h", "ttl=8s"))
        self.check_watches_outlive_their_tokens(anonymous, BAD_TOKEN, rounds=2)

    def test_a_watch_outlives_its_simple_token_and_a_restart_of_the_member(self):
        anonymous = self.start_member(TROUPE, "--auth-token-ttl=4")
        kept = self.check_watches_outlive_their_tokens(anonymous, BAD_TOKEN, rounds=2)
        self.member.kill()
        self.member.start()
        self.member.wait_ready()
        self.enterContext(Caller(self.member)).login("root").call("Auth/RoleDelete", role="kept")
        self.assertEqual(kept.next(), DENIED)


class Outage(AccessCase):
    def test_streams_end_as_unavailable_while_checks_fail(self):
        root = self.start_member(TROUPE).enable_auth()
        self.start_relay(*AS_ROOT)
        stream, subscriber = self.watch(root.token, b"k"), self.subscribe("k", token=root.token)
        self.assertEqual(subscriber.next(), "started 1")
        self.member.signal(signal.SIGSTOP)
        self.assertEqual([stream.next(), subscriber.next()], [UNCHECKED, subscriber_process.DISCONNECTED])
        self.assertEqual(self.stream(root.token).create(b"k"), UNCHECKED)
        self.member.signal(signal.SIGCONT)
        self.relay.wait_ready()
        stream = self.watch(root.token, b"k")
        root.call("KV/Put", key=b"k")
        self.assertEqual(stream.next(), [b"k"])


if __name__ == "__main__":
    TROUPE, SUBSCRIBER = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
