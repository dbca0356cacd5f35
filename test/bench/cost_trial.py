"""Runs one drawn load of cost_judge against one server, and measures it."""

import contextlib
import os
import pathlib
import random
import resource
import shlex
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import grpc

import measure
from auth_client import OK, STREAMING, Caller, new_request, new_response, password_of
from cost_past import USER, Group, Past
from process_usage import wait_for_compactions
from relay_process import Relay
from server_process import Server

QUIET_SECONDS = 0.12  # longer than etcd delays a commit of its backend


class Program(NamedTuple):
    """The command line of a server, and the path of its command-line client."""

    server: list[str]
    ctl: str

    @classmethod
    def troupe(cls, server: str, ctl: str | pathlib.Path) -> Program:
        return cls(shlex.split(measure.absolute(server)), measure.absolute(str(ctl)))

    @classmethod
    def etcd(cls, server: str) -> Program:
        """Takes etcdctl from beside the server, or for the default one from beside ETCD_BIN."""
        binary = os.environ.get("ETCD_BIN", "etcd") if server == measure.ETCD_COMMAND else server
        ctl = pathlib.Path(shlex.split(measure.absolute(binary))[0]).with_name("etcdctl")
        return cls(shlex.split(measure.absolute(server)), measure.absolute(str(ctl)))


def children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Cost(NamedTuple):
    """The sums over all server processes, including the background work that the load has caused."""

    load: str
    cpu_seconds: float
    written_bytes: int
    peak_rss_bytes: int
    response_bytes: int
    errors: tuple[str, ...]


class Trial(contextlib.ExitStack):
    """What a load works with. Equal seeds give equal draws, whatever the server and the size of the past."""

    def __init__(self, name: str, seed: str, past: Past, program: Program, server: Server, oldest: int) -> None:
        super().__init__()
        self.rng = random.Random(seed)
        self.past, self.program, self.server, self.oldest_revision = past, program, server, oldest
        self.work = self.enter_context(measure.work_directory(server.directory))
        self.uses_json = False
        self.servers = [server]
        self.methods: set[str] = set()
        self.commands: set[str] = set()
        self.errors: set[str] = set()
        self._words, self._response_bytes = [name], 0
        self._usage, self._client_cpu_seconds = (0.0, 0, 0), 0.0
        self._target = server
        self.root = self.caller = self.connect(server, "root")

    def connect(self, server: Server, user: str) -> Caller:
        caller = self.enter_context(Caller(server))
        return caller.login(user) if self.past.users else caller

    def restart(self) -> None:
        """Empties the server's caches. Call it before `draw_group` and `use_relay`."""
        self.server.stop()
        self.server.start()
        self.server.wait_ready()
        self.root = self.caller = self.connect(self.server, "root")

    def draw(self, name: str, choices: Sequence[Any]) -> Any:
        """Returns one of `choices`, and adds it to the load's description unless it is false."""
        if chosen := self.rng.choice(choices):
            self._words.append(name if chosen is True else f"{name}={chosen}")
        return chosen

    def draw_group(self) -> Group:
        """Also draws who calls."""
        if self.past.users:
            self.caller = self.connect(self._target, self.draw("as", ["root", USER, USER, USER]))
        return self.past.groups[int(self.draw("group", [str(each.number) for each in self.past.groups]))]

    def use_relay(self) -> None:
        flags = ["--user=root", "--password", password_of("root")] if self.past.users else []
        relay = Relay(self.program.server[:1], self.server.directory / "relay", [self.server], flags)
        self._target = self.enter_context(relay)
        self.servers.append(self._target)
        self.caller = self.connect(self._target, "root")

    def revision(self, percent: int = 100) -> int:
        """Returns a revision between the oldest that is kept and the current one."""
        current = self.root.call("KV/Range", key=b"absent").header.revision
        return int(self.oldest_revision + (current - self.oldest_revision) * percent // 100)

    def send(self, method: str, **fields: Any) -> Any:
        """Returns the response, or an empty one after an error, which is part of the result."""
        self.methods.add(method)
        caller = self.caller.over_gateway() if self.uses_json and method not in STREAMING else self.caller
        status, response = caller.send(method, **fields)
        if status != OK:
            self.errors.add(status)
            return new_response(method)
        self._response_bytes += response.ByteSize()
        return response

    def run(self, *words: str) -> None:
        """Runs the command-line client as root. Its output counts as a response, and replaces the file `output`."""
        self.commands |= {words[0], " ".join(words[:2])}
        login = [f"--user=root:{password_of('root')}"] * (self.past.users > 0)
        line = [self.program.ctl, f"--endpoints={self.server.address}", "--command-timeout=5m", *login, *words]
        before = children_cpu_seconds()
        text = b"\nput /command value\n\n\n" if words == ("txn",) else b""
        done = subprocess.run(line, input=text, capture_output=True)
        self._client_cpu_seconds += children_cpu_seconds() - before
        self._response_bytes += (self.work / "output").write_bytes(done.stdout)
        if done.returncode > (words[0] in ("diff", "status")):  # these report their findings as 1
            self.errors.add(f"{words[0]}: {done.stderr.decode(errors='replace').strip()[-200:]}")

    def stream(self, method: str, requests: Iterable[dict[str, Any]]) -> Iterator[Any]:
        """Opens the stream at once, and yields its responses until it ends or fails."""
        self.methods.add(method)
        call = self.caller.begin(method, *(new_request(method, **each).SerializeToString() for each in requests))
        self.callback(call.cancel)

        def responses() -> Iterator[Any]:
            try:
                for payload in call:
                    self._response_bytes += len(payload)
                    yield new_response(method).FromString(payload)
            except grpc.RpcError as error:
                self.errors.add(error.code().name)

        return responses()

    @contextlib.contextmanager
    def measured(self) -> Iterator[None]:
        """A process that starts inside, and is in `servers` at the end, counts from its start."""
        running = [each for each in self.servers if each.running]
        for each in running:
            wait_for_compactions(each, QUIET_SECONDS)
            pathlib.Path(f"/proc/{each.pid}/clear_refs").write_text("5")  # resets the peak RSS
        cpu, written = sum(each.cpu_seconds() for each in running), sum(each.written_bytes() for each in running)
        self._response_bytes, self._client_cpu_seconds = 0, 0
        yield
        for each in self.servers:
            wait_for_compactions(each, QUIET_SECONDS)
        self._usage = (
            sum(each.cpu_seconds() for each in self.servers) - cpu + self._client_cpu_seconds,
            sum(each.written_bytes() for each in self.servers) - written,
            sum(each.peak_resident_bytes() for each in self.servers),
        )

    def cost(self) -> Cost:
        return Cost(" ".join(self._words), *self._usage, self._response_bytes, tuple(sorted(self.errors)))
