"""The log lines and byte counters of the client port. Usage: client_log_test.py TROUPE"""

import json
import os
import pathlib
import socket
import sys
import tempfile
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from server_process import Server, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
API = EtcdApi()


class ClientLog(unittest.TestCase):
    def start(self, *flags, command=(BINARY,)):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-client-log-"))
        self.server = self.enterContext(Server(command, directory, flags))

    def connect(self):
        host, port = self.server.address.split(":")
        return self.enterContext(socket.create_connection((host, int(port)), PATIENCE_SECONDS))

    def put(self, value):
        client = Client(self.server.address)
        self.addCleanup(client.close)
        self.assertTrue(client.call("KV/Put", API.PutRequest(key=b"k", value=value).SerializeToString()).ok)

    def logged(self, text):
        """Waits for a line that contains `text`, and returns its fields."""
        def lines():
            return [line for line in self.server.log_path.read_text().split("\n")[:-1] if text in line]

        wait_until(lines, lambda: f"{text} in\n{self.server.log_tail()}")
        return json.loads(lines()[0])

    def test_logs_a_rejected_connection_with_its_address_and_cause(self):
        self.start()
        connection = self.connect()
        connection.sendall(b"\x16\x03\x01\x00\x05hello")
        line = self.logged("rejected connection on client endpoint")
        self.assertEqual(line["remote-addr"], f"127.0.0.1:{connection.getsockname()[1]}")
        self.assertIn("TLS handshake", line["error"])

    def test_logs_when_it_runs_out_of_file_descriptors(self):
        self.start("--client-io-threads=1", command=["prlimit", "--nofile=200", BINARY])
        for _ in range(101):
            self.connect()
        self.assertEqual(self.logged("too many open files")["limit"], 100)

    def test_logs_slow_requests_without_their_values(self):
        self.start("--warning-unary-request-duration", "1us")
        self.put(b"secret" * 100)
        line = self.logged("/etcdserverpb.KV/Put")
        self.assertEqual(line["msg"], "request stats")
        self.assertEqual(line["request size"], 606)
        self.assertRegex(line["remote"], r"^127\.0\.0\.1:\d+$")
        self.assertIn("time spent", line)
        self.assertEqual(line["request content"], 'key:"k" value_size:600')
        txn = {"compare": [{"target": "VALUE", "key": "YQ==", "value": "c2VjcmV0"}],
               "success": [{"request_put": {"key": "Yg==", "value": "c2VjcmV0"}}],
               "failure": [{"request_range": {"key": "Yw==", "range_end": "ZA=="}}]}
        urllib.request.urlopen(f"{self.server.url}/v3/kv/txn", json.dumps(txn).encode(), 20).close()
        self.assertEqual(self.logged("/etcdserverpb.KV/Txn")["request content"],
                         'compare:<key:"a"> success:<request_put:<key:"b" value_size:6>> '
                         'failure:<request_range:<key:"c" range_end:"d">>')
        urllib.request.urlopen(f"http://{self.server.address}/v3/kv/range", b'{"key":"aw=="}', 20).close()
        self.assertGreater(self.logged("/etcdserverpb.KV/Range")["response size"], 600)
        self.assertNotIn("secret", self.server.log_path.read_text())

    def test_only_grpc_traffic_counts_as_grpc_bytes(self):
        self.start()
        received, sent = (f"etcd_network_client_grpc_{way}_bytes_total" for way in ("received", "sent"))
        self.assertEqual([self.server.metric(name) for name in (received, sent) * 2], [0] * 4)
        self.put(b"v" * 10_000)
        self.assertGreater(self.server.metric(received), 10_000)
        self.assertGreater(self.server.metric(sent), 0)


if __name__ == "__main__":
    unittest.main()
