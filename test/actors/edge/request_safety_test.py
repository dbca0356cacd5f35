"""Stalled and abandoned writes, refused logins, sorted streams and revoked roles, checked on the wire.

Usage: request_safety_test.py TROUPE
"""

import collections
import contextlib
import struct
import sys
import time
import unittest
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("support", "faults")]
import namespaces

namespaces.enter()  # runs the script again, so it must come before tls_case consumes the argument

import raw_grpc
from auth_client import CHEAP_HASHES, DENIED, OK, Caller, password_of
from cluster import Cluster, Timing
from network import HOST, Network
from raw_grpc import DATA, END_STREAM, RST_STREAM, SETTINGS, WINDOW_UPDATE, frame
from server_process import founding, wait_until
from tls_case import API, BINARY, TlsCase

CANCEL, INITIAL_WINDOW_SIZE, ACK = 8, 4, 1
DEFAULT_WINDOW_BYTES, MAX_FRAME_BYTES = 65535, 16384
LOGIN = API.AuthenticateRequest(name="root", password=password_of("root")).SerializeToString()
# clientv3 ends its watches for good if a login fails with another code, or with one of etcd's error texts.
RETRIED_LOGIN = "^UNAVAILABLE login failed"


def abandon_calls(connection, method, request, count):
    """Sends `count` calls within the flow-control windows, and resets each stream once its request is sent."""
    message = struct.pack(">BI", 0, len(request)) + request
    stream_window, credit = DEFAULT_WINDOW_BYTES, collections.Counter({0: DEFAULT_WINDOW_BYTES})
    refused = set()
    connection.sendall(raw_grpc.PREFACE + frame(SETTINGS, 0, 0))
    with connection.makefile("rb") as frames:
        for stream in range(1, 2 * count, 2):
            connection.sendall(raw_grpc.headers_frame(stream, method))
            rest = memoryview(message)
            while rest and stream not in refused:
                if (size := min(len(rest), MAX_FRAME_BYTES, credit[0], stream_window + credit[stream])) > 0:
                    connection.sendall(frame(DATA, END_STREAM if size == len(rest) else 0, stream, rest[:size]))
                    credit.subtract({0: size, stream: size})
                    rest = rest[size:]
                    continue
                length, kind, flags, target = struct.unpack(">IBBI", b"\0" + frames.read(9))
                payload = frames.read(length)
                if kind == WINDOW_UPDATE:
                    credit[target] += int.from_bytes(payload, "big")
                elif kind == RST_STREAM:
                    refused.add(target)
                elif kind == SETTINGS and not flags & ACK:
                    stream_window = dict(struct.iter_unpack(">HI", payload)).get(INITIAL_WINDOW_SIZE, stream_window)
                    connection.sendall(frame(SETTINGS, ACK, 0))
            connection.sendall(frame(RST_STREAM, 0, stream, struct.pack(">I", CANCEL)))


class RequestSafety(TlsCase):
    def start_plaintext(self, *flags):
        self.server.arguments = list(flags)
        return self.enterContext(Caller(self.enterContext(self.server)))

    def test_a_stalled_write_is_reset_with_a_code_that_clientv3_does_not_retry(self):
        caller = self.start_plaintext("--memory-budget-bytes=64M")
        for number in range(8):
            caller.call("KV/Put", key=b"big/%d" % number, value=bytes(1_000_000))
        calls = {}
        for key in (b"n0", b"n1", b"n2"):
            txn = API.TxnRequest(success=[{"request_put": {"key": key}},
                                          {"request_range": {"key": b"big/", "range_end": b"big0"}}])
            calls[key] = raw_grpc.RawCall(self.server.address, "KV/Txn", txn.SerializeToString())
            self.addCleanup(calls[key].close)
        for call in calls.values():
            call.half_close()
        self.logged("reset stream of slow client")
        resets = set()
        for key, call in calls.items():
            call.read_on()
            try:
                call.next()
            except raw_grpc.StreamEnded as ended:
                if ended.code is None:  # refused with a status, because the other responses filled the budget
                    continue
                resets.add(ended.code)
            self.assertEqual(caller.call("KV/Range", key=key).kvs[0].version, 1)
        self.assertEqual(resets, {raw_grpc.INTERNAL_ERROR})

    def test_a_login_without_a_leader_can_be_retried(self):
        members = self.enterContext(founding(3, BINARY, self.directory, [CHEAP_HASHES]))
        first, *others = members
        with Caller(first) as caller:
            caller.enable_auth()
        members.kill()
        first.start()
        wait_until(lambda: first.polled_metric("process_start_time_seconds"), first.log_tail)
        caller = self.enterContext(Caller(first))
        self.assertRegex(caller.send_bytes("Auth/Authenticate", LOGIN).status,
                         RETRIED_LOGIN + "|^UNAVAILABLE there is no connection available")  # on a slow machine
        for member in others:
            member.start()
        wait_until(lambda: caller.send_bytes("Auth/Authenticate", LOGIN).status == OK, members.log_tail)

    def test_a_login_beyond_the_queue_limit_can_be_retried(self):
        caller = self.start_plaintext("--bcrypt-cost=12")  # hashing must be slower than sending
        caller.enable_auth()
        with contextlib.ExitStack() as cleanup:
            calls = [caller.begin("Auth/Authenticate", LOGIN) for _ in range(1500)]
            for call in calls:
                cleanup.callback(call.cancel)
            refused = wait_until(lambda: [call for call in calls if call.done() and call.details()
                                          and call.code().name != "DEADLINE_EXCEEDED"], "a refusal")
            for call in refused:
                self.assertRegex(caller.finish("Auth/Authenticate", call).status, RETRIED_LOGIN + ".*too many requests")

    def test_abandoned_requests_count_against_the_memory_limit(self):
        self.start_plaintext("--memory-budget-bytes=256M", "--client-io-threads=1")
        slow_to_parse = API.TxnRequest(success=[{"request_put": {"key": b"k"}}]).SerializeToString() * 200_000
        abandon_calls(self.connect(), "KV/Txn", slow_to_parse, 1000)
        self.assertLess(self.peak_kib(), 640 * 1024, "after 1.4 GB of requests")

    def test_range_stream_refuses_a_sort_target_without_an_order(self):
        caller = self.start_plaintext()
        caller.call("KV/Put", key=b"a", value=b"2")
        caller.call("KV/Put", key=b"b", value=b"1")
        keys = {"key": b"a", "range_end": b"c"}
        self.assertEqual([each.key for each in caller.call("KV/Range", **keys, sort_target="VALUE").kvs], [b"b", b"a"])
        self.assertEqual(caller.status("KV/RangeStream", **keys, sort_target="KEY"), OK)
        for target in ("VALUE", "VERSION", "CREATE", "MOD"):
            self.assertRegex(caller.status("KV/RangeStream", **keys, sort_target=target), "^UNIMPLEMENTED", target)

    def test_a_former_root_cannot_add_a_member_through_a_lagging_follower(self):
        network = self.enterContext(contextlib.closing(Network(["m1", "m2", "m3"])))
        command = [BINARY, CHEAP_HASHES, "--strict-reconfig-check=false"]
        cluster = self.enterContext(Cluster(API, command, network, self.directory, Timing(100, 5000)))
        leader, follower = cluster.leader(), cluster.followers()[0]
        root = self.enterContext(Caller(cluster[leader])).enable_auth()
        root.add_user("alice")
        root.call("Auth/UserGrantRole", user="alice", role="root")
        alice = self.enterContext(Caller(cluster[follower])).login("alice")
        alice.call("Auth/UserList")

        network.cut(leader, follower)
        root.call("Auth/UserRevokeRole", name="alice", role="root")
        request = API.MemberAddRequest(peerURLs=[f"http://{HOST}:2380"], isLearner=True)
        call = alice.begin("Cluster/MemberAdd", request.SerializeToString())
        time.sleep(0.3)  # the rest of the partition
        network.heal()
        self.assertEqual(alice.finish("Cluster/MemberAdd", call).status, DENIED)
        self.assertEqual(len(root.call("Cluster/MemberList").members), 3)


if __name__ == "__main__":
    unittest.main()
