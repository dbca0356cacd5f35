"""Repeats an increment whose response was lost, and counts it twice."""

import contextlib
import time

from harness import FIXED, Client, UnavailableError, encode, fail, run

KEY = encode("count")


def stored_count(client: Client) -> int:
    return sum(int(pair["version"]) for pair in client.call("kv/range", key=KEY).get("kvs", []))


def count() -> None:
    client, counted = Client(), 0
    while True:
        with contextlib.suppress(UnavailableError):
            # The twin keeps the comparison of the first attempt, so a repeat changes nothing.
            expected = counted if FIXED else stored_count(client)
            client.attempt("kv/txn", compare=[{"key": KEY, "target": "VERSION", "version": expected}],
                           success=[{"request_put": {"key": KEY}}])
            counted += 1
            if (stored := stored_count(client)) != counted:
                fail(f"counted {counted}, but stored {stored}")
        time.sleep(0.1)


run([count])
