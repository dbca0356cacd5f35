"""Stays the leader after its lease has expired, beside the new leader."""

import contextlib
import functools
import time

from harness import FIXED, Client, Session, UnavailableError, run

leaders: set[str] = set()


def campaign(name: str) -> None:
    client, session = Client(), Session()
    while True:
        session = session if session.is_alive else Session()
        with contextlib.suppress(UnavailableError):
            if session.create(client, "leader")[1]["lease"] == session.lease:
                leaders.add(name)
                while session.is_alive or not FIXED:
                    time.sleep(0.1)
                leaders.remove(name)
        time.sleep(0.3)


run([functools.partial(campaign, name) for name in "ab"],
    lambda: None if len(leaders) == 1 else f"there are {len(leaders)} leaders")
