"""troupectl's logins, token renewals and password prompts. Usage: auth_test.py TROUPECTL SERVER [TEST ...]"""

import os
import pty
import secrets
import select
import signal
import subprocess
import termios

from secured import (
    CLEAN_ENVIRONMENT,
    PASSWORD,
    PATIENCE_SECONDS,
    ROOT,
    SERVER,
    TROUPECTL,
    Case,
    ctl,
    enable_auth,
    main,
    succeed,
)

# isort: split
import pki
from auth_client import Caller
from server_process import Server, founding, free_port, wait_until

ALICE = "--user=alice:wonderland"


class AuthCase(Case):
    def jwt(self, ttl):
        secret = self.directory / "secret"
        secret.write_text(secrets.token_hex(32))
        return f"--auth-token=jwt,sign-method=HS256,priv-key={secret},ttl={ttl}"

    def serve(self, *arguments):
        """Starts a server with authentication, on which alice may read and write below app/."""
        self.server = self.enterContext(Server(SERVER, self.directory / "server", ["--bcrypt-cost=4", *arguments]))
        self.add_users(self.server.url)

    def add_users(self, endpoints):
        self.endpoint = f"--endpoints={endpoints}"
        for command in ("user add alice:wonderland", "role add app", "user grant-role alice app",
                        "role grant-permission app readwrite app/ --prefix"):
            succeed(self.endpoint, *command.split())
        enable_auth(self.endpoint)

    def root(self, *arguments):
        return succeed(self.endpoint, ROOT, *arguments)

    def alice(self, *arguments):
        return self.background(self.endpoint, ALICE, *arguments)

    def restart(self):
        self.server.kill()
        self.server.start()
        self.server.wait_ready()


class Login(AuthCase):
    def test_every_command_logs_in(self):
        self.serve()
        exported = self.directory / "export"
        exported.write_text('{"key":"app/b","value":"2"}\n')
        for command in ("put app/a 1", "get app/a", "ls app/", "tree app/", "history app/a", "diff 2 2", "export app/",
                        f"import {exported}", "del app/b", "compaction 2", "lease grant 60", "lease list",
                        "lock app/lock true", "member list", "alarm list", "alarm disarm", "defrag",
                        "endpoint health --cluster", "endpoint status --cluster", "endpoint hashkv",
                        f"snapshot save {self.directory}/backup"):
            with self.subTest(command):
                self.assertEqual(ctl(self.endpoint, ROOT, *command.split())[0], 0)

    def test_a_password_file_sets_its_whole_first_line(self):
        self.serve()
        for verb, password, content in (("add", "correct horse battery", "{}\n"), ("passwd", "a b", "\ufeff{}\r\n")):
            file = content.format(password)
            self.assertEqual(ctl(self.endpoint, ROOT, "user", verb, "anna", "--interactive=false", stdin=file)[0], 0)
            self.assertEqual(ctl(self.endpoint, "--user=anna", "user", "get", "anna", stdin=file)[0], 0)
            succeed(self.endpoint, f"--user=anna:{password}", "user", "get", "anna")

    def test_given_token_replaces_the_login_and_is_in_no_output(self):
        self.serve(self.jwt("1h"))
        with Caller(self.server) as caller:
            token = caller.login("alice", "wonderland").token
        flags = (self.endpoint, ROOT, "--debug", f"--auth-jwt-token={token}")
        for command in ("put app/a 1", "lock app/lock true", "endpoint health --cluster"):
            self.assertNotIn(token, succeed(*flags, *command.split()))
        self.assertIn("permission denied", ctl(*flags, "put", "other", "1")[1])
        self.assertIn("invalid auth token", ctl(self.endpoint, ROOT, "--auth-jwt-token=x", "get", "app/a")[1])

    def test_wrong_password_is_in_no_output(self):
        self.serve()
        for flags, environment in (([f"{ROOT}x"], {}), (["--user=root"], {"ETCDCTL_PASSWORD": f"{PASSWORD}x"})):
            code, output = ctl(self.endpoint, "--debug", "get", "a", *flags, environment=environment)
            self.assertEqual(code, 2)
            self.assertIn("authentication failed", output)
            self.assertNotIn(PASSWORD, output)

    def test_endpoint_status_continues_after_a_member_that_is_down(self):
        self.serve()
        down = f"127.0.0.1:{free_port()}"
        code, output = ctl(f"--endpoints={down},{self.server.address}", ROOT, "--command-timeout=2s", "endpoint",
                           "status")
        self.assertEqual(code, 1)
        self.assertRegex(output, f"^{self.server.address}, .*\nFailed to get the status of endpoint {down}")

    def test_common_name_of_the_certificate_is_the_user(self):
        ca = pki.Authority(self.directory / "ca")
        server = Server(SERVER, self.directory / "server", ["--bcrypt-cost=4"]).secure(ca, peers=False)
        self.enterContext(server)
        root = (f"--endpoints={server.url}", *ca.issue("root").ctl_flags())
        enable_auth(*root)
        self.assertEqual(succeed(*root, "user", "list"), "root\n")
        self.assertEqual(ctl(root[0], *server.tls.ctl_flags(), "get", "a"),
                         (1, "Error: etcdserver: permission denied\n"))


class Renewal(AuthCase):
    def test_lock_election_and_keep_alive_outlive_their_tokens(self):
        self.serve(self.jwt("2s"))
        holder = self.alice("lock", "app/lock", "--ttl=5")
        leader = self.alice("elect", "app/election", "first")
        holder.wait_for("app/lock/")
        leader.wait_for("first")
        waiter = self.alice("lock", "app/lock", "--ttl=5")
        candidate = self.alice("elect", "app/election", "second")
        observer = self.alice("elect", "app/election", "--listen")
        observer.wait_for("first")
        # Renewals are a third of the TTL apart, so the fourth comes after every first token has expired.
        self.alice("lease", "keep-alive", self.root("lease", "grant", "4").split()[1]).wait_for("keepalived", 4)
        self.assertEqual(waiter.output(), "")
        for each in (holder, leader):
            each.process.send_signal(signal.SIGINT)
            self.assertEqual(each.process.wait(PATIENCE_SECONDS), 0, each.output())
        waiter.wait_for("app/lock/")
        candidate.wait_for("second")
        observer.wait_for("second")

    def test_write_with_an_outdated_token_is_applied_once(self):
        self.serve(self.jwt("10m"))
        source = self.enterContext(Server(SERVER, self.directory / "source"))
        mirror = self.background(f"--endpoints={source.url}", "make-mirror", self.server.url,
                                 "--dest-user=alice:wonderland")
        for number in ("1", "2"):
            succeed(f"--endpoints={source.url}", "put", "app/a", number)
            wait_until(lambda number=number: self.root("get", "app/a") == f"app/a\n{number}\n", mirror.output)
            self.root("role", "add", number)
        self.assertIn('"Version" : 2\n', self.root("get", "app/a", "-w", "fields"))

    def test_watch_logs_in_again_after_a_failover(self):
        members = self.enterContext(founding(3, SERVER, self.directory, ["--bcrypt-cost=4", self.jwt("10m")]))
        self.add_users(",".join(member.url for member in members))
        watch = self.alice("watch", "app/a", "--rev=1")
        self.root("put", "app/a", "1")
        watch.wait_for("1\n")
        self.root("role", "add", "outdates-tokens")
        # The watch is on any one of the members.
        for member in members:
            member.kill()
            member.start()
            member.wait_ready()
        wait_until(lambda: ctl(self.endpoint, ROOT, "put", "app/a", "2")[0] == 0, "a leader")
        watch.wait_for("2\n")
        self.assertTrue(watch.output().startswith("PUT\napp/a\n1\nPUT\napp/a\n2\n"), watch.output())

    def test_watch_logs_in_when_auth_is_enabled_later(self):
        self.server = self.enterContext(Server(SERVER, self.directory / "server", ["--bcrypt-cost=4"]))
        self.endpoint = f"--endpoints={self.server.url}"
        watch = self.background(self.endpoint, ROOT, "watch", "a", "--rev=1")
        self.root("put", "a", "before")
        watch.wait_for("before")
        enable_auth(self.endpoint)
        self.root("put", "a", "after")
        watch.wait_for("after")
        self.restart()
        self.root("put", "a", "restarted")
        watch.wait_for("restarted")

    def test_watch_and_observer_report_a_revoked_permission(self):
        self.serve()
        watch = self.alice("watch", "app/a", "--rev=1")
        observer = self.alice("elect", "app/election", "--listen")
        self.root("put", "app/a", "1")
        watch.wait_for("1\n")
        self.root("user", "revoke-role", "alice", "app")
        if "etcd" in os.path.basename(SERVER):
            self.restart()  # etcd checks a watch only when it is created.
        for each, code in ((watch, 5), (observer, 1)):
            self.assertEqual(each.process.wait(PATIENCE_SECONDS), code, each.output())
            self.assertIn("etcdserver: permission denied", each.output())


class Terminal:
    """troupectl on a pseudo-terminal."""

    def __init__(self, *arguments):
        self.master, self.slave = pty.openpty()
        self.shown = b""
        # A test that runs in a shell's background inherits an ignored SIGINT.
        command = ["env", "--default-signal", "setsid", "--ctty", TROUPECTL, *arguments]
        self.process = subprocess.Popen(command, env=CLEAN_ENVIRONMENT, stdin=self.slave, stdout=self.slave,
                                        stderr=self.slave)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)

    def expect(self, ending):
        while not self.shown.endswith(ending):
            if not select.select([self.master], [], [], PATIENCE_SECONDS)[0]:
                raise AssertionError(f"no {ending!r} at the end of {self.shown!r}")
            self.shown += os.read(self.master, 4096)

    def answer(self, prompt, keys):
        self.expect(prompt)
        os.write(self.master, keys)

    def echoes(self):
        return bool(termios.tcgetattr(self.master)[3] & termios.ECHO)


class Prompt(AuthCase):
    def test_passwords_are_not_echoed(self):
        self.serve()
        with Terminal(self.endpoint, "--user=root", "user", "add", "bob") as terminal:
            terminal.answer(b"Password of bob: ", b"two words\n")
            terminal.answer(b"confirmation: ", b"two words\n")
            terminal.answer(b"Password: ", PASSWORD.encode() + b"\n")
            terminal.expect(b"created\r\n")
            self.assertEqual(terminal.process.wait(PATIENCE_SECONDS), 0)
            self.assertEqual(terminal.shown, b"Password of bob: \r\nType password of bob again for confirmation: \r\n"
                                             b"Password: \r\nUser bob created\r\n")
            self.assertTrue(terminal.echoes())
        self.assertEqual(succeed(self.endpoint, "--user=bob:two words", "user", "get", "bob"), "User: bob\nRoles:\n")

    def test_signal_restores_the_terminal(self):
        # lock blocks signals before it prompts.
        for command in ("get", "lock"):
            for number in (signal.SIGINT, signal.SIGTERM):
                with self.subTest((command, number)), \
                        Terminal("--endpoints=unix:/nonexistent", "--user=root", command, "a") as terminal:
                    terminal.answer(b"Password: ", b"half")
                    self.assertFalse(terminal.echoes())
                    if number == signal.SIGINT:
                        os.write(terminal.master, b"\x03")
                    else:
                        terminal.process.send_signal(number)
                    self.assertEqual(terminal.process.wait(PATIENCE_SECONDS), -number)
                    self.assertTrue(terminal.echoes())

    def test_names_are_escaped(self):
        self.serve()
        self.root("role", "add", "z\x1b[2J")
        with Terminal(self.endpoint, ROOT, "role", "list") as terminal:
            terminal.expect(b"2J\r\n")
            self.assertEqual(terminal.shown, b"app\r\nroot\r\nz\\x1b[2J\r\n")


if __name__ == "__main__":
    main()
