"""Calls every RPC and every gateway route with no token, a bad token, no permission, permission, and as root.

The RPCs come from the protobuf descriptors and the routes from the RPC table, so a new one fails this test
until it has a row in CASES.
"""

import itertools
import re
from collections.abc import Callable
from typing import NamedTuple

from auth_case import AuthCase, main
from auth_client import (
    API,
    BAD_TOKEN,
    CODE_NAMES,
    DENIED,
    NO_RESPONSE,
    NO_USER,
    OK,
    ROUTES,
    jwt_flag,
    password_of,
    prefix,
)
from server_process import free_port

# What a call needs. OWN: root, or the user or a holder of the role that the request names.
NOTHING, IDENTITY, KEYS, OWN, ROOT = "nothing", "identity", "keys", "own", "root"
# `neighbor` may access other keys, `owner` the keys of the requests, and `writer` all keys. `admin` has the role root.
USERS = ("neighbor", "owner", "writer", "admin", "root")
ALLOWED = {
    IDENTITY: USERS,
    KEYS: ("owner", "writer", "admin", "root"),
    OWN: ("owner", "admin", "root"),
    ROOT: ("admin", "root"),
}
KEY = b"own/key"
PERMISSION = {"permType": "READ", "key": b"k"}


class Case(NamedTuple):
    """`fields(setup)` prepares and returns a request. `allowed` is the status for a caller that may send it."""

    method: str
    needs: str
    fields: Callable = lambda _: {}
    allowed: str = OK


def put(key):
    return {"request_put": {"key": key}}


CASES = [
    Case("KV/Range", KEYS, lambda _: {"key": KEY}),
    Case("KV/Range", KEYS, lambda _: {"key": KEY, "serializable": True, "count_only": True}),
    Case("KV/RangeStream", KEYS, lambda _: {"key": KEY}),
    Case("KV/Put", KEYS, lambda _: {"key": KEY}),
    Case("KV/DeleteRange", KEYS, lambda s: {"key": s.key()}),
    Case("KV/Txn", KEYS, lambda _: {"success": [put(KEY)]}),
    Case("KV/Txn", KEYS, lambda _: {"success": [{"request_range": {"key": KEY}}]}),
    Case("KV/Txn", KEYS, lambda _: {"compare": [{"key": KEY}]}),
    Case("KV/Compact", ROOT, lambda s: {"revision": s.root.call("KV/Put", key=KEY).header.revision}),
    Case("Watch/Watch", KEYS, lambda _: {"create_request": {"key": KEY}}),
    Case("Lease/LeaseGrant", IDENTITY, lambda _: {"TTL": 3600}),
    Case("Lease/LeaseRevoke", KEYS, lambda s: {"ID": s.lease_with_key()}),
    Case("Lease/LeaseRevoke", IDENTITY, lambda s: {"ID": s.lease()}),
    Case("Lease/LeaseKeepAlive", KEYS, lambda s: {"ID": s.lease_with_key()}),
    Case("Lease/LeaseKeepAlive", IDENTITY, lambda s: {"ID": s.lease()}),
    Case("Lease/LeaseTimeToLive", KEYS, lambda s: {"ID": s.lease_with_key(), "keys": True}),
    Case("Lease/LeaseTimeToLive", IDENTITY, lambda s: {"ID": s.lease_with_key()}),
    Case("Lease/LeaseLeases", KEYS),
    Case("Cluster/MemberAdd", ROOT, lambda s: {"peerURLs": [s.peer_url()], "isLearner": True}),
    Case("Cluster/MemberRemove", ROOT, lambda s: {"ID": s.learner()}),
    Case("Cluster/MemberUpdate", ROOT, lambda s: {"ID": s.learner(), "peerURLs": [s.peer_url()]}),
    Case("Cluster/MemberList", IDENTITY),
    Case("Cluster/MemberList", IDENTITY, lambda _: {"linearizable": True}),
    Case("Cluster/MemberPromote", ROOT, lambda s: {"ID": s.member_id},
         "FAILED_PRECONDITION etcdserver: can only promote a learner member"),
    Case("Maintenance/Alarm", IDENTITY, lambda _: {"action": "GET"}),
    Case("Maintenance/Alarm", ROOT, lambda s: {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": s.member_id}),
    Case("Maintenance/Alarm", ROOT, lambda s: {"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": s.member_id}),
    Case("Maintenance/Status", IDENTITY),
    Case("Maintenance/Defragment", ROOT),
    Case("Maintenance/Hash", ROOT),
    Case("Maintenance/HashKV", ROOT),
    Case("Maintenance/Snapshot", ROOT),
    Case("Maintenance/MoveLeader", ROOT, lambda s: {"targetID": s.member_id}),
    Case("Maintenance/Downgrade", ROOT, lambda _: {"action": "VALIDATE", "version": "3.6"}),
    Case("Auth/AuthEnable", ROOT),
    Case("Auth/AuthDisable", ROOT),
    Case("Auth/AuthStatus", NOTHING),
    Case("Auth/Authenticate", NOTHING, lambda _: {"name": "owner", "password": password_of("owner")}),
    Case("Auth/UserAdd", ROOT, lambda s: {"name": s.name(), "password": "p"}),
    Case("Auth/UserGet", OWN, lambda _: {"name": "owner"}),
    Case("Auth/UserList", ROOT),
    Case("Auth/UserDelete", ROOT, lambda s: {"name": s.account()}),
    Case("Auth/UserChangePassword", ROOT, lambda _: {"name": "owner", "password": password_of("owner")}),
    Case("Auth/UserGrantRole", ROOT, lambda s: {"user": s.account(), "role": "owner"}),
    Case("Auth/UserRevokeRole", ROOT, lambda s: dict.fromkeys(("name", "role"), s.account())),
    Case("Auth/RoleAdd", ROOT, lambda s: {"name": s.name()}),
    Case("Auth/RoleGet", OWN, lambda _: {"role": "owner"}),
    Case("Auth/RoleList", ROOT),
    Case("Auth/RoleDelete", ROOT, lambda s: {"role": s.account()}),
    Case("Auth/RoleGrantPermission", ROOT, lambda s: {"name": s.account(), "perm": {"key": b"other"}}),
    Case("Auth/RoleRevokePermission", ROOT, lambda s: {"role": s.account(), "key": PERMISSION["key"]}),
    Case("Lock/Lock", KEYS, lambda s: {"name": s.name().encode(), "lease": s.lease()}),
    Case("Lock/Unlock", KEYS, lambda s: {"key": s.key()}),
    Case("Election/Campaign", KEYS, lambda s: {"name": s.name().encode(), "lease": s.lease()}),
    Case("Election/Proclaim", KEYS, lambda s: {"leader": s.leader(), "value": b"new"}),
    Case("Election/Leader", KEYS, lambda s: {"name": s.leader().name}),
    Case("Election/Observe", KEYS, lambda s: {"name": s.leader().name}),
    Case("Election/Resign", KEYS, lambda s: {"leader": s.leader()}),
    Case("Keys/List", IDENTITY),
    Case("Keys/List", IDENTITY, lambda _: {"prefix": KEY, "serializable": True}),
    Case("Keys/Usage", IDENTITY),
    Case("Keys/Decode", IDENTITY),
    Case("Keys/Log", IDENTITY),
    Case("Keys/Authors", KEYS, lambda _: {"key": KEY}),
    Case("Keys/FindRevision", IDENTITY),
    Case("Keys/SetQuota", ROOT, lambda _: {"quota": {"prefix": b"limited/", "max_keys": 1}}),
    Case("Keys/ListQuotas", IDENTITY),
    Case("Changes/Read", ROOT),
    Case("Diagnostics/Status", IDENTITY),
    Case("Diagnostics/Load", ROOT),
    Case("Members/SetLeaderPriority", ROOT, lambda s: {"id": s.member_id, "priority": 7}),
    Case("Relay/CheckWatch", KEYS, lambda _: {"ranges": [{"key": KEY}]}),
    Case("Relay/CheckWatch", IDENTITY),
    Case("Relay/KeepAlive", KEYS, lambda s: {"lease": s.lease_with_key()}),
    Case("Health/Check", NOTHING),
    Case("Health/Watch", NOTHING),
    Case("ServerReflection/v1", NOTHING, lambda _: {"list_services": "*"}),
    Case("ServerReflection/v1alpha", NOTHING, lambda _: {"list_services": "*"}),
]


class Setup:
    """Creates, as root, the objects that requests refer to."""

    def __init__(self, root):
        root.add_user("neighbor", prefix("READWRITE", b"other/"))
        root.add_user("owner", prefix("READWRITE", b"own/"))
        root.add_user("writer", {"permType": "READWRITE", "key": b"\0", "range_end": b"\0"})
        root.add_user("admin")
        root.call("Auth/UserGrantRole", user="admin", role="root")
        self.root = root.login("root")
        self.member_id = self.root.call("Maintenance/Status").header.member_id
        self._numbers = itertools.count()
        self.lease_with_key()  # makes LeaseLeases need a permission

    def name(self):
        return f"own/{next(self._numbers)}"

    def key(self, lease=0):
        key = self.name().encode()
        self.root.call("KV/Put", key=key, lease=lease)
        return key

    def lease(self):
        return self.root.call("Lease/LeaseGrant", TTL=3600).ID

    def lease_with_key(self):
        lease = self.lease()
        self.key(lease)
        return lease

    def account(self):
        """The name of a user, and of its role with PERMISSION."""
        name = self.name()
        self.root.add_user(name, PERMISSION)
        return name

    def leader(self):
        return self.root.call("Election/Campaign", name=self.name().encode(), lease=self.lease()).leader

    def peer_url(self):
        return f"http://127.0.0.1:{free_port()}"

    def learner(self):
        return self.root.call("Cluster/MemberAdd", peerURLs=[self.peer_url()], isLearner=True).member.ID

    def state(self):
        """What a refused request must not change."""
        status = self.root.call("Auth/AuthStatus")
        return {
            "auth": (status.enabled, status.authRevision),
            "revision": status.header.revision,
            "compacted": self.root.call("Maintenance/HashKV").compact_revision,
            "leases": len(self.root.call("Lease/LeaseLeases").leases),
            "members": list(self.root.call("Cluster/MemberList", linearizable=True).members),
            "alarms": list(self.root.call("Maintenance/Alarm").alarms),
        }

    def undo(self, method):
        """Reverts the effects that would disturb later requests."""
        if method == "Auth/AuthDisable":
            self.root.call("Auth/AuthEnable")
        self.root = self.root.login("root")
        if method == "Maintenance/Alarm":
            self.root.call("Maintenance/Alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=self.member_id)
        if method.startswith("Cluster/"):
            for member in self.root.call("Cluster/MemberList", linearizable=True).members:
                if member.isLearner:
                    self.root.call("Cluster/MemberRemove", ID=member.ID)


def status_of(case, caller, fields):
    """A watch is refused in a response, with the status in its cancel reason."""
    if case.method == "Relay/KeepAlive":  # the token and the status are in its messages
        response = caller.with_token(None).call(case.method, token=(caller.token or "").encode(), **fields)
        return f"{CODE_NAMES[response.code]} {response.message}".strip()
    status, response = caller.send(case.method, **fields)
    if case.method != "Watch/Watch" or status != OK or not response.canceled:
        return status
    code, text = re.fullmatch(r"rpc error: code = (\w+) desc = (.*)", response.cancel_reason).groups()
    return f"{re.sub('(?<!^)(?=[A-Z])', '_', code).upper()} {text}"


def refusal(case, status):
    """The status with which this RPC reports a refusal."""
    if case.method == "Election/Observe":
        return NO_RESPONSE
    if case.method.startswith(("Lock/", "Election/")):
        return "UNKNOWN " + status.split(" ", 1)[1]
    return status


class Walk(AuthCase):
    """Subclasses set `self.setup` and define `bad_token`."""

    def check_refused(self, case, client):
        fields = case.fields(self.setup)
        before = self.setup.state()
        refused = {"no token": (None, NO_USER), "bad token": (self.bad_token(), BAD_TOKEN)}
        for user in USERS:
            if user not in ALLOWED[case.needs]:
                refused[user] = self.setup.root.login(user).token, DENIED
        found = {name: status_of(case, client.with_token(token), fields) for name, (token, _) in refused.items()}
        self.assertEqual(found, {name: refusal(case, status) for name, (_, status) in refused.items()})
        self.assertEqual(self.setup.state(), before)

    def check_allowed(self, case, client):
        found = {}
        for user in ALLOWED.get(case.needs, (None, "neighbor")):
            fields = case.fields(self.setup)
            token = user and self.setup.root.login(user).token
            found[user] = status_of(case, client.with_token(token), fields)
            self.setup.undo(case.method)
        self.assertEqual(found, dict.fromkeys(found, case.allowed))

    def check(self, method, client):
        cases = [case for case in CASES if case.method == method]
        self.assertTrue(cases, f"{method} has no row in CASES")
        for case in cases:
            with self.subTest(method=method, needs=case.needs):
                if case.needs != NOTHING:
                    self.check_refused(case, client)
                    self.setup.undo(case.method)
                self.check_allowed(case, client)

    def check_every_rpc(self):
        self.assertEqual(set(API.methods), {case.method for case in CASES})
        for method in API.methods:
            self.check(method, self.setup.root)
        self.assertEqual(self.setup.root.with_token(self.bad_token()).send("Auth/AuthStatus")[0], BAD_TOKEN)


class SimpleTokens(Walk):
    def setUp(self):
        super().setUp()
        self.setup = Setup(self.single())

    def bad_token(self):
        """Root's token with one letter changed."""
        token = self.setup.root.token
        return token[0].swapcase() + token[1:]

    def test_every_rpc(self):
        self.check_every_rpc()

    def test_every_gateway_route(self):
        unrouted = {"KV/RangeStream", "Health/Check", "Health/Watch", "ServerReflection/v1", "ServerReflection/v1alpha"}
        unrouted |= {"Changes/Read", "Relay/CheckWatch", "Relay/KeepAlive"}
        self.assertEqual(set(API.methods) - set(ROUTES.values()), unrouted)
        for path, method in ROUTES.items():
            with self.subTest(path=path):
                self.check(method, self.setup.root.over_gateway(f"/v3/{path}"))

    def test_older_gateway_prefixes_are_checked_too(self):
        for version in "v3beta", "v3alpha":
            root = self.setup.root.over_gateway(f"/{version}/kv/put")
            self.assertEqual(root.with_token(None).status("KV/Put", key=KEY), NO_USER)
            self.assertEqual(root.status("KV/Put", key=KEY), OK)

    def test_gateway_accepts_a_bearer_token(self):
        root = self.setup.root
        self.assertEqual(root.with_token(f"Bearer {root.token}").over_gateway().status("Auth/UserList"), OK)


class JsonWebTokens(Walk):
    def bad_token(self):
        """Root's claims with the signature of another user's token."""
        signed, _ = self.setup.root.token.rsplit(".", 1)
        return f"{signed}.{self.setup.root.login('neighbor').token.rsplit('.', 1)[1]}"

    def test_every_rpc(self):
        self.setup = Setup(self.single(jwt_flag(self.directory)))
        self.check_every_rpc()


if __name__ == "__main__":
    main()
