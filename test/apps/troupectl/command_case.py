"""A base for tests that run troupectl against one server. Their usage: SCRIPT TROUPECTL SERVER [unittest arguments]"""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

from deadlines import PATIENCE_SECONDS  # noqa: E402
from server_process import Server  # noqa: E402

TIMEOUT_SECONDS = PATIENCE_SECONDS
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")}


class CommandCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.troupectl = pathlib.Path(sys.argv[1]).resolve()
        cls.etcdctl = cls.home / "etcdctl"
        cls.etcdctl.symlink_to(cls.troupectl)
        cls.server = cls.enterClassContext(Server(sys.argv[2], cls.home / "server"))

    def ctl(self, *arguments, code=0, endpoints=None, program=None, **options):
        """Returns the standard output and the standard error."""
        if "input" not in options:
            options.setdefault("stdin", subprocess.DEVNULL)
        command = [program or self.troupectl, f"--endpoints={endpoints or self.server.address}", *arguments]
        done = subprocess.run(
            command, env=ENVIRONMENT, cwd=self.home, capture_output=True, timeout=TIMEOUT_SECONDS, **options
        )
        self.assertEqual(done.returncode, code, done)
        return done.stdout.decode(errors="replace"), done.stderr.decode()


def main():
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
