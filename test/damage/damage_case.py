"""Shared setup for the tests that damage members' files. A script's first two arguments are troupe and troupectl."""

import hashlib
import itertools
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from server_process import Cluster, Server, founding, wait_until

API = EtcdApi()
TROUPE, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
BLOCK = 4096
REPLACED = "applied snapshot"


def value_of(name, size=6000):
    """Incompressible, so that it can be found in the files. From 4 KiB on it is in a blob file."""
    return random.Random(name).randbytes(size)


def flip(path, offset, bit=0):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ (1 << bit)]))


def flip_in(member, pattern, value):
    """Flips a bit of `value` in the last file that matches `pattern` and has it. Returns that file."""
    middle = value[len(value) // 2:][:16]
    path = [path for path in sorted(member.data_dir.glob(pattern)) if middle in path.read_bytes()][-1]
    flip(path, path.read_bytes().rindex(middle))
    return path


def fingerprint(directory):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in directory.rglob("*") if path.is_file()}


def ctl(*arguments):
    return subprocess.run([TROUPECTL, *map(str, arguments)], check=False, capture_output=True, text=True,
                          timeout=4 * PATIENCE_SECONDS)


def logged(member):
    return member.log_path.read_text(errors="replace")


class DamageCase(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clients = {}
        self.addCleanup(lambda: [client.close() for client in self.clients.values()])
        self.written = {}
        self.counter = itertools.count()

    def found(self, count, arguments=(), snapshot=None, name="cluster"):
        """Starts a cluster. One that is restored from `snapshot` has keys that its logs lack."""
        members = founding(count, TROUPE, self.home / name, arguments)
        for member in members if snapshot else ():
            done = ctl("snapshot", "restore", snapshot, "--data-dir", member.data_dir, "--name", member.name,
                       "--initial-cluster", member.initial_cluster, "--initial-advertise-peer-urls", member.peer_url)
            self.assertEqual(done.returncode, 0, done.stderr)
        return self.enterContext(members)

    def found_restored(self, count, arguments=()):
        """A cluster whose logs do not reach back to its first keys, old0 to old9."""
        [source] = self.found(1, name="source")
        for number in range(10):
            self.put(source, f"old{number}", 6000 if number % 2 else 40)
        self.assertEqual(ctl("--endpoints", source.address, "snapshot", "save", self.home / "old.db").returncode, 0)
        source.kill()
        return self.found(count, arguments, self.home / "old.db")

    def call(self, member, method, request, timeout=PATIENCE_SECONDS):
        """Connects anew after a failure or a restart, because gRPC would wait before it does."""
        client = self.clients.pop(member.pid, None) or Client(member.address)
        answer = client.call(method, request.SerializeToString(), timeout)
        if answer.ok:
            self.clients[member.pid] = client
        else:
            client.close()
        return answer

    def do(self, member, method, request):
        """Repeats a call while the member is unavailable."""
        wait_until(lambda: self.call(member, method, request).ok, lambda: f"{method}\n{member.log_tail()}")

    def put(self, member, key, size=6000):
        value = value_of(f"{key} {next(self.counter)}", size)
        self.do(member, "KV/Put", API.PutRequest(key=key.encode(), value=value))
        self.written[key] = value

    def flush(self, members):
        Cluster(members).settle()
        for member in members:
            self.do(member, "Maintenance/Defragment", API.DefragmentRequest())

    def read(self, member, key, timeout=2, serializable=False):
        """Returns whether the member serves the key. Fails the test if it serves another value than was written."""
        answer = self.call(member, "KV/Range", API.RangeRequest(key=key.encode(), serializable=serializable), timeout)
        if answer.ok:
            values = [kv.value for kv in API.RangeResponse.FromString(answer.payload).kvs]
            expected = [] if self.written[key] is None else [self.written[key]]
            self.assertTrue(values == expected, f"{member.name} has a wrong {key}\n{member.log_tail()}")
        return answer.ok

    def expect_all_keys(self, members):
        for member in members:
            wait_until(lambda member=member: all(self.read(member, key) for key in self.written),
                       lambda member=member: f"all keys at {member.name}\n{Cluster(members).log_tail()}",
                       2 * PATIENCE_SECONDS)

    def await_log(self, member, text):
        wait_until(lambda: text in logged(member), lambda: f"'{text}' from {member.name}\n{member.log_tail()}",
                   2 * PATIENCE_SECONDS)

    def expect_refusal(self, member, *texts):
        """The start fails, says each of `texts`, and changes no file."""
        before = fingerprint(member.data_dir)
        member.start()
        self.assertEqual(member.wait_end(), 1)
        for text in texts:
            self.assertIn(str(text), member.log_tail(3))
        self.assertEqual(fingerprint(member.data_dir), before)

    def salvage(self, members):
        """Returns the file and the lines about what it lacks. The file is None if nothing could be saved."""
        before = [fingerprint(member.data_dir) for member in members]
        output = pathlib.Path(tempfile.mkdtemp(dir=self.home), "salvaged.db")
        done = ctl("salvage", *(member.data_dir for member in members), "--to", output, "-w", "json")
        self.assertEqual([fingerprint(member.data_dir) for member in members], before)
        if not output.exists():
            self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
            return None, [done.stderr]
        *lacks, summary = map(json.loads, done.stdout.splitlines())
        self.assertEqual((done.returncode, summary["complete"]), (1, False) if lacks else (0, True), done.stderr)
        return output, [str(line["lacks"]) for line in lacks]

    def content_of(self, snapshot):
        """Restores a snapshot, and returns its keys."""
        [member] = self.found(1, snapshot=snapshot, name=snapshot.parent.name + "-restored")
        answer = self.call(member, "KV/Range", API.RangeRequest(key=b"\0", range_end=b"\0"))
        response = API.RangeResponse.FromString(answer.payload)
        old = self.call(member, "KV/Range", API.RangeRequest(key=b"a", revision=10**6))
        member.kill()
        self.assertGreater(response.header.revision, 10**9)
        self.assertIn("has been compacted", old.text)
        return {kv.key.decode(): kv.value for kv in response.kvs}

    def live_keys(self):
        return {key: value for key, value in self.written.items() if value is not None}

    def expect_complete_salvage(self, members):
        snapshot, lacks = self.salvage(members)
        self.assertEqual(lacks, [])
        self.assertTrue(self.content_of(snapshot) == self.live_keys())

    def joiner(self, name, members, is_learner=True):
        """Adds a member, and starts it."""
        member = Server(TROUPE, self.home / name, ["--initial-cluster-state", "existing"])
        member.name = name
        member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in [*members, member])
        self.addCleanup(member.kill)
        request = API.MemberAddRequest(peerURLs=[member.peer_url], isLearner=is_learner)
        self.do(members[0], "Cluster/MemberAdd", request)
        if is_learner:
            Cluster(members).settle()
        member.start()
        return member


def main():
    unittest.main(argv=[sys.argv[0], *(argument for argument in sys.argv[3:] if not os.path.exists(argument))])
