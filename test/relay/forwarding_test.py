"""A relay forwards unary and streaming calls with their errors, cancellations and flow control."""

import concurrent.futures
import hashlib
import unittest

from relay_case import RelayCase

# isort: split
from auth_client import API, new_request
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from raw_grpc import RawCall
from server_process import wait_until

MIB = 1 << 20


class Forwarding(RelayCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.member()
        self.subject = self.ready_relay("relay", [self.cluster], "--memory-budget-bytes=64M")
        self.direct, self.relayed = self.connect(self.cluster), self.connect(self.subject)
        self.client = Client(self.subject.address)
        self.addCleanup(self.client.close)

    def test_errors_keep_their_code_and_text(self):
        for method, fields in [
            ("KV/Put", {}),
            ("KV/Put", {"key": b"k", "lease": 7}),
            ("KV/Put", {"key": b"k", "value": bytes(1_600_000)}),
            ("KV/Range", {"key": b"k", "revision": 99}),
            ("KV/RangeStream", {"key": b"k", "sort_target": "VALUE", "sort_order": "DESCEND"}),
            ("Election/Leader", {"name": b"e"}),
            ("Auth/Authenticate", {"name": "root"}),
        ]:
            expected = self.direct.status(method, **fields)
            self.assertRegex(expected, "etcdserver: |election: |RangeStream")
            self.assertEqual(self.relayed.status(method, **fields), expected)
        self.assertEqual(self.relayed.over_gateway().status("KV/Put"), self.direct.status("KV/Put"))
        self.assertEqual(self.subject.metric(r'grpc_server_handled_total(?={[^}]*"OutOfRange")'), 1)

    def test_cancellation_and_deadline_end_the_upstream_call(self):
        def contenders():
            return self.direct.call("KV/Range", key=b"lock/", range_end=b"lock0").count

        for lease in 1, 2:
            self.relayed.call("Lease/LeaseGrant", ID=lease, TTL=3600)
        self.relayed.call("Lock/Lock", name=b"lock", lease=1)
        second = new_request("Lock/Lock", name=b"lock", lease=2).SerializeToString()
        waiting = self.relayed.begin("Lock/Lock", second)
        wait_until(lambda: contenders() == 2, "the second lock waits")
        waiting.cancel()
        wait_until(lambda: contenders() == 1, "the canceled lock is removed")
        self.assertEqual(self.client.call("/v3lockpb.Lock/Lock", second, timeout=0.2).code, "DEADLINE_EXCEEDED")
        wait_until(lambda: self.subject.metric("troupe_relay_forwarded_calls") == 0, "no call is open")

    def test_observe_streams_each_proclamation(self):
        self.relayed.call("Lease/LeaseGrant", ID=1, TTL=3600)
        leader = self.relayed.call("Election/Campaign", name=b"e", lease=1, value=b"first").leader
        stream = self.relayed.begin("Election/Observe", new_request("Election/Observe", name=b"e").SerializeToString())
        self.assertEqual(API.v3electionpb.LeaderResponse.FromString(next(stream)).kv.value, b"first")
        self.relayed.call("Election/Proclaim", leader=leader, value=b"second")
        self.assertEqual(self.relayed.finish("Election/Observe", stream).response.kv.value, b"second")

    def test_pipelined_keep_alives_are_all_answered(self):
        self.relayed.call("Lease/LeaseGrant", ID=1, TTL=3600)
        count = 3000
        request = API.LeaseKeepAliveRequest(ID=1).SerializeToString()
        responses = self.client.stream("Lease/LeaseKeepAlive", iter([request] * count), timeout=2 * PATIENCE_SECONDS)
        self.assertEqual(sum(API.LeaseKeepAliveResponse.FromString(each).ID for each in responses), count)

    def test_large_responses_wait_for_their_readers(self):
        for number in range(64):
            self.direct.call("KV/Put", key=b"big/%d" % number, value=hashlib.shake_128(b"%d" % number).digest(MIB))
        wait_until(lambda: self.subject.metric("troupe_relay_upstream_events_total") == 64, "the relay has the events")
        sent = "etcd_network_client_grpc_sent_bytes_total"
        before = self.cluster.metric(sent)
        stalled = RawCall(self.subject.address, "Maintenance/Snapshot", b"")
        self.addCleanup(stalled.close)
        wait_until(lambda: self.subject.metric("troupe_client_unsent_bytes") > 0, "the snapshot has begun")
        # A second snapshot completes in the time in which the stalled one could have.
        parts = self.client.stream("Maintenance/Snapshot", iter([b""]), timeout=2 * PATIENCE_SECONDS)
        size = sum(len(API.SnapshotResponse.FromString(part).blob) for part in parts)
        self.assertGreater(size, 64 * MIB)
        self.assertLess(self.cluster.metric(sent) - before, size * 1.5)

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            lists = pool.map(lambda _: self.relayed.call("KV/Range", key=b"big/1", range_end=b"big/2").count, range(16))
            self.assertEqual(list(lists), [11] * 16)

    def test_member_list_names_the_members_unless_the_relay_advertises_urls(self):
        def client_urls(caller):
            return [list(member.clientURLs) for member in caller.call("Cluster/MemberList").members]

        self.assertEqual(client_urls(self.relayed), [[self.cluster.url]])
        advertising = self.ready_relay("advertising", [self.cluster], "--advertise-client-urls=http://a:1,http://b:2")
        self.assertEqual(client_urls(self.connect(advertising)), [["http://a:1", "http://b:2"]])


if __name__ == "__main__":
    unittest.main()
