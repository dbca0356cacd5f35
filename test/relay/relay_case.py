"""The base of tests that start members and relays. Arguments: the troupe program, then unittest's."""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from auth_client import Caller
from relay_process import Relay
from server_process import Server

TROUPE = str(pathlib.Path(sys.argv.pop(1)).resolve())


class RelayCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-relay-")))

    def member(self, *arguments):
        return self.enterContext(Server(TROUPE, self.directory / "member", arguments))

    def relay(self, name, upstreams, *arguments, environment=None):
        """Returns a relay that has not been started."""
        relay = Relay(TROUPE, self.directory / name, upstreams, arguments, environment)
        self.addCleanup(relay.kill)
        return relay

    def ready_relay(self, name, upstreams, *arguments):
        return self.enterContext(self.relay(name, upstreams, *arguments))

    def connect(self, server, **options):
        return self.enterContext(Caller(server, **options))
