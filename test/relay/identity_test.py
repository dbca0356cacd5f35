"""Calls through a relay never run as the relay's user or certificate, on Troupe and on etcd."""

import unittest

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API, BAD_TOKEN, CHEAP_HASHES, DENIED, NO_USER, OK, ROUTES, password_of, prefix
from pki import CLIENT, Authority
from server_process import ETCD, Server

LEADER = {"name": b"e", "key": b"e/1", "rev": 2, "lease": 1}
# Requests that get as far as the permission check. The other methods need no field for that.
REQUESTS = {
    "KV/Range": {"key": b"k"},
    "KV/RangeStream": {"key": b"k"},
    "KV/Put": {"key": b"k", "value": b"changed"},
    "KV/DeleteRange": {"key": b"k"},
    "KV/Txn": {"success": [{"request_put": {"key": b"k", "value": b"changed"}}]},
    "KV/Compact": {"revision": 1_000_000},
    "Lease/LeaseGrant": {"ID": 1, "TTL": 3600},
    "Lease/LeaseRevoke": {"ID": 1},
    "Lease/LeaseKeepAlive": {"ID": 1},
    "Lease/LeaseTimeToLive": {"ID": 1, "keys": True},
    "Cluster/MemberAdd": {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True},
    "Cluster/MemberUpdate": {"ID": 1, "peerURLs": ["http://127.0.0.1:1"]},
    "Members/SetLeaderPriority": {"id": 1},
    "Auth/UserAdd": {"name": "new", "password": "p"},
    "Auth/UserGet": {"name": "root"},
    "Auth/UserChangePassword": {"name": "root", "password": "changed"},
    "Auth/RoleAdd": {"name": "new"},
    "Auth/RoleGet": {"role": "root"},
    "Auth/RoleGrantPermission": {"name": "root", "perm": prefix("READ", b"k")},
    "Lock/Lock": {"name": b"l", "lease": 1},
    "Lock/Unlock": {"key": b"e/1"},
    "Election/Campaign": {"name": b"c", "lease": 1},
    "Election/Proclaim": {"leader": LEADER, "value": b"changed"},
    "Election/Leader": {"name": b"e"},
    "Election/Observe": {"name": b"e"},
    "Election/Resign": {"leader": LEADER},
}
FORWARDED = sorted(name for name in API.methods if not name.startswith(("Watch/", "Health/", "ServerReflection/")))


def is_refusal(status):
    return status.endswith(("user name is empty", "permission denied"))


class Identity(RelayCase):
    upstream = TROUPE

    def setUp(self):
        """A cluster that takes common names as users, behind two relays whose certificate is root's."""
        super().setUp()
        self.authority = Authority(self.directory / "pki")
        member = Server(self.upstream, self.directory / "member", [CHEAP_HASHES]).secure(self.authority, peers=False)
        self.member = self.enterContext(member)
        self.root_certificate = self.authority.issue("root", usage=CLIENT)
        self.root = self.connect(member).enable_auth()
        self.root.call("Lease/LeaseGrant", ID=1, TTL=3600)
        self.root.call("KV/Put", key=b"e/1", lease=1)
        self.root.call("KV/Put", key=b"k", value=b"original")
        password = self.directory / "password"
        password.write_text(password_of("root") + "\n")
        flags = [*self.root_certificate.ctl_flags(), "--user=root", f"--password-file={password}"]
        self.upper = self.enterContext(self.secure_relay("upper", member, flags))
        self.lower = self.enterContext(self.secure_relay("lower", self.upper, flags))

    def secure_relay(self, name, upstream, flags):
        relay = self.relay(name, [upstream], *flags).secure(self.authority, mutual=False)
        relay.arguments.append(f"--trusted-ca-file={self.authority.root}")
        relay.tls = self.root_certificate
        return relay

    def test_every_rpc_without_a_token_is_anonymous(self):
        self.assertEqual(self.connect(self.member, tls=self.root_certificate).status("Auth/UserList"), OK)
        nameless = self.connect(self.member, tls=self.authority.issue("nameless", common_name="", usage=CLIENT))
        before = self.root.call("KV/Range", key=b"\0", range_end=b"\0")
        callers = [self.connect(self.upper), self.connect(self.lower)]
        refused = set()
        for method in FORWARDED:
            fields = REQUESTS.get(method, {})
            anonymous = nameless.status(method, **fields)
            needs_user = is_refusal(anonymous)
            for caller in [*callers, *([callers[1].over_gateway()] if method in ROUTES.values() else [])]:
                status = caller.status(method, **fields)
                self.assertTrue(is_refusal(status) or not needs_user, f"{method}: {status}")
                self.assertTrue(status != OK or anonymous == OK, method)
            if needs_user:
                refused.add(method)
        self.assertLessEqual({"KV/Put", "Auth/AuthDisable", "Cluster/MemberAdd", "Lock/Lock"}, refused)
        self.assertEqual(self.root.call("KV/Range", key=b"\0", range_end=b"\0").kvs, before.kvs)
        self.assertEqual(self.root.call("Auth/UserList").users, ["root"])

    def test_a_token_is_the_only_identity(self):
        self.root.add_user("alice", prefix("READWRITE", b"a/"))
        anonymous = self.connect(self.lower)
        alice = anonymous.login("alice")
        self.assertEqual(alice.status("KV/Put", key=b"a/1"), OK)
        self.assertEqual(alice.status("KV/Put", key=b"k"), DENIED)
        self.assertEqual(alice.status("Auth/UserList"), DENIED)
        self.assertEqual(anonymous.status("KV/Put", key=b"k"), NO_USER)
        for token in "", "wrong.1", "x" * 9000:
            self.assertEqual(anonymous.with_token(token).status("KV/Put", key=b"k"), BAD_TOKEN)
        self.assertEqual(anonymous.with_token("tök\ten").over_gateway().status("KV/Put", key=b"k"), BAD_TOKEN)
        self.assertTrue(anonymous.call("Watch/Watch", create_request={"key": b"k"}).canceled)
        self.assertFalse(alice.call("Watch/Watch", create_request={"key": b"a/1"}).canceled)
        self.assertNotIn(password_of("root"), self.lower.log_path.read_text())


class IdentityOnEtcd(Identity):
    upstream = ETCD


if __name__ == "__main__":
    unittest.main()
