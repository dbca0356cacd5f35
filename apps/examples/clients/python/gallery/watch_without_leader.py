"""Keeps watching a member that has lost its leader, and so serves an old cache as if it were current."""

import time

from harness import FIXED, Client, CompactedError, Publisher, UnavailableError, encode, fail, run

cache: set[str] = set()
publisher = Publisher()


def follow() -> None:
    global cache
    client = Client()
    cache, revision = client.read("services")
    while True:
        try:
            for seen in client.watch("services", revision + 1, cache, needs_leader=FIXED):
                revision = seen
        except CompactedError:
            cache, revision = client.read("services")
        except UnavailableError:
            pass


def check_lag() -> None:
    while True:
        time.sleep(0.5)
        recent = range(publisher.count - 100, publisher.count + 2)
        if recent.start > 0 and not any(encode(f"services/{number}") in cache for number in recent):
            fail("the cache is over ten seconds behind")


run([follow, publisher.work, check_lag], seconds=24)
