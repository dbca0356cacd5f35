"""Opens a watch again without a start revision, and misses what changed meanwhile."""

from harness import FIXED, Client, CompactedError, Publisher, UnavailableError, cache_problem, run

cache: set[str] = set()


def follow() -> None:
    global cache
    client = Client()
    cache, revision = client.read("services")
    while True:
        try:
            for seen in client.watch("services", revision + 1 if FIXED else 0, cache):
                revision = seen
        except CompactedError:
            cache, revision = client.read("services")
        except UnavailableError:
            pass


run([follow, Publisher().work], lambda: cache_problem(cache))
