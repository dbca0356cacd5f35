"""Writes for as long as it believes that it holds a lock, which its successor may have by then."""

import contextlib
import time

from harness import FIXED, Client, Session, UnavailableError, encode, fail, is_unchanged, number_in, run


def work() -> None:
    client, session = Client(), Session()
    while True:
        session = session if session.is_alive else Session()
        with contextlib.suppress(UnavailableError):
            _, lock = session.create(client, "lock")
            token = int(lock["create_revision"])
            while lock["lease"] == session.lease and session.is_alive:
                put = {"request_put": {"key": encode("data"), "value": encode(token), "prev_kv": True}}
                done = client.call("kv/txn", compare=is_unchanged(lock) if FIXED else [], success=[put])
                for response in done.get("responses", []):
                    if (previous := response["response_put"].get("prev_kv")) and number_in(previous) > token:
                        fail("a former holder has overwritten the data of its successor")
                time.sleep(0.2)
        time.sleep(0.2)


run([work, work])
