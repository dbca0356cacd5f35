"""Registers a service once, and does not do so again after its lease has expired."""

import contextlib
import time

from harness import FIXED, Client, Session, UnavailableError, encode, run


def register() -> None:
    client = Client()
    while True:
        session, is_stored = Session(), False
        while session.is_alive or (is_stored and not FIXED):
            with contextlib.suppress(UnavailableError):
                is_stored = is_stored or bool(client.attempt("kv/put", key=encode("services/web"), lease=session.lease))
            time.sleep(0.2)


run([register], lambda: None if Client().read("services")[0] else "the service runs, but is not registered")
