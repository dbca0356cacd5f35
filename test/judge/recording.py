"""Records the responses of the etcd version that Troupe reports, and replays them in place of a running etcd.

A judge sends everything for its reference server through a tape. A recording has one line per seed, a Python literal:
the seed, the server's addresses, and the steps. A step is one request: its CRC-32, its response, and the messages that
arrived on streams before the next request. A replay delivers these messages at the same step.
"""

import ast
import contextlib
import lzma
import os
import pathlib
import queue
import re
import subprocess
import threading
import zlib
from typing import NamedTuple

from etcd_api import SOURCE_ROOT, Answer, Client
from server_process import ServerFailed

VERSION = re.search(r'etcd_version = "(.+)"', (SOURCE_ROOT / "messages/version.hpp").read_text())[1]
DIRECTORY = pathlib.Path(__file__).with_name(f"etcd-{VERSION}")
HELP = f"replays etcd {VERSION} instead of running --left; with TROUPE_RECORD=1, records it from --left"
ADVICE = "If the judge's calls have changed, record them again; see docs/internals/testing.md."


class NotRecorded(ServerFailed):
    """The judge has sent a request that the recording does not have at this step."""


class Step(NamedTuple):
    checksum: int
    response: object
    messages: list  # of (number of the stream, message)


def checksum(request):
    return zlib.crc32(repr(request).encode())


class Passthrough:
    """The tape of a server that is not recorded. Requests, responses and messages must be plain literals."""

    def call(self, _request, send):
        """Returns the response of `send()`."""
        return send()

    def stream(self, _request, start):
        """Returns the iterator of `start()`, for one thread to read. Its last message is a tuple ("end", text)."""
        return start()


class Recorder:
    def __init__(self):
        self.steps = []
        self._streams = 0
        self._lock = threading.Lock()

    def call(self, request, send):
        with self._lock:
            self.steps.append(Step(checksum(request), None, []))
        response = send()
        with self._lock:
            self.steps[-1] = self.steps[-1]._replace(response=response)
        return response

    def stream(self, request, start):
        self.call(request, lambda: None)
        self._streams += 1
        return self._copy(self._streams, start())

    def _copy(self, number, messages):
        for message in messages:
            with self._lock:
                self.steps[-1].messages.append((number, message))
            yield message


class Player:
    def __init__(self, steps):
        self._steps = enumerate(map(Step._make, steps), 1)
        self._streams = []

    def call(self, request, _send):
        number, step = next(self._steps, ("after the last", None))
        if step is None or step.checksum != checksum(request):
            raise NotRecorded(f"request {number} is not in the recording: {request!r:.300}\n{ADVICE}")
        for stream, message in step.messages:
            self._streams[stream - 1].put(message)
        return step.response

    def stream(self, request, start):
        self._streams.append(queue.SimpleQueue())
        self.call(request, start)
        return iter(self._streams[-1].get, None)


def tape_of(server_or_client):
    return getattr(server_or_client, "tape", Passthrough())


class TapedClient(Client):
    """Sends unary calls through the server's tape. BidiCall does that for streams."""

    def __init__(self, server):
        super().__init__(server.address)
        self.tape = tape_of(server)

    def call(self, method, payload):
        send = super().call
        return Answer(*self.tape.call((method, payload), lambda: tuple(send(method, payload))))


class ReplayedServer(NamedTuple):
    """Stands for `Nodes`. `addresses` are those that the recorded responses contain; `address` is never dialed."""

    tape: Player
    addresses: list
    address: str = "replayed.invalid:1"
    peer_address: str = "replayed.invalid:2"
    tls: None = None
    running: bool = True


class Recording:
    """The recording of one judge. With TROUPE_RECORD=1, it is made anew from the etcd that `command` starts."""

    def __init__(self, name, command):
        self._path = DIRECTORY / f"{name}.xz"
        self._lines = {}
        self._records = os.environ.get("TROUPE_RECORD") == "1"
        if self._records:
            found = subprocess.check_output([*command, "--version"], text=True).split()[2]
            if found != VERSION:
                raise ServerFailed(f"cannot record etcd {found}: set ETCD_BIN to etcd {VERSION}")
        else:
            lines = lzma.decompress(self._path.read_bytes()).decode().splitlines()
            self._lines = {int(line[1 : line.index(",")]): line for line in lines}

    @contextlib.contextmanager
    def server(self, seed, etcd):
        """Yields the reference server for a seed. `etcd` is a `Nodes`, which is started only for recording."""
        if not self._records:
            if seed not in self._lines:
                raise ServerFailed(f"seed {seed} is not in {self._path}. {ADVICE}")
            _, addresses, steps = ast.literal_eval(self._lines[seed])
            yield ReplayedServer(Player(steps), addresses)
            return
        with etcd:
            etcd.tape = Recorder()
            yield etcd
            self._lines[seed] = repr((seed, etcd.addresses, list(map(tuple, etcd.tape.steps))))

    def save(self):
        """Writes the seeds that were recorded. Does nothing after a replay."""
        if self._records:
            DIRECTORY.mkdir(exist_ok=True)
            self._path.write_bytes(lzma.compress("".join(f"{line}\n" for line in self._lines.values()).encode()))


class NoRecording:
    """For a judge that runs its reference server and keeps nothing."""

    def server(self, _seed, etcd):
        return etcd

    def save(self):
        pass
