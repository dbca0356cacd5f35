"""A seeded stream of auth calls, and of other calls by users with few permissions. See auth_judge.py."""

from typing import NamedTuple

from auth_client import OK

ANONYMOUS, FORGER = "(no token)", "(bad token)"
USERS = ["root", "ann", "bob", "cat"]
ROLES = ["r1", "r2", "r3"]
PASSWORDS = ["one", "two", "drei \u00fc"]
KEYS = [b"\0", b"a", b"a\0", b"a/", b"a0", b"b", b"b/", b"c", b"d", b"\xff"]
LOCK_NAMES = [b"a", b"b", b"e"]
BAD_PERMISSIONS = [None, {"range_end": b"a"}, {"key": b"b", "range_end": b"a"}]
LEASES = [1, 2, 3]
LEASE_TTL = 3600
READ_ONLY_AUTH_CALLS = ("Get", "List", "Status", "Authenticate")


class Call(NamedTuple):
    sender: str
    method: str
    fields: dict


def _grant(role, fields):
    return role, fields.get("key", b""), fields.get("range_end", b"")


class AuthCalls:
    """Iterates over calls without end. Pass the outcome of each to `learn` before taking the next."""

    def __init__(self, random, uses_jwt):
        self._random = random
        self._uses_jwt = uses_jwt
        self.auth_enabled = False
        self._passwords = {}
        self._must_log_in = set(USERS)
        self._response = None
        self._grants = set()

    def meets_duplicate_grant_bug(self, call):
        """etcd may add a grant that it should replace, if the role has another range with the same first key."""
        if call.method != "Auth/RoleGrantPermission":
            return False
        wanted = _grant(call.fields["name"], call.fields["perm"] or {})
        return wanted in self._grants and sum(each[:2] == wanted[:2] for each in self._grants) > 1

    def learn(self, call, status, response):
        self._response = response
        if "invalid auth token" in status or "auth store is old" in status:
            self._must_log_in.add(call.sender)
        if status != OK:
            return
        if self._uses_jwt and call.method.startswith("Auth/") and not call.method.endswith(READ_ONLY_AUTH_CALLS):
            self._must_log_in.update(USERS)
        if call.method in ("Auth/UserAdd", "Auth/UserChangePassword"):
            self._passwords[call.fields["name"]] = call.fields["password"]
            self._must_log_in.add(call.fields["name"])
        elif call.method == "Auth/UserDelete":
            del self._passwords[call.fields["name"]]
        elif call.method == "Auth/RoleGrantPermission":
            self._grants.add(_grant(call.fields["name"], call.fields["perm"]))
        elif call.method == "Auth/RoleRevokePermission":
            self._grants.discard(_grant(call.fields["role"], call.fields))
        elif call.method == "Auth/RoleDelete":
            self._grants = {each for each in self._grants if each[0] != call.fields["role"]}
        elif call.method == "Auth/Authenticate":
            self._must_log_in.discard(call.fields["name"])
        elif call.method in ("Auth/AuthEnable", "Auth/AuthDisable"):
            self.auth_enabled = call.method == "Auth/AuthEnable"
            self._must_log_in.update(USERS)

    def __iter__(self):
        yield from self._populate()
        kinds = {self._manage: 16, self._inspect: 8, self._login: 4, self._kv: 30, self._txn: 16, self._watch: 6,
                 self._lease: 14, self._recipe: 4, self._maintenance: 4}
        while True:
            if not self.auth_enabled and self._chance(0.3):
                yield from self._enable()
            sender = self._random.choices([*USERS, ANONYMOUS, FORGER], [8, 28, 28, 28, 4, 4])[0]
            kind = self._random.choices(list(kinds), list(kinds.values()))[0]
            if kind == self._manage and self._chance(0.85):
                sender = "root"
            if sender == "root" or self._chance(0.9):
                yield from self._ensure_login(sender)
            yield from kind(sender)

    def final_reads(self):
        yield from self._ensure_login("root", always=True)
        yield from (Call("root", "Auth/UserGet", {"name": name}) for name in USERS)
        yield from (Call("root", "Auth/RoleGet", {"role": name}) for name in ROLES)
        yield Call("root", "KV/Range", {"key": b"\0", "range_end": b"\0"})

    def _chance(self, probability):
        return self._random.random() < probability

    def _choice(self, values):
        return self._random.choice(values)

    def _populate(self):
        yield Call(ANONYMOUS, "Auth/AuthEnable", {})
        yield Call(ANONYMOUS, "Auth/Authenticate", {"name": "root", "password": "one"})
        for user in USERS:
            yield Call(ANONYMOUS, "Auth/UserAdd", {"name": user, "password": self._choice(PASSWORDS)})
        yield Call(ANONYMOUS, "Auth/AuthEnable", {})
        for role, user in zip(ROLES, USERS[1:], strict=True):
            yield Call(ANONYMOUS, "Auth/RoleAdd", {"name": role})
            yield Call(ANONYMOUS, "Auth/UserGrantRole", {"user": user, "role": role})
            for _ in range(3):
                yield Call(ANONYMOUS, "Auth/RoleGrantPermission", {"name": role, "perm": self._permission()})
        for lease in LEASES:
            yield Call(ANONYMOUS, "Lease/LeaseGrant", {"ID": lease, "TTL": LEASE_TTL})

    def _enable(self):
        yield Call(ANONYMOUS, "Auth/UserDelete", {"name": "root"})
        yield Call(ANONYMOUS, "Auth/UserAdd", {"name": "root", "password": self._choice(PASSWORDS)})
        yield Call(ANONYMOUS, "Auth/UserGrantRole", {"user": "root", "role": "root"})
        yield Call(ANONYMOUS, "Auth/AuthEnable", {})

    def _ensure_login(self, user, always=False):
        if self.auth_enabled and user in self._passwords and (always or user in self._must_log_in):
            yield Call(ANONYMOUS, "Auth/Authenticate", {"name": user, "password": self._passwords[user]})

    def _range(self):
        """One key, an interval, or all keys from one on. Rarely the interval is empty.

        It is never reversed, because etcd's verdict on that depends on the shape of its interval tree.
        """
        key, end = sorted(self._random.sample(KEYS, 2))
        if self._chance(0.03):
            return {"key": end, "range_end": end}
        return self._choice([{"key": key}, {"key": end}, {"key": key, "range_end": end},
                             {"key": key, "range_end": self._choice([b"\0", end])}])

    def _permission(self):
        key, end = sorted(self._random.sample(KEYS, 2))
        wide = {"key": key, "range_end": self._choice([end, end, end, b"\0"])}
        kind = self._choice(["READ", "WRITE", "READWRITE", "READWRITE"])
        return {"permType": kind, **(wide if self._chance(0.6) else self._range())}

    def _user(self):
        return self._choice(USERS * 4 + ["dan", "dan", ""])

    def _role(self):
        return self._choice(ROLES * 6 + ["root", "r4", ""])

    def _manage(self, sender):
        user, role, password = self._user(), self._role(), self._choice(PASSWORDS)
        permission = self._permission()
        if self._chance(0.3):
            yield Call(sender, "Auth/RoleGet", {"role": role})
            if self._response is not None and self._response.perm:
                held = self._choice(list(self._response.perm))
                permission |= {"key": held.key, "range_end": held.range_end}
                if self._chance(0.6):
                    yield Call(sender, "Auth/RoleRevokePermission",
                               {"role": role, "key": held.key, "range_end": held.range_end})
                    return
        no_password = {"options": {"no_password": True}} if user == "dan" else {}
        choices = [
            (6, "UserAdd", {"name": user, "password": password, **no_password}),
            (1, "UserDelete", {"name": user}),
            (2, "UserChangePassword", {"name": user, "password": password}),
            (10, "UserGrantRole", {"user": user, "role": role}),
            (3, "UserRevokeRole", {"name": user, "role": role}),
            (5, "RoleAdd", {"name": role}),
            (1, "RoleDelete", {"role": role}),
            (14, "RoleGrantPermission", {"name": role, "perm": permission}),
            (1, "RoleGrantPermission", {"name": role, "perm": self._choice(BAD_PERMISSIONS)}),
            (2, "RoleRevokePermission", {"role": role, **self._range()}),
            (1, "AuthEnable", {}),
            (1, "AuthDisable", {}),
        ]
        _, method, fields = self._random.choices(choices, [each[0] for each in choices])[0]
        yield Call(sender, f"Auth/{method}", fields)

    def _inspect(self, sender):
        method, fields = self._choice([("UserGet", {"name": self._user()}), ("RoleGet", {"role": self._role()})] * 2
                                      + [("UserList", {}), ("RoleList", {}), ("AuthStatus", {})])
        yield Call(sender, f"Auth/{method}", fields)

    def _login(self, _):
        yield Call(ANONYMOUS, "Auth/Authenticate", {"name": self._user(), "password": self._choice([*PASSWORDS, ""])})

    def _operation(self):
        """The method, its name inside a transaction, and the request."""
        put = {"key": self._choice(KEYS), "value": b"%d" % self._random.randrange(3), "prev_kv": self._chance(0.25),
               "lease": self._choice(LEASES) if self._chance(0.3) else 0}
        return self._random.choices([
            ("KV/Range", "request_range", {**self._range(), "serializable": self._chance(0.3)}),
            ("KV/Put", "request_put", put),
            ("KV/DeleteRange", "request_delete_range", {**self._range(), "prev_kv": self._chance(0.25)}),
        ], [4, 5, 2])[0]

    def _kv(self, sender):
        method, _, fields = self._operation()
        yield Call(sender, method, fields)

    def _transaction(self, depth):
        def branch():
            if depth < 3 and self._chance(0.2):
                return [{"request_txn": self._transaction(depth + 1)}]
            return [dict([self._operation()[1:]]) for _ in range(self._choice([0, 0, 1, 1, 2]))]

        compare = [{**self._range(), "target": "VERSION", "result": "GREATER", "version": 0}]
        return {"compare": compare if self._chance(0.4) else [], "success": branch(), "failure": branch()}

    def _txn(self, sender):
        yield Call(sender, "KV/Txn", self._transaction(1))

    def _watch(self, sender):
        keys = self._range() | ({"key": b""} if self._chance(0.1) else {})
        yield Call(sender, "Watch/Watch", {"create_request": keys})

    def _lease(self, sender):
        lease = {"ID": self._choice(LEASES)}
        method, fields = self._choice([("Grant", {**lease, "TTL": LEASE_TTL})] * 2 + [
            ("Revoke", lease), ("KeepAlive", lease), ("TimeToLive", lease), ("TimeToLive", {**lease, "keys": True}),
            ("Leases", {})])
        yield Call(sender, f"Lease/Lease{method}", fields)

    def _recipe(self, sender):
        """Takes a lock or wins an election, lets any user act on it, and clears it so that no call ever waits."""
        name, lease = self._choice(LOCK_NAMES), self._choice(LEASES)
        clear = Call("root", "KV/DeleteRange", {"key": name + b"/", "range_end": name + b"0"})
        yield from self._ensure_login("root", always=True)
        yield clear
        yield Call("root", "Lease/LeaseGrant", {"ID": lease, "TTL": LEASE_TTL})
        other = self._choice([sender, *USERS])
        if self._chance(0.5):
            yield Call(sender, "Lock/Lock", {"name": name, "lease": lease})
            yield Call(other, "Lock/Unlock", {"key": b"%s/%x" % (name, lease)})
        else:
            yield Call(sender, "Election/Campaign", {"name": name, "lease": lease, "value": b"first"})
            leader = self._response and self._response.leader
            yield Call(other, "Election/Leader", {"name": name})
            if leader:
                yield Call(other, "Election/Proclaim", {"leader": leader, "value": b"second"})
                yield Call(other, "Election/Resign", {"leader": leader})
        yield clear

    def _maintenance(self, sender):
        method, fields = self._choice([
            ("Maintenance/Status", {}), ("Maintenance/HashKV", {"revision": 1 << 40}), ("Cluster/MemberList", {}),
            ("Maintenance/Alarm", {"action": "GET"}), ("Maintenance/Defragment", {}),
            ("Maintenance/Alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": 1}),
            ("Cluster/MemberRemove", {"ID": 1}), ("KV/Compact", {"revision": 1 << 40})])
        yield Call(sender, method, fields)
