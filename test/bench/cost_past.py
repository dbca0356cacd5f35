"""Draws the past of a store for cost_judge, and builds it on a server."""

import dataclasses
import itertools
import math
import random
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import measure
from auth_client import Caller, password_of, prefix
from matrix_run import bench
from server_process import Server
from store_steps import compact_to, key_range

MAX_PUTS = 60_000
MAX_BYTES = 40 * measure.MIB
MAX_LEASES = 2000
MAX_USERS = 300  # etcd's time for a change grows with the number of users
MAX_SHARED_RANGES = 100
MAX_QUOTAS = 2000
LONG_TTL_SECONDS = 36_000
USER = "user"
SHARED_ROLE = "shared"


def log_uniform(rng: random.Random, low: float, high: float) -> int:
    return round(math.exp(rng.uniform(math.log(low), math.log(high))))


@dataclasses.dataclass(frozen=True)
class Group:
    """The keys under one prefix, which all have the same history."""

    number: int
    keys: int
    versions: int
    key_padding: int
    value_bytes: int
    puts_per_revision: int
    leases: int
    deleted: str  # which keys: none, head, tail, all or alternate
    deleted_by: str  # range, key, queue (each soon after its put) or revoke

    @classmethod
    def draw(cls, rng: random.Random, number: int, share: float) -> Group:
        """`share`: the part of MAX_PUTS and MAX_BYTES that the group may use."""
        padding = rng.choice([0, 0, 0, 200, 4000])
        value_bytes = rng.choice([0, 16, 256, 256, 1000, 4096, 30_000, 100_000])
        most = min(MAX_PUTS, MAX_BYTES // (32 + padding + value_bytes)) * share
        puts = log_uniform(rng, most / 8, most)
        versions = rng.choice([1, 1, log_uniform(rng, 1, puts), min(puts, 10)])
        keys = puts // versions
        leases = rng.choice([0, 0, 1, 1, min(keys, MAX_LEASES)])
        deleted = rng.choice(["none", "none", "head", "tail", "all", "alternate"])
        ways = ["key", "queue"] + ["range"] * (deleted != "alternate") + ["revoke"] * (leases == keys)
        per_revision = rng.choice([10, 100] if padding or leases else [1, 1, 100])
        per_revision = min(per_revision, measure.MIB // (32 + padding + value_bytes))
        way = rng.choice(ways)
        if way == "queue" and deleted != "none":
            per_revision = max(10, per_revision)
        return cls(number, keys, versions, padding, value_bytes, per_revision, leases, deleted, way)

    def shrunk(self, factor: float) -> Group:
        """Divides the larger of the numbers of keys and versions."""
        if self.versions > self.keys:
            return dataclasses.replace(self, versions=math.ceil(self.versions / factor))
        keys = math.ceil(self.keys / factor)
        return dataclasses.replace(self, keys=keys, leases=min(keys, math.ceil(self.leases / factor)))

    @property
    def prefix(self) -> bytes:
        return b"/group-%d/" % self.number

    def key(self, index: int) -> bytes:
        """Without padding, this is also troupe-bench's key for --key-size 15."""
        padding = random.Random(index).randbytes(self.key_padding // 2).hex().encode() if self.key_padding else b""
        return b"%s%015x%s" % (self.prefix, index, padding)

    def lease(self, index: int) -> int:
        return ((self.number + 1) << 32) + index % self.leases if self.leases else 0

    def deleted_indexes(self) -> range:
        most = self.keys * 9 // 10
        return {
            "none": range(0),
            "head": range(most),
            "tail": range(self.keys - most, self.keys),
            "all": range(self.keys),
            "alternate": range(0, self.keys, 2),
        }[self.deleted]

    def __str__(self) -> str:
        text = f"{self.keys} keys of {len(self.key(0))} B x {self.versions} versions of {self.value_bytes} B"
        text += f", {self.puts_per_revision} per revision" + f", {self.leases} leases" * (self.leases > 0)
        return text + f", {self.deleted} deleted by {self.deleted_by}" * (self.deleted != "none")


@dataclasses.dataclass(frozen=True)
class Past:
    groups: tuple[Group, ...]
    users: int = 0  # 0: auth is off
    roles: int = 0  # of the user who calls
    shared_ranges: int = 0  # of the role that all users hold
    quotas: int = 0  # on Troupe only
    compacted_percent: int = 0  # of the revisions
    last_step: str = "none"  # none, restart (which also flushes) or defragment

    @classmethod
    def draw(cls, rng: random.Random) -> Past:
        count = rng.choice([1, 1, 2, 3])
        groups = tuple(Group.draw(rng, number, 1 / count) for number in range(count))
        users = rng.choice([0, 0, 1, log_uniform(rng, 10, MAX_USERS), MAX_USERS])
        last_step = rng.choice(["none", "none", "restart", "restart", "defragment"])
        ranges, quotas = rng.choice([1, MAX_SHARED_RANGES]), rng.choice([0, 0, 0, log_uniform(rng, 1, MAX_QUOTAS)])
        return cls(groups, users, rng.choice([1, users]), ranges, quotas, rng.choice([0, 0, 0, 50, 100]), last_step)

    def shrunk(self, factor: float) -> Past:
        groups = tuple(group.shrunk(factor) for group in self.groups)
        counts = (math.ceil(count / factor) for count in (self.users, self.roles, self.shared_ranges, self.quotas))
        users, roles, ranges, quotas = counts
        return dataclasses.replace(self, groups=groups, users=users, roles=roles, shared_ranges=ranges, quotas=quotas)

    def __str__(self) -> str:
        parts = [f"group {group.number}: {group}" for group in self.groups]
        users = f"{self.users} users share {self.shared_ranges} ranges, the caller has {self.roles} roles"
        parts += [users] * (self.users > 0) + [f"{self.quotas} quotas"] * (self.quotas > 0)
        parts += [f"{self.compacted_percent} % compacted"] * (self.compacted_percent > 0)
        return "; ".join(parts + [self.last_step] * (self.last_step != "none"))


def call_all(caller: Caller, method: str, requests: Iterable[dict[str, Any]]) -> None:
    """Makes the calls in parallel, so that they share fsyncs."""
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda fields: caller.call(method, **fields), requests))


def write_group(group: Group, server: Server, caller: Caller, load: str) -> None:
    grants = ({"ID": group.lease(index), "TTL": LONG_TTL_SECONDS} for index in range(group.leases))
    call_all(caller, "Lease/LeaseGrant", grants)
    deleted, rng = group.deleted_indexes(), random.Random(group.number)
    batch = max(10, group.puts_per_revision)

    def put(index: int) -> dict[str, Any]:
        value = rng.randbytes(group.value_bytes)
        return {"request_put": {"key": group.key(index), "value": value, "lease": group.lease(index)}}

    def delete(indexes: Iterable[int]) -> None:
        if operations := [{"request_delete_range": {"key": group.key(each)}} for each in indexes if each in deleted]:
            caller.call("KV/Txn", success=operations)

    batches = [range(first, min(first + batch, group.keys)) for first in range(0, group.keys, batch)]
    is_queue = group.deleted_by == "queue" and group.deleted != "none"
    if is_queue:
        for _, indexes in itertools.product(range(group.versions), batches):
            caller.call("KV/Txn", success=[put(index) for index in indexes])
            delete(indexes)
    elif group.puts_per_revision == 1:
        flags = f"--prefix {group.prefix.decode()} --key-size 15 --key-space {group.keys}"
        flags += f" --value-size {group.value_bytes} --total {group.keys * group.versions}"
        bench(load, f"put {flags} --connections 1 --streams 200", server)
    else:
        for versions in range(0, group.versions, 64):
            rounds = itertools.product(range(min(64, group.versions - versions)), batches)
            call_all(caller, "KV/Txn", ({"success": [put(index) for index in each]} for _, each in rounds))

    if group.deleted_by == "range" and deleted:
        caller.call("KV/DeleteRange", key=group.key(deleted.start), range_end=group.key(deleted.stop))
    elif group.deleted_by == "revoke":
        call_all(caller, "Lease/LeaseRevoke", ({"ID": lease} for lease in sorted(set(map(group.lease, deleted)))))
    elif not is_queue:
        for indexes in batches:
            delete(indexes)


def add_users(past: Past, caller: Caller) -> None:
    """Each user has a role of its own, and SHARED_ROLE. USER may also read and write every key under "/"."""
    caller.call("Auth/UserAdd", name=USER, password=password_of(USER))
    names = [f"other-{number}" for number in range(past.users)]
    call_all(caller, "Auth/RoleAdd", ({"name": name} for name in [USER, SHARED_ROLE, *names]))
    grants = [{"name": name, "perm": prefix("READ", f"{name}/".encode())} for name in names]
    call_all(caller, "Auth/RoleGrantPermission", [*grants, {"name": USER, "perm": prefix("READWRITE", b"/")}])
    call_all(caller, "Auth/UserAdd", ({"name": name, "options": {"no_password": True}} for name in names))
    holders = [(USER, USER), *((name, name) for name in names), *((USER, name) for name in names[: past.roles - 1])]
    holders += [(name, SHARED_ROLE) for name in [USER, *names]]
    call_all(caller, "Auth/UserGrantRole", ({"user": user, "role": role} for user, role in holders))
    ranges = (prefix("READ", b"shared-%d/" % number) for number in range(past.shared_ranges))
    call_all(caller, "Auth/RoleGrantPermission", ({"name": SHARED_ROLE, "perm": each} for each in ranges))
    caller.enable_auth()


def add_quotas(past: Past, server: Server, caller: Caller) -> None:
    """The first quota covers each group. None is ever reached."""
    if past.quotas and not caller.status("Keys/ListQuotas").startswith("UNIMPLEMENTED"):
        server.wait_for_feature_level()
        prefixes = [b"/*/", *(b"/tenant-%d/" % number for number in range(1, past.quotas))]
        call_all(caller, "Keys/SetQuota", ({"quota": {"prefix": each, "max_bytes": 1 << 40}} for each in prefixes))


def build(past: Past, server: Server, load: str) -> int:
    """Returns the oldest revision that the store keeps. `load` is the path of troupe-bench."""
    with Caller(server) as caller:
        for group in past.groups:
            write_group(group, server, caller, load)
        oldest = max(1, caller.call("KV/Range", **key_range(b"absent")).header.revision * past.compacted_percent // 100)
        if oldest > 1:
            compact_to(server, caller, oldest)
        if past.last_step == "defragment":
            caller.call("Maintenance/Defragment")
        add_quotas(past, server, caller)
        if past.users:
            add_users(past, caller)
    if past.last_step == "restart":
        server.stop()
        server.start()
        server.wait_ready()
    return oldest
