"""Waits for events without a timeout or keepalives, also on a connection that has died."""

from harness import FIXED, Client, CompactedError, Publisher, UnavailableError, cache_problem, run

cache: set[str] = set()


def follow() -> None:
    global cache
    client = Client()
    cache, revision = client.read("services")
    while True:
        try:
            for seen in client.watch("services", revision + 1, cache, timeout=2 if FIXED else None):
                revision = seen
        except CompactedError:
            cache, revision = client.read("services")
        except UnavailableError:
            pass


run([follow, Publisher().work], lambda: cache_problem(cache))
