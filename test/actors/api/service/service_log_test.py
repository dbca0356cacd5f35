#!/usr/bin/env python3
"""Log lines about leases, ReadIndex and /health. Usage: service_log_test.py SERVER [unittest arguments]"""

import concurrent.futures
import json
import pathlib
import signal
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))

from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from server_process import Server, founding, wait_until

QUICK = ["--heartbeat-interval=20", "--election-timeout=200", "--log-format=json"]


def lines(server, message):
    complete = server.log_path.read_text().split("\n")[:-1]
    return [json.loads(line) for line in complete if f'"msg":{json.dumps(message)}' in line]


def wait_for_line(server, message):
    wait_until(lambda: lines(server, message), lambda: f"a line '{message}'\n{server.log_tail()}")
    return lines(server, message)[0]


class ServiceLog(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-service-log-"))

    def connect(self, server):
        self.client = Client(server.address)
        self.addCleanup(self.client.close)

    def call(self, method, request):
        answer = self.client.call(method, request.SerializeToString())
        self.assertTrue(answer.ok, answer)

    def assert_unhealthy(self, server):
        with self.assertRaises(urllib.error.HTTPError) as failure:
            urllib.request.urlopen(f"http://{server.address}/health", timeout=PATIENCE_SECONDS)
        failure.exception.close()

    def test_logs_failed_revocations_lease_takeover_and_bulk_expiry(self):
        server = self.enterContext(Server(SERVER, self.directory, QUICK))
        self.connect(server)
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            grants = [API.LeaseGrantRequest(ID=lease, TTL=3) for lease in range(1, 151)]
            list(pool.map(lambda grant: self.call("Lease/LeaseGrant", grant), grants))
        self.call("Maintenance/Alarm", API.AlarmRequest(action="ACTIVATE", alarm="CORRUPT"))
        self.assertRegex(wait_for_line(server, "failed to revoke lease")["lease-id"], "^0{14}[0-9a-f]{2}$")
        self.assert_unhealthy(server)
        self.assertEqual(wait_for_line(server, "serving /health false due to an alarm")["alarm"], "CORRUPT")
        self.assertLess(len(server.log_path.read_text().splitlines()), 150, "no line per lease")

        # A new leader gives all leases the same deadline.
        server.kill()
        server.start()
        server.wait_ready()
        takeover = "took over lease expiry as leader; leases are extended"
        wait_until(lambda: [line["leases"] for line in lines(server, takeover)] == [0, 150], "a second takeover")
        self.connect(server)
        self.call("Maintenance/Alarm", API.AlarmRequest(action="DEACTIVATE", alarm="CORRUPT"))
        line = wait_for_line(server, "revoked expired leases")
        self.assertEqual((line["level"], line["expired"] + line["remaining"]), ("info", 150))

    def test_reads_writes_and_health_without_a_leader(self):
        members = founding(2, SERVER, self.directory, ["--election-timeout=1250", "--log-format=json"])
        self.enterContext(members)
        leader, follower = members.leader_first()
        follower.signal(signal.SIGSTOP)
        wait_for_line(leader, "stopped lease expiry: no longer leader")
        wait_until(lambda: not leader.metric("etcd_server_has_leader"), "the leader to step down")
        self.assert_unhealthy(leader)
        wait_for_line(leader, "serving /health false; no leader")
        self.connect(leader)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            grpc_put = pool.submit(self.client.call, "KV/Put", API.PutRequest(key=b"a").SerializeToString())
            http_put = pool.submit(urllib.request.urlopen, f"{leader.url}/v3/kv/put", b'{"key":"YQ=="}', 60)
            read = self.client.call("KV/Range", API.RangeRequest(key=b"a").SerializeToString())
        for answer in (read, grpc_put.result()):
            self.assertEqual(answer[:2], ("UNAVAILABLE", "there is no connection available"))
        with http_put.exception() as response:
            self.assertEqual((response.code, json.load(response)["code"]), (503, 14))
        wait_for_line(leader, "cannot reach a leader; sending the calls that need one to other members")


if __name__ == "__main__":
    SERVER = str(pathlib.Path(sys.argv.pop(1)).resolve())
    API = EtcdApi()
    unittest.main()
