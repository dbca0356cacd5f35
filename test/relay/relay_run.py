"""Three members, two stacked relays, writers and subscribers, and the faults that can strike them.

    cluster <- inner relay <- outer relay
"""

import collections
import contextlib
import itertools
import os
import random
import signal

from cluster import Cluster, Timing
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from journal import Journal
from network import Network
from relay_process import Relay
from server_process import ServerFailed, wait_until
from subscriber import MAX_FUTURE_REVISIONS, NODELETE, NOPUT, Subscriber
from writer import Writer

MEMBERS = ("m1", "m2", "m3")
TIMING = Timing(heartbeat_ms=50, election_ms=500)
RELAY_FLAGS = ["--memory-budget-bytes=16M", "--max-catch-ups=2", "--watch-progress-notify-interval=100ms"]
LARGE_VALUE_BYTES = 600_000
EVERYTHING = (b"\0", b"\0")
A, B = (b"a/", b"a0"), (b"b/", b"b0")
RANGES = [A, B, (b"a/1", b""), (b"a/2", b"a/5"), (b"b/0", b"b/3"), (b"b/never written", b"")]
WATCHERS = "etcd_debugging_mvcc_watcher_total"


def watch_of(keys, **fields):
    return {"key": keys[0], "range_end": keys[1], **fields}


class RelayRun(contextlib.ExitStack):
    """Needs namespaces.enter(). With `prefixes`, the relays hold some prefixes instead of all keys.

    Each fault method returns after its fault has been healed. `seen` counts what has happened.
    """

    def __init__(self, api, server, troupe, directory, prefixes, seed):
        super().__init__()
        self.seen = collections.Counter()
        self.journal = Journal(api)
        self._api, self._server, self._troupe, self._directory = api, server, troupe, directory
        self._prefixes = prefixes
        self._random = random.Random(seed)
        self._compacted = 0

    def start(self):
        self._network = Network(MEMBERS)
        self.callback(self._network.close)
        self._cluster = self.enter_context(Cluster(self._api, self._server, self._network, self._directory, TIMING))
        members = list(self._cluster.members.values())
        self.inner = self._start_relay("inner", members, "a/,b/,c/")
        self.outer = self._start_relay("outer", [self.inner], "a/,b/")
        self._writers = [self.enter_context(Writer(self._api, servers, self._fork_random()))
                         for servers in (members, [self.outer])]
        ranges = RANGES if self._prefixes else [*RANGES, EVERYTHING, (b"b/3", b"\0")]
        self._subscribers = [
            self.enter_context(
                Subscriber(self._api, self.journal, relay, permanent, ranges, self._revision, self._fork_random()))
            for relay, permanent in (
                (self.outer, watch_of(A, prev_kv=True, fragment=True)),
                (self.outer, watch_of(B, prev_kv=True, filters=[NOPUT], progress_notify=True)),
                (self.outer, watch_of(B if self._prefixes else EVERYTHING, filters=[NODELETE])),
                (self.inner, watch_of(A)),
            )
        ]

    def _start_relay(self, name, upstreams, prefixes):
        flags = [*RELAY_FLAGS, f"--prefixes={prefixes}"] if self._prefixes else RELAY_FLAGS
        return self.enter_context(Relay(self._troupe, self._directory / name, upstreams, flags))

    def _fork_random(self):
        return random.Random(self._random.getrandbits(64))

    # Faults

    def kill_leader(self):
        self._kill_member(self._cluster.leader(2 * PATIENCE_SECONDS))
        self.seen["leaders killed"] += 1

    def kill_upstream_member(self):
        self._kill_member(self._upstream_member())
        self.seen["upstream members killed"] += 1

    def _kill_member(self, name):
        self._cluster.kill([name])
        self.await_delivery()
        self._cluster.start([name])

    def isolate_upstream_member(self):
        """The member stays reachable but has no leader, so the relay must move to another."""
        self._network.isolate(self._upstream_member())
        self.await_delivery()
        self._network.heal()
        self.seen["upstream members isolated"] += 1

    def pause_upstream_member(self):
        with self._paused(self._cluster[self._upstream_member()]):
            self._await_writes()
        self.seen["upstream members paused"] += 1

    def pause_upstream_member_until_failover(self):
        """Takes as long as the relay's keepalive."""
        with self._paused(self._cluster[self._upstream_member()]):
            self.await_delivery()
        self.seen["failovers from a paused member"] += 1

    def kill_outer_relay(self):
        with self._killed(self.outer):
            self._await_writes()

    def kill_inner_relay(self):
        with self._killed(self.inner):
            self._await_writes()

    def compact_while_inner_relay_is_down(self):
        """The outer relay resumes at a compacted revision."""
        with self._expecting_compaction(self._subscribers[0]), self._killed(self.inner):
            self._await_writes()
            self._compact(self._revision())

    def compact_while_inner_relay_is_paused(self):
        with self._paused(self.inner):
            self._overflow_ring(bytes_=16 << 20)
            self._compact(self._revision())
        self.seen["relays paused"] += 1

    def stall_subscribers(self):
        """They fall out of the ring, and continue through catch-ups."""
        with self._stalled(self._subscribers[0], self._subscribers[3]):
            pass

    def compact_while_subscriber_stalls(self):
        """Repeats if the subscriber is served all the same, as it is from a catch-up that still has its events."""
        subscriber = self._subscribers[0]
        before = subscriber.seen["permanent watches compacted"]
        for _ in range(5):
            with self._stalled(subscriber):
                self._compact(self._revision())
            self.await_delivery()
            if subscriber.seen["permanent watches compacted"] > before:
                return
            print("the stalled subscriber was served despite the compaction", flush=True)
        raise ServerFailed("no stalled watch ended as compacted in 5 attempts")

    def compact(self):
        self._compact(self._revision() - self._random.randrange(100))

    # Their parts

    @contextlib.contextmanager
    def _paused(self, server):
        server.signal(signal.SIGSTOP)
        yield
        server.signal(signal.SIGCONT)

    @contextlib.contextmanager
    def _killed(self, relay):
        self._count_catch_ups(relay)
        relay.kill()
        yield
        relay.start()
        relay.wait_ready(2 * PATIENCE_SECONDS)
        self.seen[f"{relay.name} relays killed"] += 1

    @contextlib.contextmanager
    def _stalled(self, *subscribers):
        for subscriber in subscribers:
            subscriber.stall()
        # A watcher's window and the rings of both relays overflow.
        self._overflow_ring(bytes_=(6 << 20) + self.outer.metric("troupe_relay_ring_limit_bytes"))
        revision = self._revision()
        self._wait(lambda: self.outer.metric("troupe_relay_revision") >= revision, "the outer relay has the events")
        yield
        for subscriber in subscribers:
            self.seen["subscribers stalled"] += not subscriber.reached(revision)
            subscriber.resume()

    @contextlib.contextmanager
    def _expecting_compaction(self, subscriber):
        before = subscriber.seen["permanent watches compacted"]
        yield
        self._wait(lambda: subscriber.seen["permanent watches compacted"] > before, "a watch ends as compacted")

    def _count_catch_ups(self, relay):
        self.seen[f"catch-ups of the {relay.name} relay"] += int(relay.metric("troupe_relay_catch_ups_total"))

    def _upstream_member(self):
        """The member that serves most of the inner relay's watches."""
        watchers = {}

        def found():
            watchers.update({name: self._cluster[name].metric(WATCHERS) for name in MEMBERS})
            return any(watchers.values())

        self._wait(found, "a member serves the relay")
        return max(watchers, key=watchers.get)

    def _revision(self):
        return max(writer.revision for writer in self._writers)

    def _call(self, method, request):
        """Returns the first answer that is no timeout or outage, and the member that gave it."""
        names, last = itertools.cycle(MEMBERS), []

        def answered():
            name = next(names)
            last[:] = self._cluster.call(name, method, request, 10.0), name
            return last[0].code not in ("UNAVAILABLE", "DEADLINE_EXCEEDED")

        self._wait(answered, f"{method} is answered")
        return last

    def _put(self, keys, value_bytes):
        """Writes the keys in one transaction, and returns its revision."""
        puts = [{"request_put": {"key": key, "value": os.urandom(value_bytes)}} for key in keys]
        answer, _ = self._call("KV/Txn", self._api.TxnRequest(success=puts))
        if not answer.ok:
            raise ServerFailed(f"a write failed: {answer}")
        return self._api.TxnResponse.FromString(answer.payload).header.revision

    def _overflow_ring(self, bytes_):
        """With prev_kv, the events of each of these transactions need fragments."""
        for _ in range(0, int(bytes_), 2 * LARGE_VALUE_BYTES):
            revision = self._put([b"a/large/1", b"a/large/2"], LARGE_VALUE_BYTES)
        self._wait(lambda: self._revision() >= revision, "the writers continue")

    def _compact(self, revision):
        if revision <= self._compacted:
            return
        self._record_history()
        self.journal.compacted(revision)
        answer, _ = self._call("KV/Compact", self._api.CompactionRequest(revision=revision))
        if answer.code not in ("OK", "OUT_OF_RANGE"):  # the latter after a retry
            raise ServerFailed(f"the compaction failed: {answer}")
        self._compacted = revision
        self.seen["compactions"] += 1

    def _record_history(self):
        """Reads the events up to the current revision directly from a member, and returns that revision."""
        answer, name = self._call("KV/Range", self._api.RangeRequest(key=b"a"))
        revision = self._api.RangeResponse.FromString(answer.payload).header.revision
        request = self._api.WatchRequest(create_request=watch_of(EVERYTHING, start_revision=self.journal.revision + 1))
        with contextlib.closing(Client(self._cluster[name].address)) as client:
            responses = client.stream("Watch/Watch", iter([request.SerializeToString()]), timeout=2 * PATIENCE_SECONDS)
            while self.journal.revision < revision:
                self.journal.wrote(self._api.WatchResponse.FromString(next(responses)).events)
        return revision

    def _await_writes(self, count=30):
        revision = self._revision() + count
        self._wait(lambda: self._revision() >= revision, f"the writers reach revision {revision}")
        return revision

    def await_delivery(self):
        """Waits for new writes, and until every subscriber has received them."""
        revision = self._await_writes()
        self._wait(lambda: all(each.reached(revision) for each in self._subscribers),
                   f"all subscribers reach revision {revision}")

    def _wait(self, condition, what):
        def report():
            logs = [f"--- {relay.name}\n{relay.log_tail(8)}" for relay in (self.inner, self.outer)]
            return "\n".join([what, *map(str, self._subscribers), *logs])

        wait_until(condition, report, 2 * PATIENCE_SECONDS)

    def settle(self):
        """Ends the load, and waits until every watch is known to be complete."""
        for subscriber in self._subscribers:
            subscriber.keep_watches()
        self._await_writes(MAX_FUTURE_REVISIONS + 1)
        for writer in self._writers:
            writer.stop()
        # No watch of a prefix sees this write, so only a progress response can report its revision.
        self._put([b"z/last"], 1)
        revision = self._record_history()
        for subscriber in self._subscribers:
            self._wait(lambda subscriber=subscriber: subscriber.settled(revision), f"progress at revision {revision}")
            subscriber.stop()
            self.seen += subscriber.seen
        for relay in (self.inner, self.outer):
            self._count_catch_ups(relay)
