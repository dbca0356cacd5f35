"""The rows of compare_etcd: each is a cluster size and a troupe-bench command line."""

import dataclasses
from collections.abc import Callable
from typing import Any, NamedTuple

Report = dict[str, dict[str, Any]]  # troupe-bench's JSON output


class Calls(NamedTuple):
    """The calls of a measured phase. A figure is None where it has no meaning."""

    count: float
    rate: float | None = None
    p50_us: float | None = None
    p99_us: float | None = None


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    title: str
    command: str | None  # None: the members idle, and a call is one second
    read: Callable[[Report], Calls] | None = None
    prepare: str | None = None  # an unmeasured command that runs first
    members: int = 1
    at_follower: bool = False  # otherwise the clients connect to the leader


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


def created_watchers(report: Report) -> Calls:
    return Calls(report["creation"]["watchers"], report["creation"]["per_second"])


def expired_leases(report: Report) -> Calls:
    """The rate counts from the first deadline. The latency is the delay after a lease's own deadline."""
    expiry, delay = report["expiry"], report["lateness"]
    seconds = expiry["deadlines_spread_over_seconds"] + expiry["last_gone_after_the_last_deadline_seconds"]
    return Calls(expiry["gone"], expiry["gone"] / seconds, delay["p50_us"], delay["p99_us"])


def rows(seconds: float, scale: float) -> list[Row]:
    """Returns the matrix. Timed loads last `seconds`; `scale` multiplies the counts of the others."""

    def scaled(count: int) -> int:
        return max(1, round(count * scale))

    def clients(connections: int, streams: int | None = None) -> str:
        return f"--connections {connections} --streams {streams or connections} --duration {seconds}"

    keys = f"--key-space {scaled(10_000)}"
    fill = f"put --total {scaled(10_000)} {keys}"

    def put(name: str, title: str, flags: str, **where: Any) -> Row:
        return Row(name, title, f"put {keys} {flags}", section("put"), **where)

    def get(name: str, title: str, flags: str, **where: Any) -> Row:
        return Row(name, title, f"range {keys} --verify 200 {flags}", section("range"), fill, **where)

    def renew(name: str, title: str, **where: Any) -> Row:
        command = f"lease-keepalive --leases {scaled(1000)} {clients(20, 1000)}"
        return Row(name, title, command, section("lease_renewal"), **where)

    one = clients(1)
    follower = {"members": 3, "at_follower": True}
    # Keys of under 16 characters sort by number, so a range from the first key returns all of them.
    listed = "--prefix list/ --key-size 15"
    kubernetes = f"kubernetes --key-space {scaled(2000)} --duration {2 * seconds}"
    delivered = section("delivered_puts", latency="put_to_the_last_watcher")
    return [
        put("put-1", "put, 1 client", one),
        get("get-1", "get, 1 client", one),
        put("put-16", "put, 16 clients", clients(16)),
        put("put-500", "put, 500 clients", clients(500)),
        put("put-1000", "put, 1,000 streams", clients(20, 1000)),
        get("get-1000", "get, 1,000 streams", clients(20, 1000)),
        put("put-64k", "put of 64 KiB, 16 clients", f"--value-size 65536 {clients(16)}"),
        Row(
            "list-500",
            "list of 500 keys, 16 clients",
            f"range {listed} --key-space 1 --keys-per-range 500 --verify 20 {clients(16)}",
            section("range"),
            prepare=f"put {listed} --key-space 500 --total 500",
        ),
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
        Row("lease-grant", "lease grant, 1,000 streams", f"lease-grant {clients(20, 1000)}", section("lease_grant")),
        renew("lease-renew", "lease renewal, 1,000 streams"),
        Row(
            "lease-expire",
            "expiry of 10,000 leases",
            f"lease-expire --leases {scaled(10_000)} --ttl 8 --together --attach --timeout 300",
            expired_leases,
        ),
        put("cluster-put", "3 members: put, 1 client at the leader", one, members=3),
        put("cluster-put-follower", "3 members: put, 1 client at a follower", one, **follower),
        get("cluster-get", "3 members: get, 1 client at the leader", one, members=3),
        get("cluster-get-follower", "3 members: get, 1 client at a follower", one, **follower),
        renew("cluster-renew-follower", "3 members: lease renewal at a follower", **follower),
        Row("cluster-kubernetes", "3 members: Kubernetes mix", kubernetes, kubernetes_calls, members=3),
        Row("cluster-idle", "3 members: idle, per second", None, members=3),
    ]
