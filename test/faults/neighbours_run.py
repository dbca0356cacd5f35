"""Runs one case of neighbours.py on one server, in a temporary directory.

    failure = run(case, ["/usr/bin/etcd"], seconds=60)
"""

import contextlib
import os
import random
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

from auth_client import API
from etcd_api import Client
from neighbours import FILL_PIPE, LAUNCHES, RUNNING_JOBS, STOPPED_JOBS, Case
from server_process import Cluster, Server, ServerFailed, founding, wait_until

import grpc  # after etcd_api, which configures it

FLAGS = ("--heartbeat-interval=50", "--election-timeout=500")
CALL_SECONDS = 5
# File modes do not apply to root unless it gives up these capabilities.
OBEY_MODES = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
PORT_LOCK = threading.Lock()  # free_port is not thread-safe


def run(case: Case, server: list[str], seconds: float, keep: Path | None = None) -> str:
    """Returns how the server failed, or "" if it kept its data and served each call within `seconds`.

    `keep`: a directory for the members' logs, which include the output of the jobs.
    """
    with tempfile.TemporaryDirectory() as directory:
        with PORT_LOCK:
            members = founding(case.size, server, directory, FLAGS)
        attempt = Run(members, server, seconds)
        try:
            attempt.execute(case)
        except ServerFailed as failure:
            return f"{attempt.stage}: {failure}"
        finally:
            members.kill()
            for member in members if keep else ():
                keep.mkdir(parents=True, exist_ok=True)
                member.log_path.copy(keep / member.name)
    return ""


class Run:
    def __init__(self, members: Cluster, server: list[str], seconds: float) -> None:
        self.members, self.server, self.seconds = members, server, seconds
        self.written: dict[bytes, bytes] = {}
        self.stage = "at the start"

    def execute(self, case: Case) -> None:
        self.start(case.names("start"))
        self.maintain(case.names("before"))
        for name in case.names("while up"):
            self.stage = f'after "{name}"'
            for command in RUNNING_JOBS[name]:
                self.shell(command)
                self.write_and_read()
        self.maintain(case.names("after"))
        self.members.kill()
        for name in case.names("while down"):
            self.shell("; ".join(STOPPED_JOBS[name]))
        self.stage = "at the restart"
        self.start(case.names("restart"))

    def start(self, launches: list[str]) -> None:
        launcher = [word for name in launches for word in ("sh", "-c", LAUNCHES[name], "sh")]
        for member in self.members:
            member.use([*OBEY_MODES, *launcher, *self.server])
            member.start()
        self.write_and_read()  # Cluster.start would wait for a log line.
        self.shell(FILL_PIPE)
        self.write_and_read()

    def shell(self, command: str) -> None:
        """Runs `command` for all members at once. It may fail on single files, which the server removes meanwhile."""
        jobs = []
        for member in self.members:
            names = {"DATA": str(member.data_dir), **({"PID": str(member.pid)} if member.running else {})}
            with member.log_path.open("ab") as log:
                jobs.append(subprocess.Popen(["sh", "-uc", command], cwd=member.data_dir, stdout=log, stderr=log,
                                             env={"PATH": os.environ["PATH"], **names}))
        for job in jobs:
            job.wait()

    def maintain(self, calls: list[str]) -> None:
        for name in calls:
            self.stage = f"in a call of {name}"
            for member in self.members:
                self.call(member, f"Maintenance/{name.title()}")
            self.write_and_read()

    def write_and_read(self) -> None:
        """Puts a small and a large value through each member, and expects all acknowledged values on each."""
        for member in self.members:
            for size in 100, 20_000:
                key = b"key%d" % len(self.written)
                self.written[key] = random.Random(key).randbytes(size)
                self.call(member, "KV/Put", API.PutRequest(key=key, value=self.written[key]).SerializeToString())
        for member in self.members:
            response = self.call(member, "KV/Range", API.RangeRequest(key=b"k", range_end=b"l").SerializeToString())
            found = {each.key: each.value for each in API.RangeResponse.FromString(response).kvs}
            if lost := sum(found.get(key) != value for key, value in self.written.items()):
                raise ServerFailed(f"{member.name} has lost {lost} of {len(self.written)} keys")

    def call(self, member: Server, method: str, request: bytes = b"") -> bytes:
        """Retries until the call succeeds or a member has exited. Returns the last message of the response."""
        errors = []

        def attempt() -> list[bytes]:
            for each in self.members:
                if not each.running:
                    raise ServerFailed(f"{each.name} exited with {each.wait_end()}: {each.log_tail(1)[:500]}")
            with contextlib.closing(Client(member.address)) as client:
                try:
                    return list(client.stream(method, iter([request]), timeout=CALL_SECONDS))
                except grpc.RpcError as error:
                    errors.append(error.details())
                    return []

        return wait_until(attempt, lambda: f"{method} on {member.name}: {errors[-1]}", self.seconds)[-1]
