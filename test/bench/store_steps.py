"""Unmeasured steps that age a store before a row of compare_etcd, or check it afterwards."""

from collections.abc import Callable

import measure
from auth_client import Caller
from server_process import Server, wait_until

Step = str | Callable[[Server], None]  # a string is a troupe-bench command

FINISHED_COMPACTIONS = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"


def key_range(prefix: bytes) -> dict[str, bytes]:
    return {"key": prefix, "range_end": prefix[:-1] + bytes([prefix[-1] + 1])}


def delete(prefix: bytes) -> Callable[[Server], None]:
    def step(server: Server) -> None:
        with Caller(server) as caller:
            caller.call("KV/DeleteRange", **key_range(prefix))

    return step


def compact_to(server: Server, caller: Caller, revision: int, physical: bool = False) -> None:
    """Compacts, and waits until the server has finished that."""
    finished = server.metric(FINISHED_COMPACTIONS)
    caller.call("KV/Compact", revision=revision, physical=physical)
    wait_until(lambda: server.metric(FINISHED_COMPACTIONS) > finished, "the end of the compaction", 300)


def compact(server: Server) -> None:
    """Like Kubernetes, it does not ask for a physical compaction, for which Troupe would rewrite more of its files."""
    with Caller(server) as caller:
        compact_to(server, caller, caller.call("KV/Range", key=b"any").header.revision)


def expect_keys(prefix: bytes, count: int, version: int = 1) -> Step:
    """Checks the number of keys, and that each of the first 500 was put `version` times."""

    def step(server: Server) -> None:
        with Caller(server) as caller:
            found = caller.call("KV/Range", **key_range(prefix), limit=500)
        versions = [each.version for each in found.kvs]
        if found.count != count or versions != [version] * min(count, 500):
            raise measure.LoadFailed(
                f"{prefix.decode()} has {found.count} keys of versions {set(versions)}, not {count} of {version}"
            )

    return step
