"""Takes a failed read for an empty list, and drops all its services."""

import time

from harness import FIXED, Client, UnavailableError, encode, fail, folder, run


def poll() -> None:
    client = Client()
    client.call("kv/put", key=encode("services/web"))
    services = ["web"]
    while True:
        try:
            services = client.attempt("kv/range", **folder("services")).get("kvs", [])
        except UnavailableError:
            services = services if FIXED else []
        if not services:
            fail("there is no service to send a request to")
        time.sleep(0.2)


run([poll])
