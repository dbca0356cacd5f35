"""Takes a lock once the earlier waiters are gone, although its own place in the queue has expired."""

import contextlib
import time

from harness import FIXED, Client, Session, UnavailableError, fail, folder, release, run


def wait_for_turn(client: Client, own: dict[str, str]) -> bool:
    while True:
        queue = [int(each["create_revision"]) for each in client.call("kv/range", **folder("lock")).get("kvs", [])]
        place = int(own["create_revision"])
        if FIXED and place not in queue:
            return False
        if all(other >= place for other in queue):
            if place not in queue:
                fail("took the lock without a key in its queue, so another client can take it too")
            return True
        time.sleep(0.3)


def work() -> None:
    client, session = Client(), Session()
    while True:
        session = session if session.is_alive else Session()
        with contextlib.suppress(UnavailableError):
            _, own = session.create(client, f"lock/{session.lease}")
            if wait_for_turn(client, own):
                time.sleep(4)
            release(client, own)


run([work, work, work])
