"""The base of the migration tests. Their usage: SCRIPT TROUPECTL TROUPE [unittest arguments]"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from auth_client import CHEAP_HASHES, Caller
from deadlines import PATIENCE_SECONDS
from server_process import ETCD, Cluster, Server, founding

TROUPECTL, TROUPE = (os.path.abspath(path) for path in sys.argv[1:3])
TIMEOUT_SECONDS = 2 * PATIENCE_SECONDS
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
# For single members only: on a busy machine, a cluster would lose its leader.
QUICK_START = ("--heartbeat-interval=20", "--election-timeout=200")


def member_flags(member: Server) -> list[str]:
    """The flags with which a restore or a migration makes the data directory of `member`."""
    return [
        f"--name={member.name}",
        f"--data-dir={member.data_dir}",
        f"--initial-advertise-peer-urls={member.peer_url}",
        f"--initial-cluster={member.initial_cluster or f'{member.name}={member.peer_url}'}",
    ]


def etcd_restore_tool() -> str:
    """etcdutl or, for etcd 3.4, etcdctl."""
    beside_etcd = Path(os.environ.get("ETCD_BIN", "/usr/bin/etcd")).parent
    return shutil.which("etcdutl", path=beside_etcd) or str(beside_etcd / "etcdctl")


class MigrationCase(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def cluster(self, program: str, name: str, count: int, *flags: str) -> list[Server]:
        """Members that are not started yet."""
        arguments = [CHEAP_HASHES, *(QUICK_START if count == 1 else ()), *flags]
        members: list[Server] = founding(count, program, self.home / name, arguments)
        for member in members:
            self.addCleanup(member.kill)
        return members

    def etcd(self, *flags: str, name: str = "etcd") -> Server:
        """A running etcd."""
        (member,) = self.cluster(ETCD, name, 1, *flags)
        self.start(member)
        return member

    def troupe(self, name: str = "troupe") -> Server:
        """A Troupe member that is not started yet."""
        return self.cluster(TROUPE, name, 1)[0]

    @staticmethod
    def start(*members: Server) -> None:
        Cluster(members).start()

    @staticmethod
    def stop(*members: Server) -> None:
        for member in members:
            member.signal(signal.SIGTERM)
        for member in members:
            member.wait_end()

    def caller(self, member: Server) -> Caller:
        return self.enterContext(Caller(member))

    def ctl(self, *arguments: str | Path, code: int = 0) -> str:
        """Runs troupectl, and returns its standard output followed by its standard error."""
        done = subprocess.run([TROUPECTL, *arguments], env=ENVIRONMENT, cwd=self.home, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr


def main() -> None:
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
