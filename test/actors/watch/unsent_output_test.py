"""Clients that do not read stay within the output budget and do not starve the others.

Usage: unsent_output_test.py TROUPE
"""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from raw_grpc import INTERNAL_ERROR, RawCall, RawWatch, StreamEnded, raise_descriptor_limit
from server_process import DIE_WITH_PARENT, Server, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
API = EtcdApi()
MIB = 1 << 20
VALUE = b"v" * 100_000
UNSENT = "troupe_client_unsent_bytes"
OVERSIZED = "troupe_client_unsent_oversized_bytes"
PREFIX = {"key": b"k/", "range_end": b"k0"}
EVICTED = "the buffer for unsent responses is full"


class UnsentOutput(unittest.TestCase):
    def start(self, budget_mib):
        """Starts a server, and a thread that samples its count of unsent bytes."""
        directory = tempfile.TemporaryDirectory(prefix="troupe-unsent-")
        self.addCleanup(directory.cleanup)
        flags = ["--memory-budget-bytes", str(budget_mib * MIB), "--client-io-threads", "2"]
        self.server = self.enterContext(Server(BINARY, directory.name, flags))
        self.client = self.closing(Client(self.server.address))
        self.pool = concurrent.futures.ThreadPoolExecutor(18)
        self.addCleanup(self.pool.shutdown, wait=False)
        self.limit = self.server.metric("troupe_client_unsent_limit_bytes")
        self.assertEqual(self.limit, budget_mib * MIB * 3 / 16)
        self.done = threading.Event()
        self.addCleanup(self.done.set)
        self.peak = self.pool.submit(self.sample)

    def sample(self):
        peak = 0
        while not self.done.wait(0.01):
            peak = max(peak, self.server.metric(UNSENT))
        return max(peak, self.server.metric(UNSENT))

    def assert_stayed_within_the_limit(self):
        self.done.set()
        self.assertGreater(self.peak.result(), 0)
        self.assertLessEqual(self.peak.result(), self.limit)

    def closing(self, thing):
        self.addCleanup(thing.close)
        return thing

    def watch(self, **create):
        return self.closing(RawWatch(API, self.server.address, **create))

    def put(self, key, value=VALUE):
        answer = self.client.call("KV/Put", API.PutRequest(key=key, value=value).SerializeToString())
        self.assertTrue(answer.ok, answer)
        return API.PutResponse.FromString(answer.payload).header.revision

    def etcdctl_watch(self, *arguments):
        """Returns the process and the path of its output."""
        output = self.server.directory / "events"
        with output.open("wb") as file:
            etcdctl = subprocess.Popen(
                [*DIE_WITH_PARENT, "etcdctl", "--endpoints", self.server.address, "watch", *arguments],
                stdout=file, env={"PATH": os.environ["PATH"], "ETCDCTL_API": "3"})
        self.addCleanup(etcdctl.wait)
        self.addCleanup(etcdctl.kill)
        return etcdctl, output

    def slow_write(self, reads):
        """Starts a write that also reads k/a `reads` times. Its client reads slowly but never stalls."""
        unsent = self.server.metric(UNSENT) + self.server.metric(OVERSIZED)
        ops = [API.RequestOp(request_put=API.PutRequest(key=b"x"))]
        ops += [API.RequestOp(request_range=API.RangeRequest(key=b"k/a"))] * reads
        call = self.closing(RawCall(self.server.address, "KV/Txn", API.TxnRequest(success=ops).SerializeToString()))

        def trickle():
            with contextlib.suppress(OSError):
                while not self.done.wait(0.2):
                    call.read_on(100)

        threading.Thread(target=trickle, daemon=True).start()
        wait_until(lambda: self.server.metric(UNSENT) + self.server.metric(OVERSIZED) > unsent + reads * MIB,
                   "the response is queued")
        return call

    def json_range(self, key):
        body = json.dumps({"key": base64.b64encode(key).decode()}).encode()
        with urllib.request.urlopen(f"http://{self.server.address}/v3/kv/range", body,
                                    timeout=PATIENCE_SECONDS) as response:
            return base64.b64decode(json.load(response)["kvs"][0]["value"])

    def put_beside_a_healthy_watcher(self, keys, value=VALUE):
        """Puts 16 keys at a time on a new server; the watcher must get each. Returns the revisions."""
        healthy = self.watch(**PREFIX)
        healthy.read_on()
        seen = self.pool.submit(healthy.read_until, len(keys) + 1)
        revisions = sorted(self.pool.map(lambda key: self.put(key, value), keys))
        self.assertEqual(seen.result(), revisions)
        return revisions

    def test_1000_stalled_watchers_stay_within_the_share_and_lose_nothing(self):
        self.start(128)
        stalled = [self.watch(**PREFIX) for _ in range(1000)]
        revisions = self.put_beside_a_healthy_watcher([b"k/%d" % (i % 50) for i in range(400)])
        self.assertGreaterEqual(self.server.metric("etcd_debugging_mvcc_slow_watcher_total"), 1000)
        for watch in stalled[::200]:
            watch.read_on()
            self.assertEqual(watch.read_until(revisions[-1]), revisions)
        self.assert_stayed_within_the_limit()
        self.assertNotIn(EVICTED, self.server.log_path.read_text())
        for watch in stalled:
            watch.close()
        wait_until(lambda: self.server.metric(UNSENT) == 0, "all output is released")

    def test_small_events_are_bounded_too(self):
        self.start(64)
        stalled = [self.watch(**PREFIX) for _ in range(300)]
        revisions = self.put_beside_a_healthy_watcher([b"k/a"] * 1000, b"v" * 500)
        stalled[0].read_on()
        self.assertEqual(stalled[0].read_until(revisions[-1]), revisions)
        self.assert_stayed_within_the_limit()

    def test_watchers_that_share_no_events_are_evicted_and_can_resume(self):
        self.start(64)
        keys = [b"k/%03d" % i for i in range(200)]
        stalled = [self.watch(key=key) for key in keys]
        self.put_beside_a_healthy_watcher(keys)
        last = [self.put(key, b"last") for key in keys]
        evicted = 0
        for key, watch, revision in zip(keys, stalled, last, strict=True):
            watch.read_on()
            try:
                revisions = watch.read_until(revision)
            except StreamEnded as ended:
                self.assertEqual(ended.code, INTERNAL_ERROR)
                evicted += 1
                resumed = self.watch(key=key, start_revision=max(watch.revisions, default=0) + 1)
                resumed.read_on()
                revisions = watch.revisions + resumed.read_until(revision)
            self.assertEqual(len(revisions), 2)
        self.assertTrue(0 < evicted < len(keys), evicted)
        self.assertIn(EVICTED, self.server.log_path.read_text())
        self.assert_stayed_within_the_limit()

    def test_the_go_client_resumes_an_evicted_watch_by_itself(self):
        self.start(64)
        etcdctl, output = self.etcdctl_watch("go")
        self.put(b"go", b"before")
        wait_until(lambda: self.put(b"go", b"ready") and b"ready" in output.read_bytes(), "etcdctl watches")
        etcdctl.send_signal(signal.SIGSTOP)
        values = [b"%d" % i * 500_000 for i in range(5)]
        for value in values:
            self.put(b"go", value)
        # These hold less than etcdctl does, so it is evicted first.
        keys = [b"k/%03d" % i for i in range(140)]
        for key in keys:
            self.watch(key=key)
        for key in keys:
            self.put(key)
        wait_until(lambda: EVICTED in self.server.log_path.read_text(), "an eviction")
        started = self.server.metric("grpc_server_started_total")
        etcdctl.send_signal(signal.SIGCONT)
        wait_until(lambda: values[-1] in output.read_bytes(), "etcdctl gets the last value")
        self.assertEqual([line for line in output.read_bytes().split() if len(line) > 100], values)
        self.assertGreater(self.server.metric("grpc_server_started_total"), started, "it opened a new stream")

    def test_the_go_client_retries_a_watch_that_is_refused_under_overload(self):
        self.start(64)
        self.put(b"k/a", b"v" * MIB)
        self.put(b"go", b"retried")
        calls = []
        while self.server.metric(UNSENT) <= 2 * self.limit:
            calls.append(self.slow_write(1))
        _, output = self.etcdctl_watch("go", "--rev", "1")
        wait_until(lambda: "too many unsent responses" in self.server.log_path.read_text(), "the watch is refused")
        self.assertEqual(output.read_bytes(), b"")
        for call in calls:
            call.close()
        wait_until(lambda: b"retried" in output.read_bytes(), "etcdctl gets the event")

    def test_slow_readers_of_oversized_responses_do_not_block_other_clients(self):
        self.start(64)
        self.put(b"k/a", b"v" * MIB)
        for reads in (8, 30):
            self.slow_write(reads)
            answer = self.client.call("KV/Range", API.RangeRequest(key=b"k/a").SerializeToString())
            self.assertTrue(answer.ok, answer)
            self.assertEqual(self.json_range(b"k/a"), b"v" * MIB)
        healthy = self.watch(key=b"k/b")
        healthy.read_on()
        revision = self.put(b"k/b")
        self.assertEqual(healthy.read_until(revision), [revision])

    def test_a_json_read_waits_until_stalled_watchers_are_evicted(self):
        self.start(64)
        keys = [b"k/%03d" % i for i in range(105)]
        for key in keys:
            self.watch(key=key)
        for key in keys:
            self.put(key)
        wait_until(lambda: self.server.metric(UNSENT) > self.limit * 3 / 4, "no room for large reads")
        self.assertEqual(self.json_range(keys[0]), VALUE)
        self.assert_stayed_within_the_limit()

    def test_stalled_json_watchers_do_not_starve_a_healthy_one(self):
        self.start(64)
        create = {name: base64.b64encode(value).decode() for name, value in PREFIX.items()}
        body = json.dumps({"create_request": create}).encode()
        host, port = self.server.address.split(":")
        for _ in range(60):
            stalled = self.closing(socket.socket())
            stalled.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            stalled.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)  # keeps the server's socket buffer small
            stalled.connect((host, int(port)))
            stalled.sendall(b"POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        wait_until(lambda: self.server.metric("etcd_debugging_mvcc_watcher_total") == 60, "all watch")
        self.put_beside_a_healthy_watcher([b"k/a"] * 100)
        wait_until(lambda: 0 < self.server.metric(UNSENT) <= self.limit, "their output is counted and bounded")

    def test_unread_ranges_wait_for_room_and_complete_when_read(self):
        self.start(64)
        self.put(b"k/a", b"v" * 500_000)
        request = API.RangeRequest(key=b"k/a").SerializeToString()
        calls = [self.closing(RawCall(self.server.address, method, request))
                 for method in ["KV/Range", "KV/RangeStream"] * 30]
        wait_until(lambda: self.server.metric(UNSENT) > self.limit / 2, "the budget fills")
        self.put(b"k/b")
        for call in calls:
            call.read_on()
        for size in self.pool.map(lambda call: len(call.next()), calls):
            self.assertGreater(size, 500_000)
        self.assert_stayed_within_the_limit()

    def test_responses_larger_than_the_share_are_delivered(self):
        self.start(64)
        for i in range(14):
            last = self.put(b"k/%d" % i, b"v" * MIB)
        request = API.RangeRequest(**PREFIX).SerializeToString()
        for answer in self.pool.map(lambda _: self.client.call("KV/Range", request), range(4)):
            self.assertEqual(len(API.RangeResponse.FromString(answer.payload).kvs), 14, answer.text)
        watches = [self.watch(**PREFIX, prev_kv=True, fragment=fragment) for fragment in (False, True)]
        self.assertTrue(self.client.call("KV/DeleteRange", API.DeleteRangeRequest(**PREFIX).SerializeToString()).ok)
        for watch in watches:
            watch.read_on()
        self.assertEqual(watches[0].read_until(last + 1), [last + 1] * 14)
        fragments = [API.WatchResponse.FromString(watches[1].next()) for _ in range(14)]
        self.assertEqual([len(x.events[0].prev_kv.value) for x in fragments], [MIB] * 14)


if __name__ == "__main__":
    raise_descriptor_limit()
    unittest.main()
