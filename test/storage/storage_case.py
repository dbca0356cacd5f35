"""Shared setup for the tests that run a server process against its own files."""

import json
import pathlib
import random
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi, grpc  # noqa: F401
from server_process import Server, ServerFailed, wait_until  # noqa: F401

API = EtcdApi()


def key_of(number):
    return b"key/%06d" % number


def value_of(number, size):
    """Incompressible, so that file sizes follow value sizes."""
    return random.Random(number).randbytes(size)


def log_lines(server, message):
    """The JSON lines of the server's log whose `msg` is `message`."""
    lines = server.log_path.read_text(errors="replace").splitlines(keepends=True)
    entries = [json.loads(line) for line in lines if line.startswith("{") and line.endswith("}\n")]
    return [entry for entry in entries if entry["msg"] == message]


class StorageCase(unittest.TestCase):
    """The script's first two arguments are the paths of troupe and troupectl."""

    def setUp(self):
        self.troupe, self.troupectl = sys.argv[1:3]
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.home = pathlib.Path(directory.name)

    def make_server(self, name="server", arguments=()):
        server = Server(self.troupe, self.home / name, arguments)
        self.addCleanup(server.kill)
        return server

    def start(self, server):
        """Starts the server and returns a client of it."""
        server.start()
        server.wait_ready()
        client = Client(server.address, [("grpc.max_receive_message_length", 256 << 20)])
        self.addCleanup(client.close)
        return client

    def stop(self, server):
        server.signal(15)
        self.assertEqual(server.wait_end(), 0, server.log_tail())

    def call(self, client, method, request, response_type):
        answer = client.call(method, request.SerializeToString(), timeout=PATIENCE_SECONDS)
        self.assertTrue(answer.ok, answer)
        return response_type.FromString(answer.payload)

    def put(self, client, key, value):
        """Returns the new revision."""
        return self.call(client, "KV/Put", API.PutRequest(key=key, value=value), API.PutResponse).header.revision

    def compact(self, client, revision, physical=False):
        request = API.CompactionRequest(revision=revision, physical=physical)
        self.call(client, "KV/Compact", request, API.CompactionResponse)

    def ctl(self, *arguments):
        command = [self.troupectl, *map(str, arguments)]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)


def main():
    unittest.main(argv=sys.argv[:1])
