"""Peer connections that work in one direction only, and a pause of all members at once.

Usage: peer_links_test.py TROUPE
"""

import contextlib
import signal
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import grpc
import namespaces
from cluster import PEER_PORT, Cluster, Timing
from deadlines import PATIENCE_SECONDS
from etcd_api import EtcdApi
from network import Network
from server_process import wait_until


class PeerLinks(unittest.TestCase):
    def setUp(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.api = EtcdApi()
        self.network = self.enterContext(contextlib.closing(Network(["m1", "m2", "m3"])))
        self.cluster = self.enterContext(Cluster(self.api, [sys.argv[1]], self.network, directory, Timing(100, 1000)))

    def put(self, name):
        return self.cluster.call(name, "KV/Put", self.api.PutRequest(key=b"k"), 30).ok

    def test_a_follower_that_cannot_dial_out_ends_its_watches_and_recovers(self):
        leader, follower = self.cluster.leader(), self.cluster.followers()[0]
        channel = self.enterContext(grpc.insecure_channel(self.cluster[follower].address))
        request = self.api.WatchRequest(create_request={"key": b"k"}).SerializeToString()
        watch = channel.stream_stream("/etcdserverpb.Watch/Watch")
        responses = watch(iter([request]), timeout=PATIENCE_SECONDS, metadata=[("hasleader", "true")])
        next(responses)

        self.network.block(follower, "dport", PEER_PORT)
        self.assertTrue(all(self.put(leader) for _ in range(100)))
        with self.assertRaises(grpc.RpcError) as ended:
            list(responses)
        self.assertEqual(ended.exception.details(), "etcdserver: no leader")

        self.network.heal()
        wait_until(lambda: self.put(follower), self.cluster.log_tails)

    def test_a_pause_of_all_members_closes_no_connection(self):
        members = self.cluster.members.values()
        wait_until(lambda: all(each.metric("etcd_network_active_peers") == 2 for each in members), "all links")
        for each in members:
            each.signal(signal.SIGSTOP)
        time.sleep(3.5)  # longer than both ends of a connection tolerate silence
        for each in members:
            each.signal(signal.SIGCONT)
        self.assertTrue(all(self.put(name) for name in self.cluster.names))
        self.assertEqual([each.metric("etcd_network_disconnected_peers_total") for each in members], [0, 0, 0])


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(argv=sys.argv[:1])
