"""Writes a seeded random history to a cluster, and reads back everything that a client can see of it."""

import random
from typing import Any

from auth_client import API, OK, Caller, new_request, new_response, prefix

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
KEYS = [b"%s/%d" % (area, number) for area in (b"a", b"b", b"c") for number in range(8)]
KEYS += [b"\0", b"a/\0\xff", b"\xff\xff", b"b/" + b"long" * 1500]
USERS = ("alice", "bob", "carol", "zoë")
ROLES = ("reader", "writer", "mixed")
PASSWORDS = ("first", "second")


def revision_of(root: Caller) -> int:
    return int(root.call("KV/Range", key=b"\0").header.revision)


class RandomHistory:
    """Equal seeds send equal requests to clusters in equal states."""

    def __init__(self, root: Caller, seed: int) -> None:
        self._root, self._random = root, random.Random(seed)
        self._leases = sorted(lease.ID for lease in root.call("Lease/LeaseLeases").leases)

    def write(self, steps: int, auth: bool = True) -> None:
        """The last step is a put."""
        actions = (self._put, self._delete, self._txn, self._grant, self._revoke, self._change_auth)
        for action in self._random.choices(actions, weights=(10, 2, 4, 2, 1, 14 if auth else 0), k=steps):
            action()
        self._put()

    def _put_request(self, key: bytes) -> dict[str, Any]:
        size = self._random.choices((0, 10, 300, 9000), weights=(2, 12, 5, 1))[0]
        lease = self._random.choice(self._leases) if self._leases and self._random.random() < 0.4 else 0
        return {"key": key, "value": self._random.randbytes(size), "lease": lease}

    def _put(self) -> None:
        self._root.call("KV/Put", **self._put_request(self._random.choice(KEYS)))

    def _delete(self) -> None:
        first, end = sorted(self._random.sample(KEYS, 2))
        self._root.call("KV/DeleteRange", key=first, range_end=self._random.choice((b"", b"", end)))

    def _txn(self) -> None:
        operations = [
            {"request_put": self._put_request(key)} if self._random.random() < 0.7
            else {"request_delete_range": {"key": key}}
            for key in self._random.sample(KEYS, self._random.randint(2, 6))
        ]
        self._root.call("KV/Txn", success=operations)

    def _grant(self) -> None:
        # etcd 3.4 does not recover a lease with a negative ID when it restarts.
        self._leases.append(self._random.randrange(1, 1 << 63))
        self._root.call("Lease/LeaseGrant", ID=self._leases[-1], TTL=self._random.randrange(3600, 7200))

    def _revoke(self) -> None:
        if self._leases:
            self._root.call("Lease/LeaseRevoke", ID=self._leases.pop(self._random.randrange(len(self._leases))))

    def _change_auth(self) -> None:
        """The request may be refused, for example because the user exists."""
        pick = self._random.choice
        user, role, password = pick(USERS), pick(ROLES), pick(PASSWORDS)
        permission = prefix(pick(("READ", "WRITE", "READWRITE")), pick((b"a/", b"b/", b"c/")))
        requests: list[tuple[int, str, dict[str, Any]]] = [
            (5, "UserAdd", {"name": user, "password": password}),
            (1, "UserAdd", {"name": "certificate", "options": {"no_password": True}}),
            (2, "UserChangePassword", {"name": user, "password": password}),
            (1, "UserDelete", {"name": user}),
            (4, "RoleAdd", {"name": role}),
            (1, "RoleDelete", {"role": role}),
            (9, "UserGrantRole", {"user": user, "role": role}),
            (6, "RoleGrantPermission", {"name": role, "perm": permission}),
        ]
        _, method, fields = self._random.choices(requests, weights=[weight for weight, _, _ in requests])[0]
        self._root.status(f"Auth/{method}", **fields)


def watched(root: Caller, start: int, last: int, prev_kv: bool = True) -> list[bytes] | str:
    """The events of the revisions from `start` to `last`, or the compaction that cancels the watch."""
    request = new_request("Watch/Watch", create_request={**ALL_KEYS, "start_revision": start, "prev_kv": prev_kv})
    call = root.begin("Watch/Watch", request.SerializeToString())
    events: list[bytes] = []
    try:
        while True:
            response = new_response("Watch/Watch").FromString(next(call))
            if response.canceled:
                return f"compacted at {response.compact_revision}"
            events += [event.SerializeToString() for event in response.events]
            if response.events and response.events[-1].kv.mod_revision == last:
                return events
    finally:
        call.cancel()


def _range_at(root: Caller, revision: int) -> list[bytes] | str:
    status, response = root.send("KV/Range", **ALL_KEYS, revision=revision)
    return [pair.SerializeToString() for pair in response.kvs] if status == OK else status


def _login(root: Caller, user: str, password: str) -> list[str] | str:
    """The error, or what the user may read and write. The transactions change nothing."""
    status, response = root.with_token(None).send("Auth/Authenticate", name=user, password=password)
    if status != OK:
        return status
    caller = root.with_token(response.token)
    return [
        caller.status("KV/Txn", failure=[API.RequestOp(**{operation: {"key": key}})])
        for key in (b"a/0", b"b/0", b"c/0")
        for operation in ("request_range", "request_put")
    ]


def observe(root: Caller, compacted: int) -> dict[str, Any]:
    """Everything that clients can see, by name. `compacted` is 0 if there was no compaction."""
    last = revision_of(root)
    seen: dict[str, Any] = {"revision": last, "anonymous read": root.with_token(None).status("KV/Range", key=b"a")}
    for revision in range(max(compacted - 1, 1), last + 2):
        seen[f"range at {revision}"] = _range_at(root, revision)
    for start in (compacted - 1, compacted + 1, (compacted + last) // 2 + 1, last):
        if 0 < start <= last and start != compacted:
            seen[f"watch from {start}"] = watched(root, start, last)
    for lease in root.call("Lease/LeaseLeases").leases:
        about = root.call("Lease/LeaseTimeToLive", ID=lease.ID, keys=True)
        seen[f"lease {lease.ID}"] = (about.grantedTTL, about.TTL > 0, sorted(about.keys))
    for user in root.call("Auth/UserList").users:
        seen[f"user {user}"] = list(root.call("Auth/UserGet", name=user).roles)
    for role in root.call("Auth/RoleList").roles:
        seen[f"role {role}"] = [each.SerializeToString() for each in root.call("Auth/RoleGet", role=role).perm]
    for user in USERS:
        for password in PASSWORDS:
            seen[f"login of {user} with {password}"] = _login(root, user, password)
    return seen
