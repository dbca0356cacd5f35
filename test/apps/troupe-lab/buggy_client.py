"""A client with one bug for each fault of troupe-lab cluster. It counts, watches the count and holds a lease.

Usage: buggy_client.py {BUG|none} [FAULT...]

It works while the faults that it asks for last, or else for 15 s.
"""

import base64
import http.client
import json
import os
import sys
import threading
import time
import urllib.request

BUG, *FAULTS = sys.argv[1:]
URLS = os.environ["ETCD_ENDPOINTS"].split(",")
FAILURES = (OSError, http.client.HTTPException, ValueError)
COUNT, NAME = (base64.b64encode(key).decode() for key in (b"count", b"name"))
# The correct client recovers in much less time, even on a busy machine.
PATIENCE_SECONDS = 30 if BUG == "none" else 3


def fail(reason):
    print(reason, flush=True)
    os._exit(1)


def post(member, path, timeout=1, **request):
    return urllib.request.urlopen(f"{URLS[member % len(URLS)]}/v3/{path}", json.dumps(request).encode(), timeout)


class Connection:
    """Uses one member until a call fails."""

    def __init__(self):
        self.member = 0

    def attempt(self, path, **request):
        try:
            with post(self.member, path, **request) as response:
                return json.load(response)
        except FAILURES as error:
            if BUG == "full_store" and b"space exceeded" in getattr(error, "read", bytes)():
                return {"succeeded": True}
            if BUG == "new_leader" and isinstance(getattr(error, "reason", error), ConnectionError):
                fail("gave up after a lost connection")
            self.member += 1
            time.sleep(0.05)
            return None

    def call(self, path, **request):
        while (response := self.attempt(path, **request)) is None:
            pass
        return response


def version_in(response):
    return int(response["kvs"][0]["version"]) if "kvs" in response else 0


class Client:
    def __init__(self):
        self.written = self.watched = 0
        self.store = Connection()

    def increment(self):
        guard = [{"key": COUNT, "target": "VERSION", "version": self.written}]
        self.store.call("kv/txn", compare=[] if BUG == "unknown_outcome" else guard,
                        success=[{"request_put": {"key": COUNT}}])
        self.written += 1

    def read(self):
        store = Connection()
        while True:
            time.sleep(0.1)
            written = self.written
            if BUG in ("stale_member", "new_leader"):
                store.member += 1
            responses = (store.attempt("kv/range", key=COUNT, serializable=BUG == "stale_member") for _ in range(6))
            response = next(filter(None, responses), {} if BUG == "no_quorum" else None)
            # A member that lags by a few writes is no fault.
            if response is not None and version_in(response) < written - 10:
                fail(f"read {version_in(response)} after {written} writes")

    def watch(self):
        store, revision = Connection(), None
        while True:
            if revision is None:
                listed = store.call("kv/range", key=COUNT)
                self.watched, revision = version_in(listed), int(listed["header"]["revision"])
            try:
                with post(store.member, "watch", None if BUG == "silent_connection" else 1,
                          create_request={"key": COUNT, "start_revision": revision + 1}) as stream:
                    for result in (json.loads(line).get("result", {}) for line in stream):
                        if "compact_revision" in result:
                            revision = revision if BUG == "compacted_watch" else None
                            break
                        for event in result.get("events", []):
                            self.watched, revision = int(event["kv"]["version"]), int(event["kv"]["mod_revision"])
            except FAILURES:
                pass
            store.member += 1
            time.sleep(0.05)

    def register(self):
        store = Connection()
        while True:
            lease = store.call("lease/grant", TTL=3).get("ID")
            if store.attempt("kv/put", key=NAME, lease=lease):
                while "TTL" in store.call("lease/keepalive", ID=lease).get("result", {}) or BUG == "lost_lease":
                    time.sleep(0.3)

    def problem(self):
        stored = version_in(self.store.call("kv/range", key=COUNT))
        if not stored == self.written == self.watched:
            return f"wrote {self.written}, stored {stored}, watched {self.watched}"
        return None if "kvs" in self.store.call("kv/range", key=NAME) else "not registered"


def ask_lab(path):
    urllib.request.urlopen(os.environ["TROUPE_LAB_URL"] + path, b"").close()


def undergo_faults(client):
    if not FAULTS:
        time.sleep(15)
    for fault in FAULTS:
        goal, end = client.written + 15, time.monotonic() + 30
        while client.watched < goal or "kvs" not in Connection().call("kv/range", key=NAME):
            if time.monotonic() > end:
                break
            time.sleep(0.05)
        ask_lab("/faults/" + fault)
    ask_lab("/calm")


def main():
    client = Client()
    for job in (client.read, client.watch, client.register):
        threading.Thread(target=job, daemon=True).start()
    faults = threading.Thread(target=undergo_faults, args=[client], daemon=True)
    faults.start()
    while faults.is_alive():
        client.increment()
        time.sleep(0.05)
    client.increment()
    end = time.monotonic() + PATIENCE_SECONDS
    while problem := client.problem():
        if time.monotonic() > end:
            fail(problem)
        time.sleep(0.1)


if __name__ == "__main__":
    main()
