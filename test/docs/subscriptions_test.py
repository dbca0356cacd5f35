"""Runs the example programs of docs/develop/watchers.md and compares their output with the page.

Usage: subscriptions_test.py PAGE TROUPE TROUPECTL EMBEDDED_NODE REMOTE_SUBSCRIBER
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from auth_client import CHEAP_HASHES, Caller, password_of, prefix
from server_process import DIE_WITH_PARENT, Server, free_port


class Examples(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())

    def check_example(self, program, arguments, endpoint):
        shown = re.search(rf"(?ms)^\$ build/{os.path.basename(program)} .*?\n(.*?)^```", PAGE.read_text())[1]
        command = [*DIE_WITH_PARENT, program, *map(str, arguments)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as example:
            printed = example.stdout.readline()
            for key in ("other", "services/web"):
                subprocess.run([TROUPECTL, "--endpoints", endpoint, "put", key, "10.0.0.1:80"], check=True)
            printed += example.stdout.readline()
            example.stdin.close()
            printed += example.stdout.read()
        self.assertEqual(printed, shown)
        self.assertEqual(example.returncode, 0)

    def test_embedded_node_serves_and_prints_changes_in_its_range(self):
        port = free_port()
        self.check_example(EMBEDDED_NODE, [f"{self.directory}/data", port, free_port()], f"127.0.0.1:{port}")

    def test_remote_subscriber_prints_changes_in_its_range(self):
        port = free_port()
        with Server(TROUPE, self.directory, ["--listen-subscription-urls", f"http://127.0.0.1:{port}"]) as server:
            self.check_example(REMOTE_SUBSCRIBER, [port], server.address)

    def test_remote_subscriber_needs_credentials_and_permission_while_auth_is_on(self):
        unauthenticated, permission_denied = "lost: 6\n", "lost: 7\n"
        port = free_port()
        flags = [CHEAP_HASHES, "--listen-subscription-urls", f"http://127.0.0.1:{port}"]
        server = self.enterContext(Server(TROUPE, self.directory, flags))

        def subscribe(*user, password=None):
            command = [*DIE_WITH_PARENT, REMOTE_SUBSCRIBER, str(port), *user]
            example = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            self.enterContext(example)
            if user:
                print(password or password_of(*user), file=example.stdin, flush=True)
            return example.stdout.readline

        early = [subscribe(), subscribe("alice")]
        self.assertEqual([read() for read in early], ["ready\n"] * 2)
        root = self.enterContext(Caller(server)).enable_auth()
        self.assertEqual([read() for read in early], [unauthenticated] * 2)

        root.add_user("alice", prefix("READ", b"services/"))
        root.add_user("bob", prefix("READ", b"services/web"))
        self.assertEqual(subscribe()(), unauthenticated)
        self.assertEqual(subscribe("alice", password="wrong")(), unauthenticated)
        self.assertEqual(subscribe("bob")(), permission_denied)

        read = subscribe("alice")
        self.assertEqual(read(), "ready\n")
        root.call("KV/Put", key=b"services/web", value=b"before")
        self.assertEqual(read(), "services/web = before\n")
        root.call("Auth/UserRevokeRole", name="alice", role="alice")
        root.call("KV/Put", key=b"services/web", value=b"after")
        self.assertEqual(read(), permission_denied)


if __name__ == "__main__":
    PAGE = pathlib.Path(sys.argv.pop(1))
    TROUPE, TROUPECTL, EMBEDDED_NODE, REMOTE_SUBSCRIBER = (os.path.abspath(sys.argv.pop(1)) for _ in range(4))
    unittest.main()
