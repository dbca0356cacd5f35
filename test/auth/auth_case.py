"""The base class and the entry point of the auth tests.

Usage of each test: NAME_test.py TROUPE [TROUPECTL [SPOIL_STATE]] [unittest arguments]
"""

import json
import os
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from auth_client import CHEAP_HASHES, Caller
from server_process import Cluster, founding

# A single member elects itself at once and cannot lose its leadership.
QUICK_ELECTION = ["--heartbeat-interval=20", "--election-timeout=200"]


def log_lines(server):
    """The complete JSON lines of the server's log."""
    return [json.loads(line) for line in server.log_path.read_text().split("\n")[:-1] if line.startswith("{")]


class AuthCase(unittest.TestCase):
    maxDiff = None
    troupe = troupectl = spoil_state = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-auth-")))

    def members(self, count, *flags, directory="cluster"):
        """The members of a new cluster, not started yet."""
        flags = [CHEAP_HASHES, *(QUICK_ELECTION if count == 1 else ()), *flags]
        return founding(count, self.troupe, self.directory / directory, flags)

    def start(self, members):
        return self.enterContext(Cluster(members))

    def connect(self, server, token=None, tls=None):
        return self.enterContext(Caller(server, token, tls))

    def single(self, *flags):
        """Starts `self.server` with auth on, and returns root."""
        (self.server,) = self.start(self.members(1, *flags))
        return self.connect(self.server).enable_auth()


def main(programs=1):
    for name in ("troupe", "troupectl", "spoil_state")[:programs]:
        setattr(AuthCase, name, os.path.abspath(sys.argv.pop(1)))
    unittest.main()
