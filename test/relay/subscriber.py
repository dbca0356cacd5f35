"""A watch client that behaves like clientv3, creates and cancels random watches, and records everything."""

import collections
import dataclasses
import itertools
import queue
import threading
import time

from cluster import RECONNECT
from etcd_api import Client

import grpc  # after etcd_api, which configures it

# Keeps the flow-control window at 64 KiB, so that the server notices when a subscriber stops reading.
SMALL_WINDOW = (("grpc.http2.bdp_probe", 0),)
NOPUT, NODELETE = 0, 1
WHOLE_STREAM = -1
MAX_WATCHES = 5
MAX_FUTURE_REVISIONS = 30
MEAN_PAST_REVISIONS = 150
SECONDS_BETWEEN_ACTIONS = 0.05


@dataclasses.dataclass
class Watch:
    fields: dict  # of WatchCreateRequest, without id and start revision
    next: int  # the start revision after a reconnect; 0 until a watch from "now" is created
    start: str = "now"  # or "past" or "future"
    created: bool = False
    canceling: bool = False


class Subscriber:
    """One stream to `server`, reopened when it ends.

    The watch with the fields `permanent` lives as long as the subscriber, and continues at the compact revision after
    a compaction. The others cover one of `ranges`. `revision()` returns the cluster's approximate revision. `seen`
    counts what has happened.
    """

    def __init__(self, api, journal, server, permanent, ranges, revision, random):
        self.server = server
        self.seen = collections.Counter()
        self._api, self._journal, self._ranges, self._revision, self._random = api, journal, ranges, revision, random
        self._lock = threading.Lock()
        self._ids = itertools.count(1)
        self._permanent = Watch(permanent, 1)
        self._watches = {next(self._ids): self._permanent}
        self._stream = self._requests = self._call = self._failure = None
        self._next_action = 0.0
        self._stopped = False
        self._reading = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self._reading.set()
        self._thread.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        """Closes the stream. The journal shows it as open, so the validator expects it to be complete."""
        with self._lock:
            self._stopped = True
            if self._call:
                self._call.cancel()
        self._reading.set()
        self._thread.join()

    def stall(self):
        self._reading.clear()

    def resume(self):
        self._reading.set()

    def keep_watches(self):
        """Stops creating and canceling watches."""
        with self._lock:
            self._next_action = float("inf")

    def reached(self, revision):
        """Whether the permanent watch is complete up to `revision`."""
        if self._failure:
            raise self._failure
        return self._permanent.next > revision

    def settled(self, revision):
        """Whether all watches are complete up to `revision` and no request is open. Otherwise requests progress."""
        with self._lock:
            watches = self._watches.values()
            if self.reached(revision) and all(w.created and not w.canceling and w.next > revision for w in watches):
                return True
            if self._requests:
                self._send(progress_request={})
            return False

    def __str__(self):
        with self._lock:
            return f"stream {self._stream} to {self.server.name}: {self._watches}"

    def _run(self):
        client = Client(self.server.address, RECONNECT + SMALL_WINDOW)
        try:
            while self._open(client):
                self._read()
                time.sleep(0.02)  # backoff
        except Exception as failure:
            self._failure = failure
        finally:
            client.close()

    def _open(self, client):
        with self._lock:
            if self._stopped:
                return False
            self._stream, self._requests = self._journal.new_stream(), queue.SimpleQueue()
            self._call = client.stream("Watch/Watch", iter(self._requests.get, None), patient=True)
            for watch_id in self._watches:
                self._create(watch_id)
            return True

    def _read(self):
        try:
            for payload in self._call:
                with self._lock:
                    self._receive(self._api.WatchResponse.FromString(payload))
                    self._act()
                self._reading.wait()
        except grpc.RpcError:
            pass  # a relay was killed, or has reset a stalled stream
        with self._lock:
            self._requests.put(None)
            self._requests = None
            self._watches = {watch_id: watch for watch_id, watch in self._watches.items() if not watch.canceling}
            for watch in self._watches.values():
                watch.created = False
            if not self._stopped:
                self._journal.ended(self._stream)
                self.seen["streams resumed"] += 1

    def _send(self, **fields):
        request = self._api.WatchRequest(**fields)
        self._journal.sent(self._stream, request)
        self._requests.put(request.SerializeToString())

    def _create(self, watch_id):
        watch = self._watches[watch_id]
        self._send(create_request={**watch.fields, "watch_id": watch_id, "start_revision": watch.next})

    def _add(self, watch):
        watch_id = next(self._ids)
        self._watches[watch_id] = watch
        self._create(watch_id)

    def _receive(self, response):
        self._journal.received(self._stream, response)
        revision, watch = response.header.revision, self._watches.get(response.watch_id)
        if response.cancel_reason:
            raise AssertionError(f"{self.server.name} canceled a watch: {response}")
        if response.watch_id == WHOLE_STREAM:
            self.seen["progress responses"] += 1
            for each in self._watches.values():
                if each.created:
                    each.next = max(each.next, revision + 1)
        elif watch is None:
            pass  # the validator reports it
        elif response.created:
            watch.created = True
            watch.next = watch.next or revision + 1
        elif response.canceled:
            self._on_canceled(watch, response)
        elif response.events:
            self._on_events(watch, response)
        else:
            self.seen["progress notifications"] += 1
            watch.next = max(watch.next, revision + 1)

    def _on_canceled(self, watch, response):
        self.seen["watches compacted" if response.compact_revision else "watches canceled"] += 1
        if response.compact_revision and watch.canceling:
            return  # the response to the cancel request follows
        del self._watches[response.watch_id]
        if watch is self._permanent:
            self.seen["permanent watches compacted"] += 1
            self._permanent = Watch(watch.fields, response.compact_revision, "past")
            self._add(self._permanent)

    def _on_events(self, watch, response):
        revisions = [event.kv.mod_revision for event in response.events]
        self.seen[f"events of watches from {watch.start}"] += len(revisions)
        self.seen["events with prev_kv"] += sum(event.HasField("prev_kv") for event in response.events)
        self.seen["events of filtered watches"] += len(revisions) if watch.fields.get("filters") else 0
        self.seen["responses with a transaction"] += len(set(revisions)) < len(revisions)
        self.seen["fragments"] += response.fragment
        if not response.fragment:
            watch.next = revisions[-1] + 1

    def _act(self):
        if time.monotonic() < self._next_action:
            return
        self._next_action = time.monotonic() + SECONDS_BETWEEN_ACTIONS
        draw = self._random.random()
        temporary = [watch_id for watch_id, watch in self._watches.items()
                     if watch is not self._permanent and watch.created and not watch.canceling]
        if draw < 0.4:
            self._send(progress_request={})
        elif draw < 0.5 and temporary:
            watch_id = self._random.choice(temporary)
            self._watches[watch_id].canceling = True
            self._send(cancel_request={"watch_id": watch_id})
        elif len(self._watches) < MAX_WATCHES:
            self._add(self._random_watch())

    def _random_watch(self):
        random, now = self._random, self._revision()
        key, range_end = random.choice(self._ranges)
        fields = {"key": key, "range_end": range_end, "filters": random.choice([[], [], [NOPUT], [NODELETE]])}
        fields |= {option: random.random() < 0.5 for option in ("prev_kv", "progress_notify", "fragment")}
        starts = {
            "now": 0,
            "past": max(1, now - int(random.expovariate(1 / MEAN_PAST_REVISIONS))),
            "future": now + random.randint(10, MAX_FUTURE_REVISIONS),
        }
        start = random.choice(list(starts))
        return Watch(fields, starts[start], start)
