"""The loads that cost_judge draws. Each prepares what it needs, and then makes calls inside `trial.measured()`."""

import itertools
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import measure  # noqa: F401  (adds test/support to the path)
from auth_client import password_of, prefix
from cost_commands import OF_ETCDCTL, OF_TROUPECTL, commands
from cost_past import LONG_TTL_SECONDS, SHARED_ROLE, USER, Group
from cost_trial import QUIET_SECONDS, Trial
from server_process import Server, ServerFailed, wait_until
from store_steps import key_range

CALLS = 20
CATCH_UP_CPU_SECONDS = 8
CURRENT_REVISION = "etcd_debugging_mvcc_current_revision"
Fields = dict[str, Any]


def draw_keys(trial: Trial, group: Group) -> Fields:
    """Returns `key` and `range_end`."""
    middle = group.keys // 2
    ranges = {
        "prefix": key_range(group.prefix),
        "all": key_range(b"/"),
        "first": {"key": group.key(0)},
        "last": {"key": group.key(group.keys - 1)},
        "ten": {"key": group.key(middle), "range_end": group.key(middle + 10)},
        "second-half": {**key_range(group.prefix), "key": group.key(middle)},
        "gap": key_range(group.prefix[:-1] + b"-absent/"),
    }
    return ranges[trial.draw("keys", ["prefix", "prefix", *ranges])]


def draw_range(trial: Trial, group: Group, may_sort: bool) -> Fields:
    """RangeStream can neither sort nor filter."""
    fields = draw_keys(trial, group) | {"limit": trial.draw("limit", [0, 1, 1, 10, 500])}
    if part := trial.draw("only", ["", "", "keys", "count"]):
        fields[f"{part}_only"] = True
    if may_sort and (target := trial.draw("sort", [""] * 5 + ["KEY", "VERSION", "CREATE", "MOD", "VALUE"])):
        fields |= {"sort_target": target, "sort_order": trial.draw("order", ["ASCEND", "DESCEND"])}
    if may_sort and (bound := trial.draw("filter", [""] * 8 + ["min_mod", "max_mod", "min_create", "max_create"])):
        fields[f"{bound}_revision"] = trial.revision(trial.draw("filter-percent", [1, 99]))
    if percent := trial.draw("revision-percent", [0, 0, 1, 50, 99]):
        fields["revision"] = trial.revision(percent)
    return fields | {"serializable": trial.draw("serializable", [False, True])}


def draw_calls(trial: Trial, fields: Fields) -> range:
    """A single call shows the cost before any cache is warm. A response without a limit can be the whole store."""
    unlimited = fields.get("range_end") and not fields.get("limit") and not fields.get("count_only")
    return range(trial.draw("calls", [1, 3 if unlimited else CALLS]))


def read(trial: Trial) -> None:
    via = trial.draw("via", ["", "", "", "", "txn", "stream"])
    fields = draw_range(trial, trial.draw_group(), may_sort=via != "stream")
    calls = draw_calls(trial, fields)
    with trial.measured():
        for _ in calls:
            if via == "stream":
                list(trial.stream("KV/RangeStream", [fields]))
            elif via == "txn":
                trial.send("KV/Txn", success=[{"request_range": fields}])
            else:
                trial.send("KV/Range", **fields)


def pages(trial: Trial) -> None:
    fields = key_range(trial.draw_group().prefix) | {"limit": trial.draw("limit", [10, 500])}
    fields["revision"] = trial.revision(trial.draw("revision-percent", [50, 100]))
    with trial.measured():
        for _ in range(CALLS):
            page = trial.send("KV/Range", **fields)
            if not page.more:
                break
            fields["key"] = page.kvs[-1].key + b"\0"


def draw_lease(trial: Trial, group: Group) -> int:
    """Returns a lease of the group if one is left, and else a new one."""
    for lease in (group.lease(group.keys - 1), group.lease(0)):
        if lease and trial.root.call("Lease/LeaseTimeToLive", ID=lease).TTL > 0:
            return lease
    return int(trial.root.call("Lease/LeaseGrant", TTL=LONG_TTL_SECONDS).ID)


def put(trial: Trial) -> None:
    group = trial.draw_group()
    fields: Fields = {"value": bytes(trial.draw("bytes", [16, 1000, 30_000, 1_000_000]))}
    fields["prev_kv"] = trial.draw("prev_kv", [False, True])
    if trial.draw("lease", [False, True]):
        fields["lease"] = draw_lease(trial, group)
    first, step = {"one": (0, 0), "old": (0, 1), "new": (group.keys, 1)}[trial.draw("keys", ["one", "old", "new"])]
    with trial.measured():
        for number in range(CALLS):
            trial.send("KV/Put", key=group.key(first + number * step), **fields)


def compare(trial: Trial) -> None:
    group = trial.draw_group()
    target = trial.draw("target", ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])
    condition = draw_keys(trial, group) | {"target": target, "result": trial.draw("result", ["EQUAL", "NOT_EQUAL"])}
    branch = [{"request_put": {"key": b"/compared"}}] * trial.draw("writes", [0, 1])
    calls = draw_calls(trial, condition)
    with trial.measured():
        for _ in calls:
            trial.send("KV/Txn", compare=[condition], success=branch, failure=branch)


def delete(trial: Trial) -> None:
    fields = draw_keys(trial, trial.draw_group()) | {"prev_kv": trial.draw("prev_kv", [False, True])}
    calls = range(trial.draw("calls", [1, CALLS]))
    with trial.measured():
        for _ in calls:
            trial.send("KV/DeleteRange", **fields)


def queue(trial: Trial) -> None:
    group = trial.draw_group()
    order = {"sort_target": trial.draw("sort", ["KEY", "CREATE"]), "sort_order": "ASCEND"}
    with trial.measured():
        for number in range(5):
            trial.send("KV/Put", key=group.key(group.keys + number))
            for first in trial.send("KV/Range", **key_range(group.prefix), **order, limit=1).kvs:
                trial.send("KV/DeleteRange", key=first.key)


def watch(trial: Trial) -> None:
    """The watchers' ranges are disjoint, so together they receive at most one group's history."""
    group = trial.draw_group()
    count = trial.draw("watchers", [1, 10, 100])
    shape = trial.draw("of", ["slices", "keys", "quiet-prefixes"])
    start = trial.draw("from", ["oldest", "different-revisions", "different-revisions", "recent", "now"])
    options = {name: trial.draw(name, [False, False, True]) for name in ("prev_kv", "fragment", "progress_notify")}
    options["filters"] = [name] if (name := trial.draw("filter", ["", "", "NOPUT", "NODELETE"])) else []
    step = max(1, group.keys // count)
    keys = [b"/quiet-%d/" % each if shape == "quiet-prefixes" else group.key(each * step) for each in range(count)]
    ends = {"slices": [*keys[1:], group.key(count * step)], "keys": [b""] * count}
    creates = []
    for number, key in enumerate(keys):
        percent = {"oldest": 0, "recent": 99, "now": 100}.get(start, 100 * number // count)
        end = ends[shape][number] if shape in ends else key_range(key)["range_end"]
        fields = {"key": key, "range_end": end, "start_revision": trial.revision(percent) + 1, **options}
        creates.append({"create_request": fields})
    last = trial.revision()

    def touch_keys() -> None:
        """Gives each watcher a last event, whatever its filter is."""
        for kind in ("request_put", "request_delete_range"):
            trial.root.call("KV/Txn", success=[{kind: {"key": key}} for key in keys])

    if start != "now":
        touch_keys()
    with trial.measured():
        responses, finished = trial.stream("Watch/Watch", creates), set()
        if start == "now":
            list(itertools.islice(responses, count))
            touch_keys()
        for response in responses:
            if response.canceled or (response.events and response.events[-1].kv.mod_revision > last):
                finished.add(response.watch_id)
            if len(finished) == count:
                break


def use_lease(trial: Trial) -> None:
    lease = draw_lease(trial, trial.draw_group())
    call = trial.draw("call", ["renew", "renew", "ttl", "keys", "list", "grant", "revoke"])
    method, fields, calls = {
        "renew": ("LeaseKeepAlive", {"ID": lease}, CALLS),
        "ttl": ("LeaseTimeToLive", {"ID": lease}, CALLS),
        "keys": ("LeaseTimeToLive", {"ID": lease, "keys": True}, 3),
        "list": ("LeaseLeases", {}, CALLS),
        "grant": ("LeaseGrant", {"TTL": LONG_TTL_SECONDS}, CALLS),
        "revoke": ("LeaseRevoke", {"ID": lease}, 1),
    }[call]
    with trial.measured():
        for _ in range(calls):
            trial.send(f"Lease/{method}", **fields)


def expire(trial: Trial) -> None:
    group = trial.draw_group()
    keys = trial.draw("keys", [1, 100])
    with trial.measured():
        for first in range(0, 10 * keys, keys):
            lease = trial.send("Lease/LeaseGrant", TTL=2).ID
            puts = [{"request_put": {"key": group.key(first + each), "lease": lease}} for each in range(keys)]
            revision = trial.send("KV/Txn", success=puts).header.revision
        create = {"key": group.key(first), "start_revision": revision + 1}
        next((each for each in trial.stream("Watch/Watch", [{"create_request": create}]) if not each.created), None)


def lock(trial: Trial) -> None:
    """The name is new, or its prefix holds only deleted keys of the past."""
    group = trial.draw_group()
    lease, name = draw_lease(trial, group), b"/lock"
    if trial.draw("used-name", [False, True]):
        name = group.prefix[:-1]
        trial.root.call("KV/DeleteRange", **key_range(group.prefix))
    is_election = trial.draw("election", [False, True])
    with trial.measured():
        for _ in range(5):
            if not is_election:
                trial.send("Lock/Unlock", key=trial.send("Lock/Lock", name=name, lease=lease).key)
                continue
            leader = trial.send("Election/Campaign", name=name, lease=lease).leader
            trial.send("Election/Proclaim", leader=leader, value=b"value")
            trial.send("Election/Leader", name=name)
            trial.send("Election/Observe", name=name)
            trial.send("Election/Resign", leader=leader)


def accounts(trial: Trial) -> None:
    everyone = prefix("READ", b"shared/")
    steps: dict[str, list[tuple[str, Fields]]] = {
        "read": [("AuthStatus", {}), ("UserList", {}), ("RoleList", {})],
        "user": [
            ("UserAdd", {"name": "new", "password": "first"}),
            ("UserChangePassword", {"name": "new", "password": "second"}),
            ("UserGet", {"name": "new"}),
            ("UserDelete", {"name": "new"}),
        ],
        "role": [("RoleAdd", {"name": "new"}), ("RoleGet", {"role": "new"}), ("RoleDelete", {"role": "new"})],
    }
    if trial.past.users:
        steps["login"] = [("Authenticate", {"name": USER, "password": password_of(USER)})]
        steps["grant"] = [
            ("RoleGrantPermission", {"name": USER, "perm": everyone}),
            ("RoleRevokePermission", {"role": USER, "key": everyone["key"], "range_end": everyone["range_end"]}),
            ("UserGrantRole", {"user": "other-0", "role": USER}),
            ("UserRevokeRole", {"name": "other-0", "role": USER}),
        ]
        steps["shared-grant"] = [
            ("RoleGrantPermission", {"name": SHARED_ROLE, "perm": everyone}),
            ("RoleRevokePermission", {"role": SHARED_ROLE, "key": everyone["key"], "range_end": everyone["range_end"]}),
        ]
    calls = steps[trial.draw("of", list(steps))]
    with trial.measured():
        for method, fields in calls * 5:
            trial.send(f"Auth/{method}", **fields)


def repeat(*methods: str) -> Callable[[Trial], None]:
    def load(trial: Trial) -> None:
        method = trial.draw("call", methods)
        with trial.measured():
            for _ in range(CALLS):
                trial.send(method)

    return load


def scrape(trial: Trial) -> None:
    with trial.measured():
        for _ in range(5):
            trial.server.metric(CURRENT_REVISION)


def maintain(trial: Trial) -> None:
    method = "Maintenance/" + trial.draw("call", ["Hash", "HashKV", "Snapshot", "Defragment"])
    with trial.measured():
        list(trial.stream(method, [{}]))


def compact(trial: Trial) -> None:
    """Writes before each round, like a cluster that compacts periodically."""
    rounds, physical = trial.draw("rounds", [1, 4]), trial.draw("physical", [False, False, True])

    def finished() -> int:
        """Polling a metric would cost the server more than a small compaction."""
        return trial.server.log_path.read_bytes().count(b"finished scheduled compaction")

    with trial.measured():
        for _ in range(rounds):
            for _ in range(CALLS):
                revision = trial.send("KV/Put", key=b"/counter").header.revision
            before = finished()
            trial.send("KV/Compact", revision=revision, physical=physical)
            wait_until(lambda before=before: finished() > before, "the end of the compaction")
    trial.oldest_revision = revision


def start(trial: Trial) -> None:
    if trial.draw("after-kill", [False, True]):
        trial.server.kill()
    else:
        trial.server.stop()
    with trial.measured():
        trial.server.start()
        trial.server.wait_ready()
        trial.connect(trial.server, "root").call("KV/Range", key=b"absent")


def catch_up(trial: Trial) -> None:
    first = trial.server
    new = Server(trial.program.server, first.directory / f"learner-{trial.rng.getrandbits(32)}", first.arguments)
    trial.callback(new.kill)
    new.name, new.initial_cluster = "learner", f"{first.name}={first.peer_url},learner={new.peer_url}"
    new.arguments.append("--initial-cluster-state=existing")
    revision = trial.revision()

    def has_caught_up() -> bool:
        if new.cpu_seconds() > CATCH_UP_CPU_SECONDS:  # etcd's learner can spin without applying anything
            raise ServerFailed("the learner does not catch up")
        cpu = new.cpu_seconds()
        time.sleep(QUIET_SECONDS)  # a scrape has a cost, so only an idle server is asked
        return new.cpu_seconds() - cpu < QUIET_SECONDS / 10 and new.polled_metric(CURRENT_REVISION) >= revision

    with trial.measured():
        member = trial.send("Cluster/MemberAdd", peerURLs=[new.peer_url], isLearner=True).member.ID
        new.start()
        trial.servers.append(new)
        try:
            wait_until(has_caught_up, "the catch-up")
        except ServerFailed as failure:
            trial.errors.add(str(failure))
            trial.servers.pop().kill()
    trial.send("Cluster/MemberRemove", ID=member)


def browse(trial: Trial) -> None:
    fields = {"prefix": trial.draw_group().prefix if trial.draw("in-group", [False, True]) else b"/", "limit": 10}
    method = trial.draw("call", ["Keys/List", "Keys/List", "Keys/Usage", "Keys/Log", "Keys/FindRevision"])
    if method in ("Keys/Log", "Keys/FindRevision"):
        fields = {"range_end": b"\0"} if method == "Keys/Log" else {"time_ms": 1}
    if method == "Keys/List":
        fields |= {"separator": b"/", "sizes": trial.draw("sizes", [False, True])}
        fields["revision"] = trial.revision(trial.draw("revision-percent", [50, 100]))
    with trial.measured():
        trial.send(method, **fields)


def follow_changes(trial: Trial) -> None:
    position = trial.send("Changes/Read", position_only=True).next
    with trial.measured():
        for _ in range(CALLS):
            trial.send("KV/Put", key=b"/counter")
            position = trial.send("Changes/Read", after=position).next


def change_quotas(trial: Trial) -> None:
    trial.server.wait_for_feature_level()
    folder = trial.draw_group().prefix if trial.draw("in-group", [False, True]) else b"/empty/"
    trial.caller = trial.root
    with trial.measured():
        for limit in (1 << 30, 1 << 31, 0) * 5:
            trial.send("Keys/SetQuota", quota={"prefix": folder, "max_keys": limit})
        trial.send("Keys/ListQuotas")


class Load(NamedTuple):
    run: Callable[[Trial], None]
    weight: int
    in_etcd: bool = True
    grows: bool = False  # its work is proportional to the store, whatever the response is
    through_relay: bool = False
    has_json: bool = False  # its unary calls may go through the JSON gateway
    clears_past: bool = False  # may delete the past's keys or history


LOADS = {
    "range": Load(read, 12, has_json=True),
    "pages": Load(pages, 1, has_json=True),
    "put": Load(put, 5, has_json=True),
    "compare": Load(compare, 2, has_json=True),
    "delete": Load(delete, 1, grows=True, clears_past=True),
    "queue": Load(queue, 1),
    "watch": Load(watch, 6),
    "lease": Load(use_lease, 6, has_json=True),
    "expiry": Load(expire, 1),
    "lock": Load(lock, 1, clears_past=True),
    "accounts": Load(accounts, 4, has_json=True),
    "status": Load(repeat("Maintenance/Status", "Maintenance/Alarm", "Cluster/MemberList"), 1),
    "scrape": Load(scrape, 1),
    "maintenance": Load(maintain, 1, grows=True, clears_past=True),
    "compaction": Load(compact, 2, grows=True, clears_past=True),
    "start": Load(start, 1),
    "catch-up": Load(catch_up, 1, grows=True),
    "command": Load(commands(OF_ETCDCTL), 5, grows=True),
    "own-command": Load(commands(OF_TROUPECTL), 3, in_etcd=False, grows=True),
    "quota": Load(change_quotas, 1, in_etcd=False),
    "browse": Load(browse, 1, in_etcd=False),
    "changes": Load(follow_changes, 1, in_etcd=False),
    "diagnostics": Load(repeat("Diagnostics/Status", "Diagnostics/Load"), 1, in_etcd=False),
    "relay-range": Load(read, 1, in_etcd=False, through_relay=True),
    "relay-watch": Load(watch, 1, in_etcd=False, through_relay=True),
    "relay-lease": Load(use_lease, 1, in_etcd=False, through_relay=True),
}
