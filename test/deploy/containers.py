"""Runs the file system that image_build_test.py exported, the way a container runtime would. Needs root.

A container has a read-only root, its own mount and process namespaces, and no capabilities. Unlike a runtime, this sets
up no cgroup and no seccomp filter. All addresses exist only in the test's own network namespace.
"""

import dataclasses
import itertools
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.request

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / name) for name in ("support", "faults", "apps/troupe")]
import namespaces
from chroot import SKIPPED, run
from dns_server import DnsServer
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

DEPLOY = TESTS.parent / "deploy"
GATEWAY = "10.77.0.1"
TIMEOUT_SECONDS = 2 * PATIENCE_SECONDS
_numbers = itertools.count(2)


def program(name):
    """The path in the variable NAME, else the program in PATH. Ends the test as skipped if there is none."""
    variable = name.upper().replace("-", "_")
    if path := os.environ.get(variable) or shutil.which(name):
        return path
    print(f"skipped: needs {name} in PATH or in {variable}")
    sys.exit(SKIPPED)


def new_address():
    return f"10.77.0.{next(_numbers)}"


def http_ok(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=PATIENCE_SECONDS):
            return True
    except OSError:
        return False


class Host:
    """A network namespace with `address` on the test's bridge."""

    _names = (f"host{n}" for n in itertools.count())

    def __init__(self, address):
        self.address, self.name = address, next(self._names)
        run("ip", "netns", "add", self.name)
        run("ip", "link", "add", self.name, "master", "br0", "up", "type", "veth", "peer", "eth0", "netns", self.name)
        run("ip", "-n", self.name, "-batch", "-", input=f"address add {address}/24 dev eth0\nlink set lo up\n"
            "link set eth0 up\n")
        run("ip", "neighbour", "flush", "dev", "br0")


@dataclasses.dataclass
class Spec:
    """What to run. An empty field takes the image's value."""

    command: list = None
    env: dict = dataclasses.field(default_factory=dict)
    mounts: list = dataclasses.field(default_factory=list)  # (source, target, read-only)


class Container:
    def __init__(self, case, spec, host):
        self.spec, self.host, self._root, self._config = spec, host, case.image / "rootfs", case.config
        self._directory = pathlib.Path(tempfile.mkdtemp(dir=case.directory))
        self._process = None

    def _command_line(self, command):
        spec, config = self.spec, self._config
        files = {"resolv.conf": f"nameserver {GATEWAY}\noptions ndots:0\n",  # as with Docker
                 "hosts": "127.0.0.1 localhost\n::1 localhost\n"}
        mounts = list(spec.mounts)
        for name, text in files.items():
            if not (self._directory / name).exists():
                (self._directory / name).write_text(text)
            mounts.append((self._directory / name, f"/etc/{name}", True))
        steps = [["mount", "--bind", "-o", "ro", self._root, self._root],
                 ["mount", "-t", "proc", "proc", self._root / "proc"], ["mount", "--rbind", "/dev", self._root / "dev"]]
        for source, target, read_only in mounts:
            inside = self._root / target.lstrip("/")
            if source.is_dir():
                inside.mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--bind", "-o", "ro" if read_only else "rw", source, inside])
        uid, gid = config["User"].split(":")
        env = dict(each.split("=", 1) for each in config["Env"]) | spec.env
        steps.append(["exec", "capsh", f"--chroot={self._root}", "--drop=all", "--no-new-privs", f"--gid={gid}",
                      f"--groups={gid}", f"--uid={uid}", "--shell=/bin/sh", "--",
                      "-c", 'cd "$0" && exec /usr/bin/env -i "$@"', config["WorkingDir"],
                      *(f"{name}={value}" for name, value in env.items()), *command])
        return ["nsenter", f"--net=/run/netns/{self.host.name}", "unshare", "--mount", "--pid", "--fork", "sh", "-ec",
                "\n".join(shlex.join(map(str, step)) for step in steps)]

    def start(self):
        with (self._directory / "log").open("a") as log:
            self._process = subprocess.Popen(self._command_line(self.spec.command or self._config["Cmd"]),
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def exec(self, *command):
        """Runs another command with the container's user, variables, volumes and network."""
        return subprocess.run(self._command_line(command), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=TIMEOUT_SECONDS)

    def output(self, *command):
        done = self.exec(*command)
        if done.returncode != 0:
            raise AssertionError(f"{command} failed: {done.stderr}\n{self.log()}")
        return done.stdout

    def log(self):
        return (self._directory / "log").read_text()

    def wait_until(self, condition, what):
        """Fails at once if the container ends."""
        def holds():
            if self._process.poll() is not None:
                raise AssertionError(f"ended with status {self._process.returncode}:\n{self.log()}")
            return condition()
        wait_until(holds, lambda: f"{what}\n{self.log()}", TIMEOUT_SECONDS)

    def healthy(self):
        """Runs the image's health check."""
        kind, *command = self._config["Healthcheck"]["Test"]
        assert kind == "CMD"
        return self.exec(*command).returncode == 0

    def stop(self, number=signal.SIGTERM):
        """Signals the container's process 1, and returns its exit status."""
        pid = self._process.pid
        while self._process.poll() is None:
            if children := pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                os.kill(int(children[0]), number)
                break
        return self._process.wait(TIMEOUT_SECONDS)


class ImageCase(unittest.TestCase):
    """Call `main` to run subclasses."""

    image = config = dns = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.dns.reset()

    def start(self, spec, address):
        """Starts a container on a new Host with `address`."""
        container = Container(self, spec, Host(address)).start()
        self.addCleanup(container.stop, signal.SIGKILL)
        return container

    def named_volume(self, name, target):
        """A mount of a Docker volume, which starts as a copy of the image's directory."""
        if not (self.directory / name).exists():
            run("cp", "-a", self.image / "rootfs" / target.lstrip("/"), self.directory / name)
        return self.directory / name, target, False

    def wait_for_lookups(self, container, name):
        """Waits until `name` has been looked up a few more times."""
        query = (name, 1)
        before = self.dns.queries.count(query)
        container.wait_until(lambda: self.dns.queries.count(query) >= before + 5, f"lookups of {name}")


def main():
    """Takes the output directory of image_build_test.py from the command line."""
    image = ImageCase.image = pathlib.Path(sys.argv[1]).resolve()
    if os.geteuid() != 0 or not (image / "config.json").exists():
        print("skipped: needs root, and the image that the test image_build makes")
        sys.exit(SKIPPED)
    namespaces.enter()
    del sys.argv[1]
    run("ip", "link", "add", "br0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
    run("ip", "address", "add", f"{GATEWAY}/24", "dev", "br0")
    ImageCase.config, ImageCase.dns = json.loads((image / "config.json").read_text()), DnsServer(GATEWAY)
    unittest.main()
