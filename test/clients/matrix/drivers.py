"""Builds and runs one small program for each client library.

A driver takes `ADDRESS,ADDRESS,... [SETTING]`. For each input line `OPERATION KEY` it starts a call with a timeout of
5 s, and prints `KEY ok` or `KEY ERROR` when that has ended. It adds no retries of its own.

put     writes KEY
get     reads the key `fixed`
renew   opens a stream and renews the lease 1 once
list    reads `fixed` with RangeStream
watch   watches `fixed` from revision 1, until the first event
"""

import itertools
import shutil
import subprocess
import threading
from pathlib import Path
from typing import NamedTuple

from server_process import DIE_WITH_PARENT, wait_until

SOURCE = Path(__file__).resolve().parent
UNARY = ("put", "get")
BUILD_COMMANDS = {
    "go": "go build -o driver . && go vet && gofmt -d . | diff /dev/null -",
    "java": "mvn --quiet compile org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies",
    "python": "python3 -m venv venv && venv/bin/pip install --quiet -r requirements.txt",
    "node": "npm install --silent --ignore-scripts",
    "rust": "cargo build --quiet",
}
TOOLS = ("go", "mvn", "npm", "cargo")


class Library(NamedTuple):
    name: str
    command: list[str]
    streams: tuple[str, ...]
    settings: tuple[str, ...] = ()
    moves: bool = True  # It sends a refused call to another endpoint.
    retries_blindly: bool = False  # It repeats a write after a lost connection, and avoids an endpoint after timeouts.


def installed(troupe_driver):
    """The libraries that need no download. Debian's grpcio is older than gRPC 1.60."""
    grpcio = ["/usr/bin/python3", "-B", str(SOURCE / "python/driver.py")]
    streams = ("renew", "list", "watch")
    return [Library("Troupe's C++ client", [troupe_driver], ("watch",)),
            Library("Debian's grpcio", grpcio, streams),
            Library("Debian's grpcio, round_robin", grpcio, streams, ("round_robin",))]


def build(directory):
    for name, command in BUILD_COMMANDS.items():
        shutil.copytree(SOURCE / name, directory / name, dirs_exist_ok=True)
        subprocess.run(command, shell=True, cwd=directory / name, stdin=subprocess.DEVNULL, check=True)


def built(directory):
    """The libraries that `build` has put into the directory."""
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp",
            f"{directory}/java/target/classes:{directory}/java/target/dependency/*", "Driver"]
    grpcio = [f"{directory}/python/venv/bin/python", f"{directory}/python/driver.py"]
    node = ["node", f"{directory}/node/driver.mjs"]
    return [Library("clientv3", [f"{directory}/go/driver"], ("renew", "list", "watch")),
            Library("jetcd", java, ("renew", "watch")),
            Library("grpcio", grpcio, ("renew", "list", "watch")),
            Library("grpcio, round_robin", grpcio, ("renew", "list", "watch"), ("round_robin",)),
            Library("etcd3", node, ("renew", "watch"), retries_blindly=True),
            Library("etcd3, safe retries", node, ("renew", "watch"), ("safe",)),
            Library("etcd-client", [f"{directory}/rust/target/debug/driver"], ("renew", "watch"), moves=False)]


class Driver:
    """A running driver. `results` maps each key to its operation and its result, which is None until the call ends."""

    keys = (f"key{number}" for number in itertools.count())

    def __init__(self, library, servers, log):
        self.library, self.results = library, {}
        self.operations = [*UNARY, *library.streams]
        self._process = subprocess.Popen(
            [*DIE_WITH_PARENT, *library.command, ",".join(each.address for each in servers), *library.settings],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            key, result = line.rstrip().split(" ", 1)
            self.results[key][1] = result

    def close(self):
        self._process.kill()
        self._reader.join()
        self._process.communicate()

    def begin(self, operation):
        key = next(self.keys)
        self.results[key] = [operation, None]
        self._process.stdin.write(f"{operation} {key}\n")
        return key

    def call(self, operation):
        key = self.begin(operation)
        return wait_until(lambda: self.results[key][1], f"{operation} of {self.library.name}")

    def finish(self):
        """Waits for all calls, and returns and forgets their results."""
        wait_until(lambda: all(result for _, result in self.results.values()), f"the calls of {self.library.name}")
        results, self.results = self.results, {}
        return results
