"""The documented limits at their top values, on three members and through a relay.

Usage: limits_test.py TROUPECTL TROUPE [Requests] [SmallLimits] [LargestRequests] [LargeLimits]
The last two need about 16 GiB of memory.
"""

import collections
import contextlib
import http.client
import os
import re
import socket
import struct
import subprocess
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "backup"))
from backup_case import ENVIRONMENT, TROUPE, TROUPECTL, BackupCase, main, member_flags

# isort: split
import auth_client
import etcd_api
import raw_grpc
from auth_client import API, OK, new_request
from deadlines import PATIENCE_SECONDS
from relay_process import Relay
from server_process import DIE_WITH_PARENT, Cluster, wait_until

MIB = 1 << 20
# The request timeout grows with it.
PATIENT = "--election-timeout=50000"
IMPATIENT = "--election-timeout=3000"
etcd_api.MAX_MESSAGE_BYTES = -1
auth_client.TIMEOUT_SECONDS = 10 * PATIENCE_SECONDS


class Streams:
    """An HTTP/2 connection for more streams and messages than a client library handles in time."""

    def __init__(self, address):
        host, port = address.split(":")
        self._socket = socket.create_connection((host, int(port)), 10 * PATIENCE_SECONDS)
        self._input = self._socket.makefile("rb")
        self._windows = collections.defaultdict(lambda: 65_535)
        self._data = collections.defaultdict(bytes)
        self.responses = 0
        self.last = b""
        self.ended = []
        largest = (1 << 31) - 1
        self._socket.sendall(raw_grpc.PREFACE + raw_grpc.frame(raw_grpc.SETTINGS, 0, 0, struct.pack(">HI", 4, largest))
                             + raw_grpc.frame(raw_grpc.WINDOW_UPDATE, 0, 0, struct.pack(">I", largest - 65_535)))

    def open(self, stream, path):
        fields = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "test",
                  "content-type": "application/grpc", "te": "trailers"}
        block = b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode())
                         for name, value in fields.items())
        self._socket.sendall(raw_grpc.frame(raw_grpc.HEADERS, raw_grpc.END_HEADERS, stream, block))

    def send(self, stream, messages):
        """Sends at most 16 KiB."""
        data = b"".join(struct.pack(">BI", 0, len(each)) + each for each in messages)
        while min(self._windows[0], self._windows[stream]) < len(data):
            self._read_frame()
        self._windows[0] -= len(data)
        self._windows[stream] -= len(data)
        self._socket.sendall(raw_grpc.frame(raw_grpc.DATA, 0, stream, data))

    def wait_for(self, responses):
        """Returns early if a stream ends."""
        while self.responses < responses and not self.ended:
            self._read_frame()

    def _read_frame(self):
        high, low, kind, flags, stream = struct.unpack(">BHBBI", self._input.read(9))
        payload = self._input.read(high << 16 | low)
        if kind == raw_grpc.DATA:
            data, at = self._data[stream] + payload, 0
            while (end := at + 5 + int.from_bytes(data[at + 1:at + 5])) <= len(data):
                self.last, at = data[at + 5:end], end
                self.responses += 1
            self._data[stream] = data[at:]
        elif kind == raw_grpc.WINDOW_UPDATE:
            self._windows[stream] += int.from_bytes(payload)
        elif kind == raw_grpc.RST_STREAM or (kind == raw_grpc.HEADERS and flags & raw_grpc.END_STREAM):
            self.ended.append(stream)

    def close(self):
        self._input.close()
        self._socket.close()


class LimitCase(BackupCase):
    def serve(self, *flags, shared=(), relay_flags=()):
        """Starts three members, and a relay whose upstream is a follower. Both kinds get the flags in `shared`."""
        members = Cluster(self.cluster(TROUPE, "members", 3, *flags, *shared))
        first = members[0]
        first.arguments.append(IMPATIENT)
        members.start()
        if PATIENT in flags:
            # Only the first election needs the short timeout.
            self.ctl("move-leader", members[1].name, f"--endpoints={members.leader().address}", "--command-timeout=1m")
            first.kill()
            first.arguments.remove(IMPATIENT)
            self.start(first)
        self.members = members.leader_first()
        self.leader, self.follower, self.other = self.members
        self.relay = self.relay_of(self.follower, *shared, *relay_flags)

    def serve_large(self, request_bytes):
        self.serve(PATIENT, "--quota-backend-bytes=16G", shared=[f"--max-request-bytes={request_bytes}"])

    def relay_of(self, upstream, *flags):
        return self.enterContext(Relay(TROUPE, self.home / f"relay{next(self._numbers)}", [upstream],
                                       ["--dial-keepalive-timeout=5m", *flags]))

    def streams(self, server):
        return self.enterContext(contextlib.closing(Streams(server.address)))

    def watch(self, server, **fields):
        """Returns an iterator over the events of a confirmed watch. Like clientv3, it resumes after UNAVAILABLE."""
        caller = self.caller(server)

        def begin():
            call = caller.begin("Watch/Watch", new_request("Watch/Watch", create_request=fields).SerializeToString())
            self.addCleanup(call.cancel)
            return map(API.WatchResponse.FromString, call)

        def events(responses):
            for _ in range(5):
                try:
                    for response in responses:
                        self.assertFalse(response.canceled, response.cancel_reason)
                        for event in response.events:
                            fields["start_revision"] = event.kv.mod_revision + 1
                            yield event
                except etcd_api.grpc.RpcError as error:
                    self.assertEqual(error.code().name, "UNAVAILABLE", error)
                responses = begin()

        first = begin()
        fields.setdefault("start_revision", next(first).header.revision + 1)
        return events(first)

    def assert_same(self, found, expected):
        self.assertTrue(found == expected, f"{len(found)} bytes differ from the {len(expected)} expected")


class Requests(LimitCase):
    """--max-request-bytes above the fixed limits on buffers."""

    request_bytes = 34 * MIB
    copied_bytes = 3 * MIB

    def setUp(self):
        super().setUp()
        self.serve_large(self.request_bytes)
        self.large = os.urandom(self.request_bytes - 128)

    def test_largest_value_is_written_read_watched_and_recovered(self):
        self.caller(self.leader).call("Election/Campaign", name=b"open")
        observer = self.caller(self.relay).begin("Election/Observe",
                                                 new_request("Election/Observe", name=b"open").SerializeToString())
        self.addCleanup(observer.cancel)
        next(observer)
        watches = [self.watch(server, key=b"key", prev_kv=True) for server in (self.other, self.relay)]
        relay = self.caller(self.relay)
        writers = [self.caller(self.leader), relay, relay.over_gateway()]
        first = 0
        for writer in writers:
            revision = writer.call("KV/Put", key=b"key", value=self.large).header.revision
            first = first or revision
            for events in watches:
                self.assert_same(next(events).kv.value, self.large)
        self.assertIn("request is too large", relay.status("KV/Put", key=b"key", value=self.large + bytes(128)))
        self.assert_same(relay.over_gateway().call("KV/Range", key=b"key").kvs[0].value, self.large)
        history = self.watch(self.relay_of(self.other), key=b"key", start_revision=first)
        for _ in writers:
            self.assert_same(next(history).kv.value, self.large)
        self.members.kill()
        for member in self.members:
            member.arguments.append(IMPATIENT)
        self.members.start()
        for server in self.members:
            self.assert_same(self.value(server), self.large)

    def test_tools_copy_the_largest_value(self):
        self.large = self.large[:self.copied_bytes]
        recorder = self.record([self.follower], "--interval=200ms", "--command-timeout=5m")
        recorder.sync()
        revision = self.put(self.leader, self.large)
        relay = f"--endpoints={self.relay.address}"
        patient = (relay, "--command-timeout=5m", "--keepalive-timeout=5m")
        with (self.home / "keys.jsonl").open("wb") as output:
            subprocess.run([TROUPECTL, "export", "key", *patient], env=ENVIRONMENT, stdout=output, check=True)
        for restore in (("undo", "key", f"--to-revision={revision}", "--yes"), ("import", "keys.jsonl")):
            self.put(self.leader, b"overwritten")
            self.ctl(*restore, *patient)
            self.assert_same(self.value(self.relay), self.large)
        recorder.stop()
        limit = f"--max-request-bytes={self.request_bytes}"
        self.assert_same(self.value(self.restored(f"--revision={revision}")), self.large)
        self.backup("export", f"--revision={revision}", "--to=etcd.db")
        mirror = self.running_troupe(limit, PATIENT)
        with subprocess.Popen([*DIE_WITH_PARENT, TROUPECTL, "make-mirror", mirror.address, *patient], env=ENVIRONMENT,
                              stdout=subprocess.DEVNULL) as process:
            self.addCleanup(process.kill)
            count = self.caller(mirror).call
            wait_until(lambda: process.poll() is not None or count("KV/Range", key=b"key", count_only=True).count,
                       "the mirrored key", 5 * PATIENCE_SECONDS)
            process.kill()
        self.assert_same(self.value(mirror), self.large)


class LargestRequests(Requests):
    request_bytes = copied_bytes = 128 * MIB

    def test_every_member_takes_a_largest_request_at_the_same_time(self):
        def put(server):
            caller = self.caller(server)
            status = wait_until(lambda: "too many" not in (got := caller.status("KV/Put", key=b"key", value=self.large))
                                and got, "room for the request", 5 * PATIENCE_SECONDS)
            self.assertEqual(status, OK)

        with ThreadPoolExecutor() as pool:
            list(pool.map(put, [*self.members, self.relay]))
        self.assertEqual(self.caller(self.other).call("KV/Range", key=b"key", keys_only=True).kvs[0].version, 4)

    def test_key_and_election_value_may_exceed_the_default_limits_on_buffers(self):
        self.large = self.large[:65 * MIB]
        relay = self.caller(self.relay)
        relay.call("KV/Put", key=self.large, value=b"value")
        self.assertEqual(relay.call("KV/Range", key=self.large).kvs[0].value, b"value")
        self.assertEqual(relay.call("KV/DeleteRange", key=self.large).deleted, 1)
        relay.call("Election/Campaign", name=b"e", value=self.large)
        self.assert_same(relay.call("Election/Leader", name=b"e").kv.value, self.large)

    def test_largest_value_reaches_a_new_member_in_a_snapshot(self):
        self.put(self.relay, self.large)
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={self.relay.address}")
        first, second = self.cluster(TROUPE, "restored", 2)
        first.initial_cluster = None
        self.ctl("snapshot", "restore", "saved.db", *member_flags(first))
        self.start(first)
        self.caller(first).call("Cluster/MemberAdd", peerURLs=[second.peer_url])
        second.arguments.append("--initial-cluster-state=existing")
        self.start(second)
        second.wait_for_snapshot()
        self.assert_same(self.value(second), self.large)


class SmallLimits(LimitCase):
    def test_counts_and_lengths(self):
        self.serve("--enable-v2", shared=["--client-io-threads=64"])
        deepest = self.relay
        for _ in range(7):
            deepest = self.relay_of(deepest)
        for server in (self.follower, deepest):
            caller = self.caller(server)
            puts = [{"request_put": {"key": b"%d" % number}} for number in range(129)]
            events = self.watch(server, key=b"127")
            caller.call("KV/Txn", compare=[{"key": b"absent"}] * 128, success=puts[:128], failure=puts[:128])
            self.assertEqual(next(events).kv.key, b"127")
            self.assertIn("too many operations", caller.status("KV/Txn", success=puts))
            lease = caller.call("Lease/LeaseGrant", TTL=9_000_000_000).ID
            self.assertEqual(caller.call("Lease/LeaseKeepAlive", ID=lease).TTL, 9_000_000_000)
            self.assertIn("too large lease TTL", caller.status("Lease/LeaseGrant", TTL=9_000_000_001))
            self.assertEqual(self.post(server, {f"x-{number}": "1" for number in range(253)}), 200)
            self.assertEqual(self.post(server, {f"x-{number}": "1" for number in range(254)}), 431)
            self.assertEqual(self.post(server, {"x-large": "1" * 65_000}), 200)
            self.assertEqual(self.post(server, {"x-large": "1" * 65_536}), 431)

        path = ("/" + "p" * 63) * 64
        request = urllib.request.Request(f"{self.follower.url}/v2/keys{path}", b"value=1", method="PUT")
        with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as response:
            self.assertEqual(response.status, 201)

        root = self.caller(deepest).enable_auth()
        root.call("Auth/UserAdd", name="long", password="p" * 72)
        self.assertTrue(self.caller(deepest).login("long", "p" * 72).token)
        self.assertNotEqual(root.status("Auth/UserAdd", name="longer", password="p" * 73), OK)
        self.ctl("member", "update", self.other.name, "--leader-priority=4294967295", f"--endpoints={deepest.address}",
                 f"--user=root:{auth_client.password_of('root')}")

    @staticmethod
    def post(server, headers):
        """Returns the status of a range as JSON. http.client adds three fields to `headers`."""
        with contextlib.closing(http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)) as connection:
            connection.request("POST", "/v3/kv/range", b'{"key":"YQ=="}', headers)
            return connection.getresponse().status


class LargeLimits(LimitCase):
    def test_backup_flags(self):
        self.serve()
        self.put(self.leader, b"value")
        keys = [subprocess.run(["age-keygen"], capture_output=True, text=True, check=True).stdout for _ in range(1000)]
        (self.home / "public").write_text("\n".join(re.search(r"age1\w+", key)[0] for key in keys))
        (self.home / "key").write_text(keys[-1])
        recorder = self.record([self.relay], "--interval=1h", f"--encrypt-to={self.home / 'public'}")
        recorder.wait_for_log("stored a base")
        recorder.kill()
        restored = self.restored("--identity=key", f"--bump-revision={1 << 60}", "--mark-compacted")
        self.assertEqual(self.value(restored), b"value")
        self.assertGreater(self.put(restored, b"next"), 1 << 60)

    def test_streams_of_one_connection(self):
        self.serve(PATIENT, relay_flags=["--memory-budget-bytes=2G"])
        self.caller(self.leader).call("Election/Campaign", name=b"e")
        watch = ("/etcdserverpb.Watch/Watch", new_request("Watch/Watch", create_request={"key": b"key"}))
        observe = ("/v3electionpb.Election/Observe", new_request("Election/Observe", name=b"e"))
        for server, (path, request), count in ((self.other, watch, 20_000), (self.relay, watch, 20_000),
                                               (self.relay, observe, 16_000)):
            with self.subTest(server=server.name, path=path):
                streams = self.streams(server)
                for number in range(count):
                    streams.open(2 * number + 1, path)
                    streams.send(2 * number + 1, [request.SerializeToString()])
                    streams.wait_for(number - 500)
                streams.wait_for(count)
                self.assertEqual((streams.responses, streams.ended), (count, []))

    def test_watches_of_one_member(self):
        self.serve(PATIENT)
        streams = self.streams(self.follower)
        self.relay.kill()
        streams.open(1, "/etcdserverpb.Watch/Watch")
        # A WatchRequest whose create_request has a key of 7 bytes.
        create = b"\x0a\x09\x0a\x07%07d"
        for first in range(0, 4_000_000, 1000):
            streams.send(1, [create % number for number in range(first, first + 1000)])
            streams.wait_for(first - 4000)
        streams.wait_for(4_000_000)
        self.assertFalse(API.WatchResponse.FromString(streams.last).canceled)
        self.caller(self.leader).call("KV/Put", key=b"3999999")
        streams.wait_for(4_000_001)
        self.assertEqual(API.WatchResponse.FromString(streams.last).events[0].kv.key, b"3999999")
        streams.send(1, [create % 4_000_000])
        streams.wait_for(4_000_002)
        self.assertIn("too many watches", API.WatchResponse.FromString(streams.last).cancel_reason)

    def test_keys_that_one_request_reads_and_deletes(self):
        self.serve(PATIENT, "--max-txn-ops=10000")
        leader, relay = self.caller(self.leader), self.caller(self.relay)
        # An element of TxnRequest.success that puts a key of 7 bytes.
        put = b"\x12\x0b\x12\x09\x0a\x07%07d"
        for first in range(0, 5_000_000, 10_000):
            txn = b"".join(put % number for number in range(first, first + 10_000))
            self.assertEqual(leader.send_bytes("KV/Txn", txn).status, OK)
        leader.call("KV/Put", key=b"5000000")
        most, too_many = ({"key": b"0", "range_end": end} for end in (b"5", b"6"))
        exists = {"target": "VERSION", "result": "GREATER", "version": 0}
        self.assertTrue(relay.call("KV/Txn", compare=[most | exists]).succeeded)
        self.assertIn("max-txn-read-keys", relay.status("KV/Txn", compare=[too_many | exists]))
        self.assertIn("INVALID_ARGUMENT", relay.status("KV/DeleteRange", **too_many))
        # The delete can time out for its client and still be applied.
        self.assertRegex(relay.status("KV/DeleteRange", **most), "^OK|timed out")
        for member in self.members:
            send = self.caller(member).send
            wait_until(lambda send=send: (got := send("KV/Range", **too_many, count_only=True).response)
                       and got.count == 1, self.members.log_tail, 15 * PATIENCE_SECONDS)

    def test_bytes_that_one_request_reads_and_returns(self):
        self.serve_large(128 * MIB)
        value = bytes(128 * MIB - 128)
        leader, relay = self.caller(self.leader), self.caller(self.relay)
        for number in range(4):
            leader.call("KV/Put", key=b"%02d" % number, value=value)
        differs = {"key": b"00", "target": "VALUE", "result": "NOT_EQUAL", "value": b"other"}
        self.assertTrue(relay.call("KV/Txn", compare=[differs] * 32).succeeded)
        self.assertIn("max-txn-read-bytes", relay.status("KV/Txn", compare=[differs] * 33))
        read = {"request_range": {"key": b"00"}}
        self.assertIn("max-response-bytes", relay.status("KV/Txn", success=[read] * 17))
        # About 1 KB below the limit. The response is not parsed, to save memory.
        with contextlib.closing(etcd_api.Client(self.relay.address)) as client:
            answer = client.call("KV/Txn", API.TxnRequest(success=[read] * 16).SerializeToString(), 600)
        self.assertEqual((answer.code, answer.text), (OK, ""))
        self.assertGreater(len(answer.payload), 16 * len(value))
        del answer
        watches = [self.watch(server, key=b"00", range_end=b"04", prev_kv=True) for server in (self.other, self.relay)]
        leader.call("KV/DeleteRange", key=b"00", range_end=b"04")
        for events in watches:
            sizes = [len(next(events).prev_kv.value) for _ in range(4)]
            self.assertEqual([*sizes[:2], sizes[3]], [len(value), len(value), 0])


if __name__ == "__main__":
    main()
