"""A real member serves other calls while lists keep its readers busy.

Usage: fair_service_test.py TROUPE
"""

import signal
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller
from etcd_api import Client, EtcdApi
from server_process import Server

API = EtcdApi()
BINARY = sys.argv.pop(1)
KEYS, OPS_PER_TXN, LISTS = 5000, 125, 200


class FairService(unittest.TestCase):
    def test_renewals_progress_health_and_small_lists_pass_a_backlog_of_lists(self):
        self.server = Server(BINARY, self.enterContext(tempfile.TemporaryDirectory()))
        other = self.enterContext(Caller(self.enterContext(self.server)))
        for first in range(0, KEYS, OPS_PER_TXN):
            other.call("KV/Txn", success=[{"request_put": {"key": b"k%04d" % (first + i)}} for i in range(OPS_PER_TXN)])
        lease = other.call("Lease/LeaseGrant", TTL=600).ID
        lister = Client(self.server.address)
        self.addCleanup(lister.close)

        def start(method, *requests):
            return lister.stream(method, (request.SerializeToString() for request in requests))

        # Together these sort 125 million keys. The member stops long before it has finished.
        scan = {"key": b"k", "range_end": b"l", "sort_order": "DESCEND", "limit": 1}
        heavy = API.TxnRequest(success=[{"request_range": scan}] * OPS_PER_TXN)
        lists = [start("KV/Txn", heavy) for _ in range(LISTS)]

        # These three even share the lister's connection.
        renewal = start("Lease/LeaseKeepAlive", API.LeaseKeepAliveRequest(ID=lease))
        self.assertEqual(API.LeaseKeepAliveResponse.FromString(next(renewal)).TTL, 600)
        watch = start(
            "Watch/Watch", API.WatchRequest(create_request={"key": b"k"}), API.WatchRequest(progress_request={})
        )
        self.assertEqual([API.WatchResponse.FromString(next(watch)).watch_id for _ in range(2)], [0, -1])
        self.assertTrue(lister.call("KV/Range", API.RangeRequest(key=b"/registry/health").SerializeToString()).ok)
        with urllib.request.urlopen(f"http://{self.server.address}/readyz") as page:
            self.assertEqual(page.status, 200)
        self.assertEqual(len(other.call("KV/Range", key=b"k0000", range_end=b"k0010").kvs), 10)

        self.assertLess(self.server.metric("etcd_mvcc_range_total"), LISTS * OPS_PER_TXN / 2)
        self.assertFalse(lists[-1].done(), "the lists were refused")
        lister.close()
        self.server.signal(signal.SIGTERM)
        self.assertEqual(self.server.wait_end(), 0, "the member must stop cleanly with suspended reads")


if __name__ == "__main__":
    unittest.main()
