#!/usr/bin/env python3
"""Require-leader calls on real processes, over gRPC and the JSON gateway.

Usage: require_leader_test.py SERVER [unittest arguments]
"""

import concurrent.futures
import json
import pathlib
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))

from deadlines import PATIENCE_SECONDS
from etcd_api import EtcdApi, grpc
from server_process import founding, wait_until

METADATA = (("hasleader", "true"),)
QUICK = ["--heartbeat-interval=20", "--election-timeout=200"]
NO_LEADER = "etcdserver: no leader"
STREAMS = ("watch", "keepalive", "observe")


def serves_metrics(server):
    try:
        server.metric("etcd_server_has_leader")
        return True
    except OSError:
        return False


class RequireLeader(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-require-leader-"))
        self.member, self.second, _ = founding(3, SERVER, directory, QUICK)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(16))
        self.addCleanup(self.member.kill)
        self.addCleanup(self.second.kill)
        self.channel = self.enterContext(grpc.insecure_channel(self.member.address))

    def start_without_quorum(self):
        self.member.start()
        wait_until(lambda: serves_metrics(self.member), "the client port")

    def grpc_call(self, path, request):
        """The status text of the call's first response; empty if it succeeded."""
        # On the wire every kind of call is a stream.
        call = self.channel.stream_stream(path)(
            iter([request.SerializeToString()]), metadata=METADATA, timeout=PATIENCE_SECONDS
        )
        try:
            next(call)
            return ""
        except grpc.RpcError as error:
            return error.details()
        finally:
            call.cancel()

    def gateway_call(self, path, body):
        request = urllib.request.Request(
            f"http://{self.member.address}{path}", json.dumps(body).encode(), {"Grpc-Metadata-hasleader": "true"}
        )
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as response:
                first = json.loads(response.readline())
        except urllib.error.HTTPError as error:
            first = json.loads(error.read())
        return (first["error"] if isinstance(first.get("error"), dict) else first).get("message", "")

    def start_calls(self):
        """One call of each kind; name -> future of its status text."""
        watch = API.WatchRequest(create_request=API.WatchCreateRequest(key=b"a"))
        over_grpc = {
            "/etcdserverpb.KV/Range": API.RangeRequest(key=b"a"),
            "/etcdserverpb.KV/Put": API.PutRequest(key=b"a", value=b"1"),
            "/etcdserverpb.Watch/Watch": watch,
            "/etcdserverpb.Lease/LeaseKeepAlive": API.LeaseKeepAliveRequest(ID=7),
            "/etcdserverpb.Lease/LeaseTimeToLive": API.LeaseTimeToLiveRequest(ID=7),
            "/v3lockpb.Lock/Lock": API.v3lockpb.LockRequest(name=b"lock"),
            "/v3electionpb.Election/Campaign": API.v3electionpb.CampaignRequest(name=b"vote", value=b"me"),
            "/v3electionpb.Election/Observe": API.v3electionpb.LeaderRequest(name=b"vote"),
        }
        over_gateway = {"/v3/kv/put": {"key": "Yg=="}, "/v3/watch": {"create_request": {"key": "Yg=="}}}
        calls = {path: self.pool.submit(self.grpc_call, path, body) for path, body in over_grpc.items()}
        return calls | {path: self.pool.submit(self.gateway_call, path, body) for path, body in over_gateway.items()}

    def assert_results(self, calls, text):
        self.assertEqual({name: call.result() for name, call in calls.items()}, dict.fromkeys(calls, text))

    def test_starting_member_holds_calls_until_a_leader_is_elected(self):
        self.member.arguments = ["--heartbeat-interval=20", "--election-timeout=30000"]
        self.second.arguments = []  # with QUICK it would step down on a loaded machine
        self.start_without_quorum()
        calls = self.start_calls()
        wait_until(lambda: self.member.metric("grpc_server_started_total") >= len(calls), "all calls to arrive")
        self.second.start()
        self.assert_results(calls, "")

    def test_member_without_quorum_refuses_after_the_election_timeout(self):
        self.start_without_quorum()
        for _ in range(2):
            calls = self.start_calls()
            # Until the member has had a leader, streams get a status that clientv3 retries.
            streams = {name: calls.pop(name) for name in list(calls) if name.lower().endswith(STREAMS)}
            self.assert_results(streams, "there is no connection available")
            self.assert_results(calls, NO_LEADER)
        self.assertIn("rejected client requests: no leader", self.member.log_path.read_text())


if __name__ == "__main__":
    SERVER = str(pathlib.Path(sys.argv.pop(1)).resolve())
    API = EtcdApi()
    unittest.main()
