"""What tests of a running cluster share: real processes, stock etcdctl or troupectl at them, and a load whose every
acknowledged write must be there in the end.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS  # noqa: E402
from etcd_api import Client, EtcdApi  # noqa: E402
from server_process import Cluster, Server, founding, wait_until  # noqa: E402

API = EtcdApi()
ENVIRONMENT = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}
until = wait_until


def attempt(tool, members, *arguments):
    endpoints = ",".join(member.address for member in members)
    return subprocess.run([tool, "--endpoints", endpoints, *arguments], capture_output=True, text=True,
                          timeout=2 * PATIENCE_SECONDS,
                          env=ENVIRONMENT, check=False)


def ctl(tool, members, *arguments):
    """Of the endpoints of `members`; what it prints."""
    done = attempt(tool, members, *LONG_TIMEOUTS, *arguments)
    if done.returncode != 0:
        raise AssertionError(f"{tool} {' '.join(arguments)}: {done.stdout}{done.stderr}")
    if arguments[0] == "member" and arguments[1] != "list":
        Cluster(members).settle()
    return done.stdout


def etcdctl(members, *arguments):
    return ctl("etcdctl", members, *arguments)


class Load(threading.Thread):
    """Puts key after key, each to the next of those who serve."""

    def __init__(self, members, value=b"v"):
        super().__init__(daemon=True)
        self.members = members  # may grow meanwhile
        self.acknowledged = 0
        self._value = value
        self._over = False

    def run(self):
        clients, turn = {}, 0
        while not self._over:
            turn += 1
            member = self.members[turn % len(self.members)]
            client = clients.get(member) or clients.setdefault(member, Client(member.address))
            request = API.PutRequest(key=b"load/%06d" % self.acknowledged, value=self._value)
            if client.call("KV/Put", request.SerializeToString(), 2.0).ok:
                self.acknowledged += 1
        for client in clients.values():
            client.close()

    def stop(self):
        """How many writes were acknowledged."""
        self._over = True
        self.join()
        return self.acknowledged


class Running(unittest.TestCase):
    """`program`: the server."""

    program = None

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def start(self, members):
        return self.enterContext(Cluster(members))

    def found(self, count, arguments=()):
        return self.start(founding(count, self.program, self.directory, arguments))

    def joiner(self, name, members):
        """Not started yet."""
        result = Server(self.program, self.directory / name, ["--initial-cluster-state", "existing"])
        result.name = name
        result.initial_cluster = ",".join(f"{each.name}=http://{each.peer_address}" for each in [*members, result])
        self.addCleanup(result.kill)
        return result

    def load(self, members, value=b"v"):
        """Running."""
        load = Load(members, value)
        load.start()
        self.addCleanup(load.stop)
        return load

    def statuses(self, members):
        by_address = {each.address: each for each in members}
        lines = json.loads(etcdctl(members, "endpoint", "status", "-w", "json"))
        return {by_address[line["Endpoint"]]: line["Status"] for line in lines}

    def id_of(self, member):
        return f"{self.statuses([member])[member]['header']['member_id']:x}"

    def leader(self, members):
        return Cluster(members).leader()

    def hashes(self, members, revision=0):
        """The different ones."""
        lines = etcdctl(members, "endpoint", "hashkv", f"--rev={revision}").splitlines()
        self.assertEqual(len(lines), len(members))
        return {line.split(",")[1].strip() for line in lines}
