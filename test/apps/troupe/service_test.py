"""What the server does for a service manager, and with the files of another user.

Usage: service_test.py TROUPE TROUPECTL
"""

import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, Server, founding, free_port, wait_until

TROUPE, TROUPECTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
BACKUP = pathlib.Path(__file__).resolve().parents[2] / "backup/format_1"
PERMANENT = 78
SERVICE_ID = 65534  # user and group of the unprivileged server
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000


class Case(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(str(self.directory / "notify"))
        self.notify = {"NOTIFY_SOCKET": self.manager.getsockname()}

    def ctl(self, *arguments):
        command = [TROUPECTL, *LONG_TIMEOUTS, *arguments]
        return subprocess.check_output(command, text=True)

    def assert_fails(self, server, status, text):
        server.log_path.write_text("")
        server.start()
        self.addCleanup(server.kill)
        self.assertEqual(server.wait_end(), status, server.log_tail())
        self.assertIn(text, server.log_path.read_text())


class Manager(Case):
    def test_hangup_is_ignored(self):
        with Server(TROUPE, self.directory) as server:
            server.signal(signal.SIGHUP)
            self.assertEqual(self.ctl("--endpoints", server.url, "put", "k", "v"), "OK\n")
            server.signal(signal.SIGTERM)
            self.assertEqual(server.wait_end(), 0)

    def test_exit_status_tells_whether_a_restart_can_help(self):
        (self.directory / "etcd/member/snap").mkdir(parents=True)
        (self.directory / "bad.yml").write_text("quota-backend-bytes: much\n")
        (self.directory / "wal").mkdir()
        (self.directory / "wal/0000000000000001.seg").touch()
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for arguments, status, text in [
                (["--election-timeout=1"], PERMANENT, "failed to verify flags"),
                (["--nmae=x"], PERMANENT, "did you mean"),
                (["--config-file=bad.yml"], PERMANENT, "quota-backend-bytes"),
                (["--data-dir=etcd"], PERMANENT, "is an etcd data directory"),
                (["--config-file=missing.yml"], 1, "No such file"),
                (["--data-dir=unmounted", "--wal-dir=wal"], 1, "is correct and mounted"),
                (["--listen-client-urls=https://127.0.0.1:0", "--cert-file=late", "--key-file=late"], 1, "late"),
                ([f"--listen-client-urls=http://127.0.0.1:{taken}"], 1, "in use"),
                (["--initial-cluster-state=existing"], 1, "cannot join")]:
            with self.subTest(arguments):
                self.assert_fails(Server(TROUPE, self.directory, arguments, self.notify), status, text)

    def test_exit_status_of_relay_and_gateway(self):
        relay = ["relay", "--endpoints=127.0.0.1:1", "--listen-client-urls=http://127.0.0.1:0", "--user=relay"]
        (self.directory / "wide").write_text("secret", encoding="utf-16")
        for arguments, status, text in [([*relay, "--password-file=late"], 1, "cannot be read"),
                                        ([*relay, "--password-file=wide"], PERMANENT, "UTF-16"),
                                        (relay, PERMANENT, "--user requires"),
                                        (["gateway", "start", "--listen-addr=x"], PERMANENT, "host:port")]:
            done = subprocess.run([TROUPE, *arguments], cwd=self.directory, env=self.notify, capture_output=True,
                                  text=True, timeout=PATIENCE_SECONDS)
            self.assertEqual((done.returncode, text in done.stderr), (status, True), done.stderr)

    def test_removed_member_is_not_restarted_with_auto_rejoin(self):
        with founding(3, TROUPE, self.directory, ["--auto-rejoin"]) as members:
            leader = members.leader()
            self.ctl("--endpoints", leader.url, "member", "remove", leader.name)
            leader.wait_end()
            leader.environment = self.notify
            self.assert_fails(leader, PERMANENT, "permanently removed")

    def test_only_the_journal_gets_priorities(self):
        server = Server(TROUPE, self.directory, ["--initial-cluster-state=existing"])
        server.log_path.touch()
        status = server.log_path.stat()
        for inode, first, last in [(status.st_ino, '<6>{"level":"info"', '<2>{"level":"fatal"'),
                                   (status.st_ino + 1, '{"level":"info"', '{"level":"fatal"')]:
            server.environment = {"JOURNAL_STREAM": f"{status.st_dev}:{inode}"}
            self.assert_fails(server, 1, "failed to start")
            lines = server.log_path.read_text().splitlines()
            self.assertEqual((lines[0][:len(first)], lines[-1][:len(last)]), (first, last))


class Watchdog(Case):
    def setUp(self):
        super().setUp()
        self.notify["WATCHDOG_USEC"] = "400000"

    def is_pinging(self, pings=3, seconds=PATIENCE_SECONDS):
        """Discards the queued messages, and waits for new pings."""
        self.manager.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while self.manager.recv(4096):
                pass
        self.manager.settimeout(seconds)
        try:
            while pings:
                pings -= self.manager.recv(4096) == b"WATCHDOG=1"
        except TimeoutError:
            return False
        return True

    def start(self, server):
        """Does not wait for readiness: the process blocks while the socket's queue is full."""
        server.environment = self.notify
        server.start()
        self.addCleanup(server.kill)
        self.assertTrue(self.is_pinging(), server.log_tail())

    @contextlib.contextmanager
    def hung(self, server):
        """Stops all threads but the watchdog's."""
        ptrace = ctypes.CDLL(None).ptrace
        stopped = []
        for task in pathlib.Path(f"/proc/{server.pid}/task").iterdir():
            with contextlib.suppress(OSError):
                thread = int(task.name)
                if (task / "comm").read_text() != "watchdog\n" and ptrace(PTRACE_SEIZE, thread, None, None) == 0:
                    stopped.append(thread)
                    ptrace(PTRACE_INTERRUPT, thread, None, None)
                    os.waitpid(thread, WAIT_FOR_THREADS)
        if not stopped:
            self.skipTest("needs ptrace")
        try:
            yield
        finally:
            for thread in stopped:
                ptrace(PTRACE_DETACH, thread, None, None)

    def test_pings_stop_while_the_member_hangs(self):
        server = Server(TROUPE, self.directory)
        self.start(server)
        with self.hung(server):
            wait_until(lambda: not self.is_pinging(1, seconds=0.5), "the end of the pings")
        self.assertTrue(self.is_pinging())

    def test_member_that_restarts_without_a_quorum_pings(self):
        with founding(2, TROUPE, self.directory, ["--heartbeat-interval=50", "--election-timeout=500"]) as members:
            self.ctl("--endpoints", members[0].url, "put", "k", "v")
        self.start(members[0])

    def test_relay_and_gateway_ping(self):
        upstream, port = f"--endpoints=127.0.0.1:{free_port()}", free_port()
        for arguments in (["relay", f"--listen-client-urls=http://127.0.0.1:{port}"],
                          ["gateway", "start", f"--listen-addr=127.0.0.1:{port}"]):
            with subprocess.Popen([*DIE_WITH_PARENT, TROUPE, *arguments, upstream], env=os.environ | self.notify,
                                  stderr=subprocess.DEVNULL) as process:
                is_pinging = self.is_pinging()
                process.kill()
                self.assertTrue(is_pinging, arguments)


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Owner(Case):
    def setUp(self):
        super().setUp()
        self.directory.chmod(0o755)
        # The build directory may be closed to other users.
        self.program = ["setpriv", f"--reuid={SERVICE_ID}", f"--regid={SERVICE_ID}", "--clear-groups",
                        "--pdeathsig=KILL", shutil.copy(TROUPE, self.directory)]
        self.server = Server(self.program, self.directory, environment=self.notify)
        self.data = self.given("data")

    def given(self, name):
        path = self.directory / name
        path.mkdir(0o700)
        os.chown(path, SERVICE_ID, SERVICE_ID)
        return path

    def restore(self, *flags):
        self.ctl("backup", "restore", f"--from={shutil.copytree(BACKUP, self.directory / 'backup')}",
                 f"--data-dir={self.data}", *flags)

    def owners(self, *directories):
        return {(path.lstat().st_uid, path.lstat().st_gid) for top in directories for path in (top, *top.rglob("*"))}

    def test_restore_by_root_gives_the_files_to_the_owner(self):
        self.restore(f"--wal-dir={self.directory / 'wal'}")
        self.assertEqual(self.owners(self.data, self.directory / "wal"), {(SERVICE_ID, SERVICE_ID)})
        with self.server:
            self.assertEqual(self.ctl("--endpoints", self.server.url, "put", "k", "v"), "OK\n")

    def test_restore_keeps_the_owners_of_linked_volumes(self):
        state, log = self.given("state"), self.directory / "of-root"
        log.mkdir()
        (self.data / "state").symlink_to(state)
        (self.data / "log").symlink_to(log)
        self.restore()
        self.assertEqual((self.owners(state), self.owners(log)), ({(SERVICE_ID, SERVICE_ID)}, {(0, 0)}))

    def test_wrong_owner_is_reported_with_a_command_that_repairs_it(self):
        self.restore()
        advice = f"chown -RH {SERVICE_ID}:{SERVICE_ID} {self.data}"
        for pattern in (".", "*", "member", "state/CURRENT", "log/*.seg"):
            with self.subTest(pattern):
                for path in [self.data] if pattern == "." else self.data.glob(pattern):
                    os.chown(path, 0, 0)
                    path.chmod(0o700)
                # An unreadable directory may be a mount point without its volume.
                self.assert_fails(self.server, 1 if pattern == "." else PERMANENT, advice)
                self.assertNotIn("etcd data", self.server.log_path.read_text())
                if pattern in (".", "*"):
                    check = [*self.program, "--check", f"--data-dir={self.data}"]
                    self.assertIn(advice, subprocess.run(check, capture_output=True, text=True).stdout)
                subprocess.check_call(advice.split())
        with self.server:
            self.assertEqual(self.ctl("--endpoints", self.server.url, "put", "k", "v"), "OK\n")

    def test_mount_point_without_its_volume_is_tried_again(self):
        os.chown(self.data, 0, 0)
        self.data.chmod(0o755)
        self.assert_fails(self.server, 1, "wrong owner")

    def test_default_directory_that_cannot_be_created_names_the_setting(self):
        (self.directory / "troupe.yml").write_text("name: n1\n")
        self.server.arguments = ["--config-file=troupe.yml"]
        self.assert_fails(self.server, PERMANENT, "n1.troupe: Permission denied; set --data-dir, or data-dir in the")


if __name__ == "__main__":
    unittest.main(verbosity=2)
