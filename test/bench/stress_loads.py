"""The loads of `stress`. Each prepares an empty server for `size`, and makes its calls inside `trial.measured()`."""

import base64
import json
import os
import socket
from collections.abc import Callable
from typing import NamedTuple

import measure
from auth_client import prefix
from cost_past import LONG_TTL_SECONDS, call_all
from cost_trial import Trial
from store_steps import key_range
from watch_loads import watch_stream

KEYS = key_range(b"/k/")


def fill(trial: Trial, keys: int, value_bytes: int, lease: int = 0, versions: int = 1, stride: int = 1) -> None:
    step = min(100, measure.MIB // (value_bytes + 100))
    for first in [*range(0, keys, step)] * versions:
        names = (b"/k/%08d" % (each * stride % keys) for each in range(first, min(first + step, keys)))
        puts = [{"request_put": {"key": name, "value": os.urandom(value_bytes), "lease": lease}} for name in names]
        trial.root.call("KV/Txn", success=puts)


def cold(method: str, value_bytes: int, revisions_back: int = 0, **fields: bool) -> Callable[[Trial, int], None]:
    def load(trial: Trial, size: int) -> None:
        fill(trial, size, value_bytes)
        revision = {"revision": trial.revision() - revisions_back} if revisions_back else {}
        trial.restart()
        with trial.measured():
            trial.send(method, **KEYS, **revision, **fields)

    return load


def shared_role(trial: Trial, users: int) -> None:
    """Each user has a role of its own, and one that is shared and has a fifth as many ranges as holders."""
    names = [f"user-{number}" for number in range(users)]
    call_all(trial.root, "Auth/RoleAdd", ({"name": name} for name in ["shared", *names]))
    call_all(trial.root, "Auth/UserAdd", ({"name": name, "options": {"no_password": True}} for name in names))
    holders = ({"user": name, "role": role} for name in names for role in (name, "shared"))
    call_all(trial.root, "Auth/UserGrantRole", holders)
    owners = [*names, *["shared"] * (users // 5)]
    grants = ({"name": name, "perm": prefix("READ", b"%d/" % number)} for number, name in enumerate(owners))
    call_all(trial.root, "Auth/RoleGrantPermission", grants)
    with trial.measured():
        for number in range(5):
            trial.send("Auth/RoleGrantPermission", name="shared", perm=prefix("READ", b"new-%d/" % number))


def quotas(trial: Trial, count: int) -> None:
    trial.server.wait_for_feature_level()
    with trial.measured():
        for number in range(count):
            trial.send("Keys/SetQuota", quota={"prefix": b"/tenant-%d/" % number, "max_keys": 100})


def progress(trial: Trial, watches: int) -> None:
    with watch_stream(trial.server) as (send, responses):
        for number in range(watches):
            send(create_request={"key": b"/k/%08d" % number})
        for _ in range(watches):
            next(responses)
        with trial.measured():
            for _ in range(10):
                send(progress_request={})
                next(responses)


def old_lists(trial: Trial, versions: int) -> None:
    fill(trial, 100, 256, versions=versions)
    with trial.measured():
        for number in range(100):
            trial.send("KV/Range", **KEYS, revision=2 + number * 37 % 100 * versions // 100)


def old_first_keys(trial: Trial, keys: int) -> None:
    fill(trial, keys, 16)
    fill(trial, keys // 10, 16)
    revisions = [trial.revision(percent) for percent in (95, 50, 70, 30, 85)]
    with trial.measured():
        for revision in revisions:
            trial.send("KV/Range", **KEYS, limit=10, revision=revision)


def cold_watch(stride: int) -> Callable[[Trial, int], None]:
    def load(trial: Trial, events: int) -> None:
        fill(trial, events, 256, stride=stride)
        trial.restart()
        with watch_stream(trial.server) as (send, responses), trial.measured():
            send(create_request={**KEYS, "start_revision": 1})
            while events > 0:
                events -= len(next(responses).events)

    return load


def lease_keys(trial: Trial, keys: int) -> None:
    lease = trial.root.call("Lease/LeaseGrant", TTL=LONG_TTL_SECONDS).ID
    fill(trial, keys, 16, lease)
    with trial.measured():
        for _ in range(10):
            trial.send("Lease/LeaseTimeToLive", ID=lease, keys=True)


def handshakes(trial: Trial, count: int) -> None:
    """The client's only key share is for P-384."""
    assert trial.server.tls
    context = trial.server.tls.context()
    context.set_groups("P-384:P-256:X25519")
    host, port = trial.server.address.split(":")
    with trial.measured():
        for _ in range(count):
            context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=host).close()


def command_gets(trial: Trial, count: int) -> None:
    fill(trial, 1, 256)
    with trial.measured():
        for _ in range(count):
            trial.run("get", "/k/00000000")


def json_puts(trial: Trial, value_bytes: int) -> None:
    body = json.dumps({"key": "aw==", "value": base64.b64encode(os.urandom(value_bytes)).decode()}).encode()
    with trial.measured():
        for _ in range(20):
            if (status := trial.root.over_gateway().send_bytes("KV/Put", body).status) != "OK":
                trial.errors.add(status)


def small_change(command: str) -> Callable[[Trial, int], None]:
    def load(trial: Trial, keys: int) -> None:
        fill(trial, keys, 20_000)
        revision = str(trial.revision())
        fill(trial, 50, 20_000)
        trial.restart()
        with trial.measured():
            trial.run(*command.format(revision).split())

    return load


class Row(NamedTuple):
    title: str
    load: Callable[[Trial, int], None]
    size: int
    in_etcd: bool = True
    tls: bool = False


ROWS = {
    "cold-count": Row("old count of {} values of 20 KB", cold("KV/Range", 20_000, 3, count_only=True), 20_000),
    "cold-keys": Row("keys of {} values of 20 KB", cold("KV/Range", 20_000, keys_only=True), 20_000),
    "cold-delete": Row("delete {} values of 50 KB", cold("KV/DeleteRange", 50_000), 5000),
    "cold-delete-small": Row("delete {} values of 256 bytes", cold("KV/DeleteRange", 256), 50_000),
    "cold-watch": Row("watch from {} events back", cold_watch(1), 100_000),
    "cold-watch-scattered": Row("the same, {} keys in random order", cold_watch(7919), 100_000),
    "cold-diff": Row("diff of 50 in {} keys", small_change("diff {} --prefix=/k/ --keys-only"), 20_000, False),
    "cold-undo": Row("undo of 50 in {} keys", small_change("undo /k/ --prefix --to-revision={} --dry-run"),
                     20_000, False),
    "shared-role": Row("5 grants to a role of {} users", shared_role, 500),
    "quotas": Row("set {} quotas", quotas, 10_000, in_etcd=False),
    "progress": Row("10 progress requests, {} watches", progress, 30_000),
    "old-lists": Row("100 lists of 100 keys with {} versions", old_lists, 1000),
    "old-first-keys": Row("first 10 of {} keys, at 5 old revisions", old_first_keys, 100_000),
    "lease-keys": Row("10 lists of a lease's {} keys", lease_keys, 50_000),
    "handshakes": Row("{} TLS handshakes that offer P-384", handshakes, 200, tls=True),
    "command": Row("{} runs of get, with the client", command_gets, 50),
    "json-put": Row("20 JSON puts of {} bytes", json_puts, 1_000_000),
}
