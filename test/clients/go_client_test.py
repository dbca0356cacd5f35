#!/usr/bin/env python3
"""etcd's own Go client with three endpoints keeps working while leaders are killed.

Usage:
    go_client_test.py build/apps/troupe/troupe [--rounds 50] [--relays]

Builds leader_kills.go with what Debian's golang-etcd-server-dev ships, without a network. Each
round: kill -9 of the leader, writes go on, the member comes back. Exit status: 0 nothing that was
acknowledged is lost, and require-leader watches and the lease went on; 1 else. GOCACHE is honoured.
"""

import argparse
import os
import pathlib
import queue
import statistics
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))

from deadlines import PATIENCE_SECONDS
from relay_process import Relay
from server_process import DIE_WITH_PARENT, Cluster, ServerFailed, founding

GO_SOURCES = "/usr/share/gocode"
CLIENT_OF_3_4, CLIENT_SINCE_3_5 = "go.etcd.io/etcd/clientv3", "go.etcd.io/etcd/client/v3"
WRITES_BETWEEN_KILLS = 20
# Require-leader calls wait this long for an election. Generous, so that a busy machine does not fail the test.
ELECTION_TIMEOUT = "--election-timeout=5000"


def build(directory, path=HERE / "leader_kills.go"):
    program = directory / path.stem
    source = path.read_text()
    if pathlib.Path(GO_SOURCES, "src", CLIENT_SINCE_3_5).is_dir():
        source = source.replace(CLIENT_OF_3_4, CLIENT_SINCE_3_5)
        source = source.replace("go.etcd.io/etcd/contrib/recipes", CLIENT_SINCE_3_5 + "/experimental/recipes")
    program.with_suffix(".go").write_text(source)
    environment = {
        **os.environ,
        "GO111MODULE": "off",
        "GOPATH": GO_SOURCES,
        "GOCACHE": os.environ.get("GOCACHE", str(directory / "cache")),
        "GOFLAGS": "-p=2",
    }
    subprocess.run(["go", "build", "-o", program, program.with_suffix(".go")], check=True, env=environment)
    return program


class GoClient:
    """The running program and the numbers of the writes that it was told are done."""

    def __init__(self, program, members, *arguments):
        endpoints = ",".join(member.address for member in members)
        self._process = subprocess.Popen(
            [*DIE_WITH_PARENT, str(program), endpoints, *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self._lines = queue.SimpleQueue()
        self._reader = threading.Thread(target=self._read)
        self._reader.start()
        self.done = 0

    def _read(self):
        for line in self._process.stdout:
            self._lines.put(line)
        self._lines.put(None)

    def await_writes(self, count):
        """Seconds until so many more were acknowledged."""
        began, target = time.monotonic(), self.done + count
        while self.done < target:
            try:
                line = self._lines.get(timeout=PATIENCE_SECONDS)
            except queue.Empty:
                raise ServerFailed(f"no write was acknowledged for {PATIENCE_SECONDS} s") from None
            if line is None or not line.strip().isdigit():
                raise ServerFailed(f"the client ended: {line}")
            self.done = int(line)
        return time.monotonic() - began

    def forget_waiting(self):
        """What was acknowledged until now does not count for the next wait."""
        while not self._lines.empty():
            self.done = int(self._lines.get())

    def finish(self):
        """What it found broken."""
        self._process.stdin.close()
        self._process.wait(2 * PATIENCE_SECONDS)
        self._reader.join()
        lines = []
        while (line := self._lines.get()) is not None:
            if line.strip().isdigit():
                self.done = int(line)
            else:
                lines.append(line.strip())
        if self._process.returncode and not lines:
            lines.append(f"the client ended with {self._process.returncode}")
        return lines

    def kill(self):
        if self._process.poll() is None:
            self._process.kill()
        self._process.wait()


def run(program, binary, rounds, directory, behind_relays):
    """What is broken."""
    members = founding(3, binary, directory, [ELECTION_TIMEOUT])
    relays = [Relay(binary, directory / name, members) for name in ("r1", "r2") if behind_relays]
    servers, client = Cluster(members + relays), None
    try:
        servers.start()
        client, outages = GoClient(program, relays or members), []
        for _ in range(rounds):
            client.await_writes(WRITES_BETWEEN_KILLS)
            leader = members.leader()
            leader.kill()
            client.forget_waiting()
            outages.append(client.await_writes(1))
            leader.start()
            leader.wait_ready()
        client.await_writes(WRITES_BETWEEN_KILLS)
        broken = client.finish()
        print(
            f"{rounds} kills, {client.done} writes; a write after the kill: median "
            f"{statistics.median(outages):.3f} s, worst {max(outages):.3f} s"
        )
        return broken
    finally:
        if client:
            client.kill()
        servers.kill()


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("troupe")
    parser.add_argument("--rounds", type=int, default=50)
    parser.add_argument("--relays", action="store_true", help="the client's endpoints are two relays")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        directory = pathlib.Path(directory)
        try:
            broken = run(
                build(directory),
                os.path.abspath(arguments.troupe),
                arguments.rounds,
                directory,
                arguments.relays,
            )
        except ServerFailed as failure:
            broken = [str(failure)]
    for line in broken:
        print(line)
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
