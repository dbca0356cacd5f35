"""Runs the program itself: what it prints, its exit codes, its log and how it ends."""

import contextlib
import json
import os
import pathlib
import pty
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller  # noqa: E402
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS  # noqa: E402
from etcd_api import Client  # noqa: E402
from server_process import DIE_WITH_PARENT, Server, free_port, wait_until  # noqa: E402

PROGRAM = os.path.abspath(sys.argv.pop(1))


def run(*arguments, **variables):
    environment = {k: v for k, v in os.environ.items() if not k.startswith(("ETCD_", "TROUPE_"))}
    with tempfile.TemporaryDirectory() as directory:
        return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                              cwd=directory,
                              env={**environment, **variables}, check=False)


class Refusals(unittest.TestCase):
    def test_version_goes_to_stdout(self):
        result = run("--version")
        self.assertEqual(result.returncode, 0)
        self.assertEqual(result.stdout.splitlines()[0], "etcd Version: 3.7.1")
        self.assertRegex(result.stdout, r"(?m)^Git SHA: \w+")
        self.assertRegex(result.stdout, r"(?m)^CAF Version: \d+\.\d+\.\d+$")
        self.assertRegex(result.stdout, r"(?m)^RocksDB Version: \d+\.\d+\.\d+$")
        self.assertNotIn("@", result.stdout)

    def test_help_goes_to_stdout(self):
        for flag in ("--help", "-h"):
            result = run(flag)
            self.assertEqual((result.returncode, result.stderr), (0, ""))
            self.assertIn("--listen-client-urls 'http://localhost:2379'", result.stdout)

    def test_an_unknown_flag_shows_the_usage(self):
        result = run("--nmae", "x")
        self.assertEqual(result.returncode, 2)
        self.assertIn("did you mean --name?", result.stderr)
        self.assertIn("Usage:", result.stderr)

    def test_wrong_settings_end_with_1_and_one_line_of_json(self):
        for arguments, text in [(["foo"], "'foo' is not a valid flag"),
                                (["--listen-client-urls", "https://127.0.0.1:0", "--advertise-client-urls",
                                  "https://127.0.0.1:1"], "TLS key/cert (--cert-file, --key-file) must be"),
                                (["--election-timeout", "300"], "should be at least as 5 times")]:
            result = run(*arguments)
            self.assertEqual(result.returncode, 1, arguments)
            self.assertIn(text, json.loads(result.stderr)["error"])

    def test_a_setting_given_twice(self):
        result = run("--name", "a", ETCD_NAME="b")
        self.assertEqual(result.returncode, 1)
        self.assertIn("is shadowed by corresponding command-line flag", result.stderr)

    def test_joining_without_data(self):
        client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        result = run("--initial-cluster-state", "existing", "--listen-client-urls", client, "--advertise-client-urls",
                     client, "--listen-peer-urls", peer)
        self.assertEqual(result.returncode, 1)
        self.assertIn("cannot join: --initial-cluster lists no other member", result.stderr)
        self.assertNotIn("ready to serve", result.stderr)


class Running(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def start(self, *arguments, **variables):
        server = Server(PROGRAM, self.directory, arguments, variables)
        self.addCleanup(server.kill)
        server.start()
        server.wait_ready()
        return server

    def lines(self, server):
        return [json.loads(line) for line in server.log_path.read_text().splitlines()]

    def test_the_first_signal_drains_and_ends_with_0(self):
        for number, name in ((signal.SIGTERM, "terminated"), (signal.SIGINT, "interrupt")):
            server = self.start()
            server.signal(number)
            self.assertEqual(server.wait_end(), 0)
            expected = ["received signal; shutting down", "closing etcd server", "closed etcd server"]
            # Other threads may log in between.
            ending = [line for line in self.lines(server) if line["msg"] in expected][-3:]
            self.assertEqual([line["msg"] for line in ending], expected)
            self.assertEqual(ending[0]["signal"], name)
            self.assertEqual(self.lines(server)[-1], ending[-1])

    def test_a_pipe_gets_the_field_names_of_etcd(self):
        server = self.start("--max-wals", "7", "--pre-vote=false")
        wait_until(lambda: "successfully notified" in server.log_path.read_text(), server.log_tail)
        lines = self.lines(server)
        for line in lines:
            self.assertEqual(list(line)[:4], ["level", "ts", "caller", "msg"])
            self.assertRegex(line["ts"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$")
        by_message = {line["msg"]: line for line in lines}
        self.assertEqual(by_message["these flags have no effect"]["flags"],
                         ["max-wals"])
        self.assertEqual(by_message["starting an etcd server"]["etcd-version"], "3.7.1")
        serving = by_message["serving client traffic insecurely; this is strongly discouraged!"]
        self.assertEqual((serving["traffic"], serving["address"]), ("grpc+http", server.address))

    def test_the_first_line_names_troupe_its_version_and_its_addresses(self):
        server = self.start("--max-wals", "7")
        first = self.lines(server)[0]
        self.assertEqual(first["msg"], "starting Troupe")
        self.assertIn(f"Troupe Version: {first['troupe-version']}\n", run("--version").stdout)
        self.assertEqual(first["listen-client-urls"], [f"http://{server.address}"])
        self.assertEqual(first["listen-peer-urls"], [f"http://{server.peer_address}"])

    def test_the_default_memory_budget_follows_the_cgroup_limit(self):
        fake = self.directory / "cgroup"
        (fake / "memory").mkdir(parents=True)
        for name in ("memory.max", "memory/memory.limit_in_bytes"):
            (fake / name).write_text(f"{556 << 20}\n")
        # The fake files are visible only in the server's own mount namespace.
        isolated = ["unshare", "-Urm", "sh", "-c", 'mount --rbind "$0" /sys/fs/cgroup && exec "$@"', str(fake)]
        if subprocess.run([*isolated, "true"], check=False).returncode != 0:
            self.skipTest("cannot create a mount namespace")
        for arguments, budget in (([], 100 << 20), (["--memory-budget-bytes=512M"], 512 << 20)):
            with Server([*isolated, PROGRAM], self.directory / str(budget), arguments) as server:
                by_message = {line["msg"]: line for line in self.lines(server)}
            self.assertEqual(by_message["starting an etcd server"]["memory-budget-bytes"], budget)
            self.assertEqual(any("may run out of memory" in message for message in by_message), bool(arguments))

    def test_thread_counts_follow_the_affinity_mask_unless_set(self):
        pinned = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0))), PROGRAM]
        for arguments, io_threads in (([], 1), (["--client-io-threads=3"], 3)):
            with Server(pinned, self.directory / str(io_threads), arguments) as server:
                (line,) = (line for line in self.lines(server) if line["msg"] == "sized the thread pools")
            expected = {"available-cpus": 1, "scheduler-workers": 1, "client-io-threads": io_threads,
                        "point-readers": 1, "password-workers": 1}
            self.assertEqual({name: line[name] for name in expected}, expected)

    def test_no_thread_lowers_its_priority(self):
        # A busy process would starve such a thread, and only a privileged one can raise its priority again.
        server = self.start()
        client = Client(server.address)
        self.addCleanup(client.close)
        self.assertTrue(client.call("KV/Put", b"\x0a\x01k").ok)
        self.assertTrue(client.call("Maintenance/Defragment", b"").ok)
        nice_values = set()
        for thread in os.listdir(f"/proc/{server.pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                nice_values.add(os.getpriority(os.PRIO_PROCESS, int(thread)))
        self.assertEqual(nice_values, {os.getpriority(os.PRIO_PROCESS, 0)})

    def test_serves_with_inline_execution_off(self):
        client = Client(self.start("--inline-actors=false").address)
        self.addCleanup(client.close)
        key, value = b"\x0a\x01k", b"\x05value"
        self.assertTrue(client.call("KV/Put", key + b"\x12" + value).ok)
        read = client.call("KV/Range", key)
        self.assertTrue(read.ok)
        self.assertIn(value, read.payload)

    def test_metrics_and_health_have_a_port_of_their_own(self):
        address = f"127.0.0.1:{free_port()}"
        server = self.start("--listen-metrics-urls", f"http://{address}", "--host-whitelist", "127.0.0.1")
        for path in ("/metrics", "/health", "/readyz"):
            request = urllib.request.Request(f"http://{address}{path}", headers={"Host": "whoever.asks"})
            with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as page:
                self.assertEqual(page.status, 200, path)
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(f"http://{address}/v3/kv/range", b"{}", timeout=PATIENCE_SECONDS)
        self.assertEqual(refused.exception.code, 404)
        client = Client(address)
        self.addCleanup(client.close)
        self.assertEqual(client.call("KV/Range", b"", 5.0).code, "UNAVAILABLE")
        self.assertIn("serving metrics", [line["msg"] for line in self.lines(server)])

    def test_console_lines_are_not_json(self):
        server = self.start("--log-format", "console")
        self.assertRegex(server.log_path.read_text(), r"(?m)Z  info   ready to serve client requests$")

    def test_a_log_file_is_appended_to(self):
        file = self.directory / "troupe.log"
        file.write_text("before\n")
        self.start("--log-outputs", f"stderr,{file}")
        wait_until(lambda: "ready to serve client requests" in file.read_text(), "the line in the file")
        self.assertTrue(file.read_text().startswith("before\n{"))

    def test_blocked_log_outputs_stop_neither_requests_nor_the_exit(self):
        path = self.directory / "pipe"
        os.mkfifo(path)
        pipe = self.enterContext(open(os.open(path, os.O_RDWR | os.O_NONBLOCK), "r+b", buffering=0))

        def fill():
            while pipe.write(b"\n"):
                pass

        server = Server(["sh", "-c", 'exec "$@" >pipe 2>&1', "sh", PROGRAM], self.directory,
                        ["--log-outputs=stderr,stdout,pipe,log"])
        caller = self.enterContext(Caller(self.enterContext(server)))
        fill()
        for letter in "abcdef":
            caller.call("Auth/RoleAdd", name=letter * 1_000_000)  # an audit record
        caller.call("KV/Put", key=b"k")
        self.assertEqual(caller.page("/livez")[0], 200)
        caller.call("Auth/RoleAdd", name="last")
        self.assertGreater(server.metric("troupe_log_dropped_lines_total"), 0)

        received = bytearray()

        def all_report_drops():
            while select.select([pipe], [], [], 0.05)[0]:
                received.extend(pipe.read(1 << 16))
            return received.count(b"dropped log lines") >= 3

        wait_until(all_report_drops, "a report from each blocked output")
        fill()
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait_end(), 0)
        self.assertIn("closed etcd server", server.log_tail(1))

        server.arguments.append("--data-dir=log/data")
        server.start()
        self.assertEqual(server.wait_end(), 1)
        self.assertIn('"fatal"', server.log_tail(1))

    def first_line_on_a_terminal(self, name, *arguments):
        link = self.directory / name
        if not link.exists():
            link.symlink_to(PROGRAM)
        reader, terminal = pty.openpty()
        with (open(reader, "rb") as output,
              subprocess.Popen([*DIE_WITH_PARENT, link, *arguments], stderr=terminal, cwd=self.directory) as process):
            os.close(terminal)
            try:
                return output.readline()
            finally:
                process.kill()

    def test_under_the_name_etcd_a_terminal_gets_json(self):
        address = f"127.0.0.1:{free_port()}"
        member = ["--listen-peer-urls=unix://peer:1", f"--listen-client-urls=http://{address}",
                  f"--advertise-client-urls=http://{address}"]
        proxy = ["start", f"--listen-addr={address}", f"--endpoints=127.0.0.1:{free_port()}"]
        for arguments in (member, ["stray"], ["gateway", *proxy], ["grpc-proxy", *proxy]):
            self.assertIn("msg", json.loads(self.first_line_on_a_terminal("etcd", *arguments)), arguments)
        self.assertNotIn(b'"msg"', self.first_line_on_a_terminal("etcd", *member, "--log-format=console"))
        self.assertNotIn(b'"msg"', self.first_line_on_a_terminal("troupe", *member))

    def test_flags_may_precede_the_start_of_a_gateway_or_proxy(self):
        server = self.start()
        for command in ("gateway", "grpc-proxy"):
            address = f"127.0.0.1:{free_port()}"

            def version(address=address):
                with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/version",
                                                                          timeout=PATIENCE_SECONDS) as page:
                    return page.read()

            with subprocess.Popen([*DIE_WITH_PARENT, PROGRAM, command, f"--endpoints={server.address}", "--listen-addr",
                                   address, "start"], stderr=subprocess.DEVNULL) as process:
                try:
                    wait_until(lambda: process.poll() is not None or version(), command)
                    self.assertIsNone(process.poll(), command)
                finally:
                    process.kill()

    def test_a_thread_limit_ends_the_start_and_is_named(self):
        # The limit does not apply to root. Another user may be unable to reach the program by its path.
        user = 3_000_000 + os.getpid()
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"] if os.getuid() == 0 else []
        if subprocess.run([*as_user, "true"], check=False).returncode != 0:
            self.skipTest("cannot change the user")
        program = self.enterContext(open(PROGRAM, "rb")).fileno()
        self.directory.chmod(0o777)
        for limit in (1, 2, 6, 12, 18, 24):
            client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
            result = subprocess.run(
                [*as_user, *DIE_WITH_PARENT, "prlimit", f"--nproc={limit}", f"/proc/self/fd/{program}", f"--name={limit}",
                 f"--listen-client-urls={client}", f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}"],
                pass_fds=[program], cwd=self.directory, capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                check=False)
            self.assertEqual(result.returncode, 1, result.stderr)
            self.assertRegex(result.stderr.splitlines()[-1], f"failed to start.*RLIMIT_NPROC.* allows {limit} threads")

    def test_metrics_name_feature_gates_network_bytes_and_the_member_itself(self):
        server = self.start("--feature-gates=InitialCorruptCheck=true")
        with Caller(server) as caller:
            page = caller.page("/metrics")[1].decode()
        gates = dict(re.findall(r'^etcd_server_feature_enabled{name="(\w+)",stage="[A-Z]+"} (\d)$', page, re.M))
        self.assertEqual((gates["InitialCorruptCheck"], gates["PriorityRequest"]), ("1", "0"))
        manual = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/setup.md").read_text()
        documented = "".join(re.findall(r"^\|([^|]*)\| (?:alpha|beta) \|", manual, re.M))
        self.assertEqual(set(gates), set(re.findall(r"\w+", documented)))
        self.assertRegex(page, r'\netcd_network_known_peers{Local="(\w+)",Remote="\1"} 1\n')
        for name in ("process_network_receive_bytes_total", "process_network_transmit_bytes_total"):
            self.assertLess(server.metric(name), server.metric(name))
        self.assertGreater(server.metric("process_virtual_memory_max_bytes"), 0)

    def test_a_snapshot_in_the_format_of_etcd_has_the_storage_version(self):
        server = self.start("--snapshot-format=etcd")
        path = self.directory / "b.db"
        subprocess.run(["etcdctl", f"--endpoints={server.url}", *LONG_TIMEOUTS, "snapshot", "save", path],
                       env={"PATH": os.environ["PATH"]}, capture_output=True, timeout=PATIENCE_SECONDS, check=True)
        # bbolt stores a value right behind its key.
        self.assertTrue(b"storageVersion3.6.0" in path.read_bytes())

    def test_systemd_is_told(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.settimeout(PATIENCE_SECONDS)
            manager.bind(str(self.directory / "notify"))
            server = self.start(NOTIFY_SOCKET=str(self.directory / "notify"))
            self.assertEqual(manager.recv(4096), b"READY=1")
            server.signal(signal.SIGTERM)
            self.assertEqual(manager.recv(4096), b"STOPPING=1")
            self.assertEqual(server.wait_end(), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
