"""Repeats a campaign whose response was lost, finds its own key, and waits for ever for that leader to go."""

import contextlib
import time

from harness import FIXED, Client, Session, UnavailableError, release, run

last_term = time.monotonic()


def campaign() -> None:
    global last_term
    client, session = Client(), Session()
    while True:
        session = session if session.is_alive else Session()
        with contextlib.suppress(UnavailableError):
            is_created, leader = session.create(client, "leader")
            if leader["lease"] == session.lease if FIXED else is_created:
                last_term = time.monotonic()
                release(client, leader)
        time.sleep(0.2)


run([campaign, campaign], lambda: None if time.monotonic() - last_term < 1 else "no candidate leads any more")
