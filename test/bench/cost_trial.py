"""Runs one drawn load of cost_judge against one server, and measures it."""

import contextlib
import pathlib
import random
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import grpc

import measure  # noqa: F401  (adds test/support to the path)
from auth_client import OK, Caller, new_request, new_response, password_of
from cost_past import USER, Group, Past
from process_usage import wait_for_compactions
from relay_process import Relay
from server_process import Server

QUIET_SECONDS = 0.12  # longer than etcd delays a commit of its backend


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

    def __init__(self, name: str, seed: str, past: Past, command: list[str], server: Server, oldest: int) -> None:
        super().__init__()
        self.rng = random.Random(seed)
        self.past, self.command, self.server, self.oldest_revision = past, command, server, oldest
        self.servers = [server]
        self.methods: set[str] = set()
        self.errors: set[str] = set()
        self._words, self._response_bytes = [name], 0
        self._usage = (0.0, 0, 0)
        self._target = server
        self.root = self.caller = self.connect(server, "root")

    def connect(self, server: Server, user: str) -> Caller:
        caller = self.enter_context(Caller(server))
        return caller.login(user) if self.past.users else caller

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
        relay = Relay(self.command[:1], self.server.directory / "relay", [self.server], flags)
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
        status, response = self.caller.send(method, **fields)
        if status != OK:
            self.errors.add(status)
            return new_response(method)
        self._response_bytes += response.ByteSize()
        return response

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
        self._response_bytes = 0
        yield
        for each in self.servers:
            wait_for_compactions(each, QUIET_SECONDS)
        self._usage = (
            sum(each.cpu_seconds() for each in self.servers) - cpu,
            sum(each.written_bytes() for each in self.servers) - written,
            sum(each.peak_resident_bytes() for each in self.servers),
        )

    def cost(self) -> Cost:
        return Cost(" ".join(self._words), *self._usage, self._response_bytes, tuple(sorted(self.errors)))
