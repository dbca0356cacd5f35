"""A gateway call that the server ends says so in its last line. Usage: stream_end_test.py TROUPE"""

import http.client
import json
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "support"))
from auth_client import Caller
from deadlines import PATIENCE_SECONDS
from server_process import Server, wait_until

WATCH = '{"create_request":{"key":"aw=="}}'
STOPPED = {"code": 14, "message": "etcdserver: server stopped"}
ELSEWHERE = {"code": 14, "message": "there is no connection available"}


class StreamEnd(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-stream-end-"))
        self.server = self.enterContext(Server(TROUPE, directory))

    def curl(self, version, path, body):
        process = self.enterContext(subprocess.Popen(
            ["curl", "-sN", "--noproxy", "*", "--max-time", "60", version, "-d", body, self.server.url + path],
            stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def test_sigterm_ends_streams_and_waits_with_an_error(self):
        caller = self.enterContext(Caller(self.server))
        caller.call("Lock/Lock", name=b"l")
        caller.call("Election/Campaign", name=b"e")
        calls = []
        for version in ("--http1.1", "--http2-prior-knowledge"):
            for path, body in (("/v3/watch", WATCH), ("/v3/election/observe", '{"name":"ZQ=="}')):
                stream = self.curl(version, path, body)
                self.assertIn("result", json.loads(stream.stdout.readline()))
                calls.append((stream, [{"error": STOPPED}]))
            # The drain may begin before the waiter's key is deleted.
            calls.append((self.curl(version, "/v3/lock/lock", '{"name":"bA=="}'), [ELSEWHERE, STOPPED]))
        wait_until(lambda: caller.call("KV/Range", key=b"l/", range_end=b"l0").count == 3, "two waiters")
        self.server.signal(signal.SIGTERM)
        for process, expected in calls:
            with self.subTest(process.args):
                self.assertIn(json.loads(process.stdout.read()), expected)
                self.assertEqual(process.wait(), 0)
        self.assertEqual(self.server.wait_end(), 0)

    def test_a_watch_whose_client_closes_its_sending_side_is_canceled(self):
        connection = self.enterContext(closing(http.client.HTTPConnection(self.server.address,
                                                                          timeout=PATIENCE_SECONDS)))
        connection.request("POST", "/v3/watch", WATCH)
        response = connection.getresponse()
        response.readline()
        connection.sock.shutdown(socket.SHUT_WR)
        self.assertEqual(response.read(), b'{"error":{"code":1,"message":"context canceled"}}\n')


if __name__ == "__main__":
    TROUPE = sys.argv.pop(1)
    unittest.main()
