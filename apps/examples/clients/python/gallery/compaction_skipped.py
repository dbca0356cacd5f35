"""Resumes a compacted watch at the compaction revision, and loses the writes before it."""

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
        except CompactedError as compacted:
            if FIXED:
                cache, revision = client.read("services")
            else:
                revision = compacted.revision - 1
        except UnavailableError:
            pass


run([follow, Publisher().work], lambda: cache_problem(cache))
