"""Reads again after a lost connection, but retries a compacted watch with the same revision for ever."""

import time

from harness import FIXED, Client, CompactedError, UnavailableError, cache_problem, encode, run

cache: set[str] = set()


def follow() -> None:
    global cache
    client = Client()
    cache, revision = client.read("services")
    while True:
        try:
            for seen in client.watch("services", revision + 1, cache):
                revision = seen
        except CompactedError:
            if FIXED:
                cache, revision = client.read("services")
            time.sleep(0.2)
        except UnavailableError:
            cache, revision = client.read("services")


def problem() -> str | None:
    time.sleep(2)
    Client().call("kv/put", key=encode("services/late"))
    return cache_problem(cache)


run([follow], problem)
