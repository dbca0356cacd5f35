"""The rows of compare_etcd: each is a cluster size and a load, as a rule a troupe-bench command line."""

import dataclasses
import itertools
from collections.abc import Callable
from typing import Any, NamedTuple

from store_steps import Step, compact, delete, expect_keys
from watch_loads import Load, cold_watch, progress_requests

Report = dict[str, dict[str, Any]]  # troupe-bench's JSON output

WARM_UP = "put --prefix warm-up/ --total 500 --connections 1 --streams 16"


@dataclasses.dataclass(frozen=True)
class Calls:
    """The calls of a measured phase. A figure is None where it has no meaning."""

    count: float
    rate: float | None = None
    p50_us: float | None = None
    p99_us: float | None = None
    details: dict[str, float | None] | None = None  # by the names in matrix_table.DETAILS


class ApiServerLoad(NamedTuple):
    rate: int  # pairs of an update and a get per second
    seconds: float
    lists: bool = False  # each update is followed by a consistent list of another resource; a call is one list


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    title: str
    command: str | None  # None: `load` runs; or the members idle or serve `api_server`, and a call is one second
    read: Callable[[Report], Calls] | None = None
    prepare: tuple[Step, ...] = (WARM_UP,)
    check: tuple[Step, ...] = ()
    members: int = 1
    at_follower: bool = False  # otherwise the clients connect to the leader
    round_trip_ms: float = 0  # added between the members
    aged: bool = False  # the load starts once the compactions that `prepare` caused have ended
    long: bool = False  # the same, and the costs include the compactions that the load leaves behind
    api_server: ApiServerLoad | None = None
    load: Load | None = None
    floor: bool = False  # put_floor runs too, with as many members


def section(name: str, latency: str | None = None) -> Callable[[Report], Calls]:
    """Returns a reader for one section of a report. `latency` names another section for the percentiles."""

    def read(report: Report) -> Calls:
        times = report[latency or name]
        return Calls(report[name]["calls"], report[name]["per_second"], times["p50_us"], times["p99_us"])

    return read


def kubernetes_calls(report: Report) -> Calls:
    """The rate is fixed, so it is no result. The latency is that of the updates."""
    count = sum(report[name]["calls"] for name in ("update", "lease_renewal", "page"))
    return Calls(count, None, report["update"]["p50_us"], report["update"]["p99_us"])


def model_seconds(report: Report) -> Calls:
    """A call is one second of the schedule. The latency is that of the node leases."""
    details = {
        "pod_p99_us": report["pods"]["p99_us"],
        **{f"{name}_us": report.get(name, {}).get("p50_us") for name in ("paged_list", "streamed_list", "count")},
    }
    leases = report["leases"]
    return Calls(report["checks"]["scheduled_seconds"], None, leases["p50_us"], leases["p99_us"], details)


def created_watchers(report: Report) -> Calls:
    return Calls(report["creation"]["watchers"], report["creation"]["per_second"])


def expired_leases(report: Report) -> Calls:
    """The rate counts from the first deadline. The latency is the delay after a lease's own deadline."""
    expiry, delay = report["expiry"], report["lateness"]
    seconds = expiry["deadlines_spread_over_seconds"] + expiry["last_gone_after_the_last_deadline_seconds"]
    return Calls(expiry["gone"], expiry["gone"] / seconds, delay["p50_us"], delay["p99_us"])


def rows(seconds: float, scale: float) -> list[Row]:
    """Returns the matrix. Timed loads last `seconds` or a multiple; `scale` multiplies the counts of the others."""

    def scaled(count: int) -> int:
        return max(1, round(count * scale))

    def clients(connections: int, streams: int | None = None) -> str:
        return f"--connections {connections} --streams {streams or connections} --duration {seconds}"

    keys = f"--key-space {scaled(10_000)}"
    fill = f"put --total {scaled(10_000)} {keys}"

    def put(name: str, title: str, flags: str, **where: Any) -> Row:
        return Row(name, title, f"put {keys} {flags}", section("put"), **where)

    def get(name: str, title: str, flags: str, **where: Any) -> Row:
        return Row(name, title, f"range {keys} --verify 200 {flags}", section("range"), (fill,), **where)

    def renew(name: str, title: str, **where: Any) -> Row:
        command = f"lease-keepalive --leases {scaled(1000)} {clients(20, 1000)}"
        return Row(name, title, command, section("lease_renewal"), **where)

    def sustained(kib: int, streams: int) -> Row:
        count = scaled((1 << 20) // kib)
        flags = f"--prefix large/ --key-space {count} --value-size {kib << 10} --connections 16 --streams {streams}"
        check = (expect_keys(b"large/", count), f"range {flags} --total 2000 --verify 2000")
        title = f"1 GiB in puts of {kib} KiB, {streams} streams"
        return Row(f"fill-{kib}k", title, f"put {flags} --total {count}", section("put"), check=check, long=True)

    def listing(name: str, title: str, old_versions: int, *then: Step) -> Row:
        # Keys of under 16 characters sort by number, whatever the seed, so a range from the first returns all of them.
        listed = "--prefix list/ --key-size 15"
        history = [f"put {listed} --key-space 500 --total 500 --seed {seed}" for seed in range(old_versions, -1, -1)]
        command = f"range {listed} --key-space 1 --keys-per-range 500 --verify 20 {clients(16)}"
        check = (expect_keys(b"list/", 500, len(history)),)
        return Row(name, title, command, section("range"), (*history, *then), check, aged=old_versions > 0)

    def first_key(name: str, title: str, *history: Step) -> Row:
        # This key is put last, because etcd keeps the deletions of the revision that it compacts to.
        key = "--prefix first/ --key-space 1"
        prepare = (other_data, *history, f"put {key} --total 1", compact)
        command = f"range {key} --from-prefix --verify 200 {one}"
        return Row(name, title, command, section("range"), prepare, (expect_keys(b"first/", 1),), aged=True)

    def api_server(name: str, title: str, rate: int) -> Row:
        return Row(name, title, None, prepare=(), members=3, api_server=ApiServerLoad(rate, 10 * seconds))

    def distant(round_trip_ms: int, call: str, at_follower: bool) -> Row:
        name = f"rtt{round_trip_ms}-{call}{'-follower' * at_follower}"
        title = f"{round_trip_ms} ms apart: {call}, 8 clients at {'a follower' if at_follower else 'the leader'}"
        where = {"members": 3, "at_follower": at_follower, "round_trip_ms": round_trip_ms}
        return (put if call == "put" else get)(name, title, clients(8), **where)

    one = clients(1)
    follower = {"members": 3, "at_follower": True}
    other_data = f"put --prefix other/ --total {scaled(25_000)} --key-space 25000 --value-size 4000 --streams 128"
    # "-" sorts before the digits of a key.
    deletions = (f"put --prefix first/- --total {scaled(100_000)} --key-space 100000 --value-size 8", delete(b"first/"))
    model = f"kubernetes-nodes --nodes {scaled(5000)} --duration {max(3, 150 * seconds * scale):g} --timeout 120"
    model += " --compact-other-keys"  # those of the warm-up
    kubernetes = f"kubernetes --key-space {scaled(2000)} --duration {2 * seconds}"
    delivered = section("delivered_puts", latency="put_to_the_last_watcher")
    return [
        put("put-1", "put, 1 client", one, floor=True),
        get("get-1", "get, 1 client", one),
        put("put-16", "put, 16 clients", clients(16)),
        put("put-500", "put, 500 clients", clients(500)),
        put("put-1000", "put, 1,000 streams", clients(20, 1000)),
        get("get-1000", "get, 1,000 streams", clients(20, 1000)),
        put("put-4k", "put of 4 KiB, 16 clients", f"--value-size 4096 {clients(16)}"),
        put("put-64k", "put of 64 KiB, 16 clients", f"--value-size 65536 {clients(16)}"),
        sustained(4, 128),
        sustained(64, 16),
        listing("list-500", "list of 500 keys, 16 clients", 0),
        listing("list-500-aged", "list of 500 keys with 30 old versions", 30),
        listing("list-500-flushed", "the same after 100 MB of other puts", 30, other_data),
        first_key("first-key", "range with limit 1, 1 client"),
        first_key("first-key-deleted", "the same behind 100,000 deleted keys", *deletions),
        Row("queue", "queue: put, get the first, delete", f"queue --items {scaled(5000)}", section("queue")),
        Row("kubernetes", "Kubernetes mix", kubernetes, kubernetes_calls),
        Row(
            "watch-1",
            "put to 1 watcher",
            f"watch-fanout --watchers 1 --connections 1 --streams 1 --puts {scaled(3000)}",
            delivered,
        ),
        Row(
            "watch-10000",
            "put to 10,000 watchers",
            f"watch-fanout --watchers {scaled(10_000)} --puts 30",
            delivered,
        ),
        Row("watch-create", "create 100,000 watchers", f"watch-create --watchers {scaled(100_000)}", created_watchers),
        Row("watch-progress", "progress request, 30,000 watches", None, load=progress_requests(scaled(30_000), 200)),
        Row("watch-cold", "watch from 100,000 events back, restarted", None, prepare=(), aged=True,
            load=cold_watch(scaled(1000))),
        Row("lease-grant", "lease grant, 1,000 streams", f"lease-grant {clients(20, 1000)}", section("lease_grant")),
        renew("lease-renew", "lease renewal, 1,000 streams"),
        Row(
            "lease-expire",
            "expiry of 10,000 leases",
            f"lease-expire --leases {scaled(10_000)} --ttl 8 --together --attach --timeout 300",
            expired_leases,
        ),
        put("cluster-put", "3 members: put, 1 client at the leader", one, members=3, floor=True),
        put("cluster-put-follower", "3 members: put, 1 client at a follower", one, **follower, floor=True),
        get("cluster-get", "3 members: get, 1 client at the leader", one, members=3),
        get("cluster-get-follower", "3 members: get, 1 client at a follower", one, **follower),
        renew("cluster-renew-follower", "3 members: lease renewal at a follower", **follower),
        Row("cluster-kubernetes", "3 members: Kubernetes mix", kubernetes, kubernetes_calls, members=3),
        Row("cluster-idle", "3 members: idle, per second", None, members=3),
        *itertools.starmap(distant, itertools.product((2, 80), ("put", "get"), (False, True))),
        api_server("apiserver-busy", "3 members: kube-apiserver, per second", 50),
        api_server("apiserver-idle", "the same without requests, per second", 0),
        Row("apiserver-list", "kube-apiserver: consistent list after a write", None, prepare=(), members=3,
            api_server=ApiServerLoad(50, 2 * seconds, lists=True)),
        Row("nodes-5000", "model of 5,000 nodes, per second", model, model_seconds, long=True),
    ]
