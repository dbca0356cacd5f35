"""A current watcher gets one revision per response, and one that catches up gets several.

Usage: revisions_test.py TROUPE
"""

import base64
import http.client
import json
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from auth_client import API, Caller
from deadlines import PATIENCE_SECONDS
from raw_grpc import RawWatch
from relay_process import GrpcProxy
from server_process import Server


def grpc_responses(watch):
    """Yields the header's revision and the events' revisions of each response."""
    watch.read_on()
    while response := API.WatchResponse.FromString(watch.next()):
        yield response.header.revision, [event.kv.mod_revision for event in response.events]


def json_responses(lines):
    for line in lines:
        result = json.loads(line)["result"]
        yield int(result["header"]["revision"]), [int(event["kv"]["mod_revision"]) for event in result["events"]]


class Revisions(unittest.TestCase):
    def watch(self, server, **fields):
        watch = RawWatch(API, server.address, key=b"a", range_end=b"c", **fields)
        return grpc_responses(self.enterContext(closing(watch)))

    def watch_json(self, server):
        connection = self.enterContext(closing(http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)))
        keys = {"key": base64.b64encode(b"a").decode(), "range_end": base64.b64encode(b"c").decode()}
        connection.request("POST", "/v3/watch", json.dumps({"create_request": keys}))
        response = connection.getresponse()
        self.assertTrue(json.loads(response.readline())["result"]["created"])
        return json_responses(response)

    def test_concurrent_writes(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-revisions-")))
        member = self.enterContext(Server(TROUPE, directory / "member"))
        proxy = self.enterContext(GrpcProxy(TROUPE, directory / "proxy", [member]))
        caller = self.enterContext(Caller(member))
        watches = {}
        for name, server in (("member", member), ("proxy", proxy)):
            watches[name, "gRPC"] = self.watch(server)
            watches[name, "gRPC with prev_kv"] = self.watch(server, prev_kv=True, fragment=True)
            watches[name, "JSON"] = self.watch_json(server)

        def write(number):
            """Short responses are copied for each stream, and long ones are shared."""
            value = b"v" * (1500 if number % 5 == 0 else 10)
            keys = [b"a", b"b"][:1 + number % 2]
            done = caller.call("KV/Txn", success=[{"request_put": {"key": key, "value": value}} for key in keys])
            return done.header.revision, [done.header.revision] * len(keys)

        with ThreadPoolExecutor(16) as pool:
            expected = sorted(pool.map(write, range(300)))
        for name, responses in watches.items():
            with self.subTest(name):
                for each in expected:
                    self.assertEqual(next(responses), each)
        for server in (member, proxy):
            _, revisions = next(self.watch(server, start_revision=expected[0][0]))
            self.assertGreater(len(set(revisions)), 1)


if __name__ == "__main__":
    TROUPE = sys.argv.pop(1)
    unittest.main()
