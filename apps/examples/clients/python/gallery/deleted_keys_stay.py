"""Merges a new read into its cache after a compaction, so keys that were deleted meanwhile stay."""

from harness import FIXED, Client, CompactedError, Publisher, UnavailableError, cache_problem, run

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
            stored, revision = client.read("services")
            cache = stored if FIXED else cache | stored
        except UnavailableError:
            pass


run([follow, Publisher().work], lambda: cache_problem(cache))
