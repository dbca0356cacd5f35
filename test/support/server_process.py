"""Runs servers and clusters (Troupe or etcd: they take the same flags) on free loopback ports.

Usage:
    with Server(ETCD, directory) as server:                 # starts it and waits until it serves
        ... server.address, server.pid ...
        server.kill()                                       # SIGKILL, as a crash would
        server.start(); server.wait_ready()                 # again, on the same data

    Server(ETCD, directory).secure(pki.Authority(directory / "pki"))     # mutual TLS on both ports

    with founding(3, TROUPE, directory) as members:         # a Cluster
        members.leader().kill()

A server dies with its parent, however that ends. Its log is `directory`/log.
"""

import collections
import contextlib
import http.client
import itertools
import os
import pathlib
import random
import re
import resource
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request

from deadlines import PATIENCE_SECONDS
from feature_levels import supported_feature_level

ETCD = str(pathlib.Path(__file__).resolve().with_name("etcd"))  # honors ETCD_BIN
READY = re.compile(rb"ready to serve (insecure )?client requests")
LEVEL = "troupe_cluster_feature_level"
CLOCK_TICKS = os.sysconf("SC_CLK_TCK")
DIE_WITH_PARENT = [
    "setpriv",
    "--pdeathsig",
    "KILL",
]  # not a preexec_fn: gRPC's threads do not stand a plain fork


class ServerFailed(Exception):
    """The server ended or stayed silent where it should serve; the text ends with its last log
    lines.
    """


# So that finally and with clean up after a termination as they do after Ctrl-C.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))


def ports():
    """Each comes once in 22,000, so that what was handed out stays free until its server starts: they
    lie below the range that the kernel takes for outgoing connections, and a hundred at a time
    belong to one process, which holds a socket of their name.
    """
    owned = {}
    for block in itertools.cycle(random.sample(range(10_000, 32_000, 100), 220)):
        if block not in owned:
            sign = socket.socket(socket.AF_UNIX)
            try:
                sign.bind(f"\0troupe test ports {block}")
            except OSError:
                sign.close()
                continue
            owned[block] = sign
        yield from range(block, block + 100)


PORTS = threading.serialize_iterator(ports())


def served_by(binary, directory, arguments=()):
    """What a client test talks to: one server, or a follower of as many as MEMBERS says."""
    members = int(os.environ.get("MEMBERS", "1"))
    if members == 1:
        return Server(binary, directory, arguments)
    return Follower(binary, directory, arguments, members)


def free_port():
    for port in PORTS:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue


def wait_until(condition, what, seconds=PATIENCE_SECONDS):
    """Returns the first true result of condition(), or raises ServerFailed after `seconds`. `what`
    names the condition for that error: a string, or a function that returns one.
    """
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise ServerFailed(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(0.02)
    return result


def founding(count, binary, directory, arguments=(), peer_scheme="http", authority=None):
    """Returns a new Cluster of the servers m1, m2, ..., not started yet. With a pki.Authority,
    both ports use mutual TLS.
    """
    members = [Server(binary, pathlib.Path(directory) / f"m{n}", arguments) for n in range(1, count + 1)]
    for member in members:
        member.name = member.directory.name
        member.peer_scheme = peer_scheme
        if authority:
            member.secure(authority)
    cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
    for member in members:
        member.initial_cluster = cluster
    return Cluster(members)


class Cluster(list):
    """A list of servers that start together. As a context manager it starts and kills them."""

    start_seconds = PATIENCE_SECONDS

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        """Starts all servers before it waits for any, because a member is ready only with a quorum. Returns once they
        have settled, and a new cluster has its feature level.
        """
        for server in self:
            server.start()
        for server in self:
            server.wait_ready(self.start_seconds)
        clusters = collections.defaultdict(Cluster)
        for server in self:
            # Some members have ports or certificates that only their test knows.
            if server.is_member and server.polled_metric("etcd_server_proposals_committed_total"):
                clusters[server.initial_cluster or server].append(server)
        for members in clusters.values():
            members._wait_for_first_level()
            members.settle()

    def _wait_for_first_level(self):
        """A new cluster reaches its highest level once all founders have run. etcd has no level."""
        if (self[0].initial_cluster or "").count(",") < len(self) and all(LEVEL in each.metrics() for each in self):
            # Release 0.6 does not report its highest level, and goes there in one step.
            level = min(each.metric("troupe_supported_feature_level") or 1 for each in self)
            wait_until(lambda: self[0].metric(LEVEL) >= level, lambda: f"feature level {level}\n{self.log_tail()}")

    def settle(self):
        """Waits until all running members have applied what any of them has committed. Call it after a setup or a
        membership change, before anything that depends on the state of a particular member.
        """

        def indexes(kind):
            name = f"etcd_server_proposals_{kind}_total"
            return [each.polled_metric(name) for each in self if each.is_member and each.running]

        [commit] = wait_until(lambda: all(found := indexes("committed")) and [max(found, default=0)],
                              lambda: f"the commit index of all members\n{self.log_tail()}")
        wait_until(lambda: all(index >= commit for index in indexes("applied")),
                   lambda: f"all members at index {commit:.0f}\n{self.log_tail()}")

    def kill(self):
        """Signals all servers before it waits for any, so that they crash together."""
        for server in self:
            if server.running:
                server.save_coverage()
                server.signal(signal.SIGKILL)
        for server in self:
            server.kill()

    @property
    def running(self):
        return all(server.running for server in self)

    def leaders(self):
        """The members that consider themselves the leader now."""
        return [member for member in self if member.is_leader()]

    def leader(self):
        """Waits until exactly one member leads, and returns it."""
        return wait_until(lambda: len(found := self.leaders()) == 1 and found[0],
                          lambda: f"a leader\n{self.log_tail()}")

    def leader_first(self):
        leader = self.leader()
        return Cluster([leader, *(member for member in self if member is not leader)])

    def log_tail(self):
        return "\n".join(f"--- {server.name}\n{server.log_tail()}" for server in self)


class Server:
    is_member = True  # False for a relay or a gateway

    def __init__(self, binary, directory, arguments=(), environment=None):
        """`binary`: path, or a list with leading arguments. `arguments`: added to the usual
        flags.
        """
        self._command = [binary] if isinstance(binary, str) else list(binary)
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.data_dir = self.directory / "data"
        self.log_path = self.directory / "log"
        self.arguments = list(arguments)
        self.environment = dict(environment or {})
        self._process = None
        self._log_start = 0
        client, peer = free_port(), free_port()
        self.address = f"127.0.0.1:{client}"
        self.peer_address = f"127.0.0.1:{peer}"
        self.peer_proxy = None  # an address to advertise instead of peer_address
        self.name = "m1"
        self.client_scheme = "http"
        self.peer_scheme = "http"
        self.tls = None  # the pki.Identity with which a test connects to an https client port
        self.initial_cluster = None  # a cluster of itself

    def use(self, command):
        """Runs another program, given as a list, from the next start on."""
        self._command = list(command)

    def secure(self, authority, mutual=True, peers=True):
        """Enables TLS from the next start on, with a new certificate of the pki.Authority. Returns self.

        `mutual` demands client certificates, and `tls` then has one with the CN "client". `peers`
        enables mutual TLS on the peer port too.
        """
        own = authority.issue(self.name)
        self.client_scheme = "https"
        self.arguments += own.server_flags(mutual)
        self.tls = authority.anonymous()
        if mutual:
            self.tls = authority.issue(f"{self.name}-client", common_name="client")
        if peers:
            self.peer_scheme = "https"
            self.arguments += own.peer_flags()
        return self

    @property
    def url(self):
        return f"{self.client_scheme}://{self.address}"

    @property
    def peer_url(self):
        return f"{self.peer_scheme}://{self.peer_proxy or self.peer_address}"

    def __enter__(self):
        return Cluster([self]).__enter__()[0]

    def __exit__(self, *_):
        self.kill()

    @property
    def pid(self):
        return self._process.pid

    @property
    def running(self):
        return self._process is not None and self._process.poll() is None

    def _flags(self):
        client, peer = self.url, self.peer_url
        return [
            "--name",
            self.name,
            "--data-dir",
            str(self.data_dir),
            "--listen-client-urls",
            client,
            "--advertise-client-urls",
            client,
            "--listen-peer-urls",
            f"{self.peer_scheme}://{self.peer_address}" if self.peer_proxy else peer,
            "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster",
            self.initial_cluster or f"{self.name}={peer}",
        ]

    def start(self):
        log = open(self.log_path, "ab")
        self._log_start = log.tell()
        self._process = subprocess.Popen(
            [
                *DIE_WITH_PARENT,
                # For the server alone: a library that is loaded first and waits for a signal would
                # already take it in the program that starts the server, where it is lost.
                "env",
                *(f"{name}={value}" for name, value in self.environment.items()),
                *self._command,
                *self._flags(),
                *self.arguments,
            ],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd=self.directory,
            # If the test's own group is orphaned, as when the shell that started it exits, the kernel sends SIGCONT to
            # all of it. That would resume a server that the test has stopped.
            process_group=0,
        )
        log.close()

    def wait_ready(self, timeout_seconds=PATIENCE_SECONDS):
        deadline = time.monotonic() + timeout_seconds
        while not READY.search(self._log_of_this_run()):
            if not self.running:
                raise ServerFailed(
                    f"{self._command[0]} ended with {self._process.returncode}\n{self.log_tail()}"
                )
            if time.monotonic() > deadline:
                raise ServerFailed(
                    f"{self._command[0]} is not ready after {timeout_seconds} s\n{self.log_tail()}"
                )
            time.sleep(0.005)

    def _log_of_this_run(self):
        with open(self.log_path, "rb") as log:
            log.seek(self._log_start)
            return log.read()

    def log_tail(self, lines=15):
        return b"\n".join(self.log_path.read_bytes().splitlines()[-lines:]).decode(errors="replace")

    def signal(self, number):
        self._process.send_signal(number)

    def save_coverage(self):
        """Under `test/run coverage`, makes the server write its counters and end (test/measure/dump_counters.cpp)."""
        if self._command[0] == os.environ.get("TROUPE_COVERED_SERVER"):
            self._process.send_signal(signal.SIGRTMAX)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(10)

    def kill(self):
        """SIGKILL and wait; fine if it has already ended."""
        if self._process is not None:
            self.save_coverage()
            self._process.kill()
            self._process.wait()

    def stop(self):
        """Sends SIGTERM, and returns the exit status."""
        self.signal(signal.SIGTERM)
        return self.wait_end()

    def wait_end(self, timeout_seconds=PATIENCE_SECONDS):
        """Exit status (negative: the signal that ended it)."""
        try:
            return self._process.wait(timeout_seconds)
        except subprocess.TimeoutExpired:
            raise ServerFailed(
                f"{self._command[0]} has not ended after {timeout_seconds} s\n"
                f"{self._threads()}\n{self.log_tail()}"
            ) from None

    def _threads(self):
        """What each thread does: name, state, place in the kernel, system call. See proc(5)."""
        lines = []
        for task in sorted(pathlib.Path(f"/proc/{self.pid}/task").glob("*")):
            try:
                name, state = (task / "stat").read_text().split("(", 1)[1].rsplit(")", 1)
                where, call = ((task / each).read_text().strip() for each in ("wchan", "syscall"))
                lines.append(f"thread {task.name} {name} {state.split()[0]} {where} {call}")
            except OSError as gone:
                lines.append(f"thread {task.name}: {gone.strerror}")
        return "\n".join(lines)

    def metrics(self):
        """The text of /metrics. OSError if the server does not answer."""
        context = self.tls.context() if self.tls else None
        with urllib.request.urlopen(f"{self.url}/metrics", timeout=PATIENCE_SECONDS, context=context) as page:
            return page.read().decode()

    def metric(self, name):
        """The sum over all labels, 0 if there is none. OSError if the server does not answer."""
        values = re.findall(rf"^{name}(?:{{[^}}]*}})? (\S+)$", self.metrics(), re.MULTILINE)
        return sum(float(value) for value in values)

    def polled_metric(self, name):
        """Like metric(), but 0 while the server does not respond: it installs a snapshot, or speaks only gRPC."""
        try:
            return self.metric(name)
        except (OSError, http.client.HTTPException):
            return 0.0

    def is_leader(self):
        return self.running and self.polled_metric("etcd_server_is_leader") == 1

    def wait_for_feature_level(self):
        """Waits for the highest level of this source tree, as after an upgrade. `Cluster.start` waits by itself."""
        wait_until(lambda: self.metric(LEVEL) == supported_feature_level(), "the level")

    def wait_for_snapshot(self):
        """Waits until this run of the server has received a snapshot."""
        wait_until(lambda: self.polled_metric("etcd_network_snapshot_receive_success"),
                   lambda: f"a snapshot\n{self.log_tail()}")

    def cpu_seconds(self):
        """User and system time of all its threads so far."""
        return time.clock_gettime(~self.pid << 3 | 2)  # see clock_getcpuclockid; /proc counts only in ticks

    def resident_bytes(self):
        pages = pathlib.Path(f"/proc/{self.pid}/statm").read_text().split()[1]
        return int(pages) * resource.getpagesize()

    def peak_resident_bytes(self):
        return int(pathlib.Path(f"/proc/{self.pid}/status").read_text().split("VmHWM:")[1].split()[0]) << 10

    def read_bytes(self):
        """Bytes it has read from files, including those in the page cache."""
        return self._io("rchar")

    def written_bytes(self):
        """Bytes it caused to be sent to the disk (page granularity, as the kernel counts)."""
        return self._io("write_bytes")

    def _io(self, name):
        for line in pathlib.Path(f"/proc/{self.pid}/io").read_text().splitlines():
            if line.startswith(f"{name}:"):
                return int(line.split()[1])
        raise ServerFailed(f"no {name} in /proc/pid/io")


class Follower(Server):
    """A member that does not lead: the others are there first. They start and end with it."""

    def __init__(self, binary, directory, arguments=(), members=3):
        super().__init__(binary, directory, arguments)
        first, *self.others = founding(members, binary, self.directory, arguments)
        self.address, self.peer_address = first.address, first.peer_address
        self.initial_cluster = first.initial_cluster

    def start(self):
        Cluster(self.others).start()
        super().start()

    def wait_ready(self, timeout_seconds=PATIENCE_SECONDS):
        super().wait_ready(timeout_seconds)
        if self.metric("etcd_server_is_leader"):
            raise ServerFailed("the last member leads")
        if LEVEL in self.metrics():
            self.wait_for_feature_level()

    def kill(self):
        for member in [self, *self.others]:
            Server.kill(member)
