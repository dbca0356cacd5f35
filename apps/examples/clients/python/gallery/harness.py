"""What the programs of the gallery share: a small client of the JSON gateway, and the frame of a test.

Each program has one mistake. With --fixed, it is its corrected twin:

    troupe-lab cluster --seeds 20 -- python3 watch_from_now.py [--fixed]
"""

import base64
import contextlib
import itertools
import json
import os
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from http.client import HTTPException
from typing import Any, NoReturn

FIXED = "--fixed" in sys.argv
URLS = os.environ["ETCD_ENDPOINTS"].split(",")


class UnavailableError(Exception):
    """A call has failed, and may have been applied."""


class CompactedError(Exception):
    def __init__(self, revision: int) -> None:
        self.revision = revision


def encode(text: object) -> str:
    return base64.b64encode(str(text).encode()).decode()


def number_in(pair: Any) -> int:
    return int(base64.b64decode(pair["value"]))


def folder(name: str) -> dict[str, str]:
    return {"key": encode(name + "/"), "range_end": encode(name + "0")}


class Client:
    """Uses one member until a call fails, and then the next."""

    def __init__(self) -> None:
        self.member = 0

    def stream(self, path: str, request: object, timeout: float | None, needs_leader: bool = True) -> Iterator[Any]:
        headers = {"Grpc-Metadata-hasleader": "true"} if needs_leader else {}
        url = f"{URLS[self.member % len(URLS)]}/v3/{path}"
        post = urllib.request.Request(url, json.dumps(request).encode(), headers)
        try:
            with urllib.request.urlopen(post, timeout=timeout) as response:
                yield from itertools.takewhile(lambda each: "error" not in each, map(json.loads, response))
        except TimeoutError:
            if path == "watch":  # The caller opens it again, which replaces a dead connection.
                return
        except (OSError, HTTPException, ValueError):
            pass
        self.member += 1
        time.sleep(0.1)
        raise UnavailableError

    def attempt(self, path: str, **request: object) -> Any:
        return next(self.stream(path, request, timeout=1.5))

    def call(self, path: str, **request: object) -> Any:
        """Repeats the call until it succeeds."""
        while True:
            with contextlib.suppress(UnavailableError):
                return self.attempt(path, **request)

    def read(self, name: str) -> tuple[set[str], int]:
        """Returns the keys in a folder, and the revision."""
        found = self.call("kv/range", **folder(name))
        return {pair["key"] for pair in found.get("kvs", [])}, int(found["header"]["revision"])

    def watch(self, name: str, start: int, cache: set[str], timeout: float | None = 2,
              needs_leader: bool = True) -> Iterator[int]:
        """Applies the changes of a folder to `cache`, and yields their revisions. Ends after a quiet period."""
        request = {"create_request": {**folder(name), "start_revision": start}}
        for response in self.stream("watch", request, timeout, needs_leader):
            if "compact_revision" in response["result"]:
                raise CompactedError(int(response["result"]["compact_revision"]))
            for event in response["result"].get("events", []):
                (cache.discard if event.get("type") == "DELETE" else cache.add)(event["kv"]["key"])
                yield int(event["kv"]["mod_revision"])


class Session:
    """A lease that is renewed until the server reports its end."""

    def __init__(self) -> None:
        self.client = Client()
        self.lease: str = self.client.call("lease/grant", TTL=3)["ID"]
        self.is_alive = True
        threading.Thread(target=self.renew, daemon=True).start()

    def renew(self) -> None:
        while self.is_alive:
            time.sleep(0.5)
            # An expired lease is no error: its response has no TTL.
            self.is_alive = "TTL" in self.client.call("lease/keepalive", ID=self.lease)["result"]

    def create(self, client: Client, key: str) -> tuple[bool, Any]:
        """Creates a key under the lease unless it exists. Returns whether it did, and the key."""
        read = {"request_range": {"key": encode(key)}}
        done = client.attempt("kv/txn", compare=[{"key": encode(key), "target": "CREATE", "create_revision": 0}],
                              success=[{"request_put": {"key": encode(key), "lease": self.lease}}, read],
                              failure=[read])
        return "succeeded" in done, done["responses"][-1]["response_range"]["kvs"][0]


def is_unchanged(pair: Any) -> list[object]:
    return [{"key": pair["key"], "target": "CREATE", "create_revision": pair["create_revision"]}]


def release(client: Client, pair: Any) -> None:
    client.call("kv/txn", compare=is_unchanged(pair), success=[{"request_delete_range": {"key": pair["key"]}}])


class Publisher:
    """Adds ten services a second, and removes each a second later."""

    def __init__(self) -> None:
        self.count = 0

    def work(self) -> None:
        client = Client()
        while not calm.is_set():
            client.call("kv/txn", success=[{"request_put": {"key": encode(f"services/{self.count}")}},
                                           {"request_delete_range": {"key": encode(f"services/{self.count - 10}")}}])
            self.count += 1
            time.sleep(0.1)


def cache_problem(cache: set[str]) -> str | None:
    stored, _ = Client().read("services")
    return None if cache == stored else f"the cache lacks {len(stored - cache)} keys and has {len(cache - stored)} more"


def fail(reason: str) -> NoReturn:
    print(reason, flush=True)
    os._exit(1)


calm = threading.Event()


def run(workers: list[Callable[[], None]], problem: Callable[[], str | None] = lambda: None, seconds: int = 12) -> None:
    """Runs the workers under faults. Afterwards, `problem` must return None within half a minute."""
    threading.excepthook = lambda raised: fail(f"a worker has failed: {raised.exc_value!r}")
    for work in workers:
        threading.Thread(target=work, daemon=True).start()
    time.sleep(seconds)
    urllib.request.urlopen(os.environ["TROUPE_LAB_URL"] + "/calm", b"").close()
    calm.set()
    end = time.monotonic() + 30
    while reason := problem():
        if time.monotonic() > end:
            fail(reason)
        time.sleep(0.2)
