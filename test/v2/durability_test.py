"""v2 data survive crashes, leader changes, snapshots and backups, and expire on time.

Usage: durability_test.py TROUPE TROUPECTL
"""

import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from auth_client import Caller
from call_generator import CallGenerator
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from server_process import Server, wait_until
from v2_client import Call, Client, cluster


def connected(member):
    return contextlib.closing(Client(member.address))


def without_remaining_time(node):
    children = [without_remaining_time(child) for child in node.get("nodes", [])]
    return {**node, "ttl": "ttl" in node, "nodes": children}


def serves_quorum_reads(member):
    try:
        with connected(member) as client:
            return client.get("/", quorum="true").status == 200
    except ConnectionError:  # A member closes its client connections to install a snapshot.
        return False


def contents(member):
    """The index, all keys, and the oldest event below the root, by a read that waits for a quorum."""
    wait_until(lambda: serves_quorum_reads(member), member.log_tail)
    with connected(member) as client:
        trees = [client.get(path, recursive="true", sorted="true") for path in ("/", "/_hidden")]
        event = client.get("/", wait="true", recursive="true", waitIndex=max(trees[0].index - 50, 1)).json()
    nodes = [without_remaining_time(each["node"]) for each in (trees[0].json(), trees[1].json(), event)]
    return trees[0].index, nodes


def fill(member, seed):
    generator = CallGenerator(seed)
    with connected(member) as client:
        for _ in range(400):
            client.call(generator.next())
        client.call(Call("DELETE", "/_hidden", {"recursive": "true"}, {}))
        client.put("/_hidden/key", value="secret", ttl=100_000)
        client.put(f"/seed{seed}", value="last")


def restart(member):
    member.start()
    member.wait_ready()


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, count, arguments=()):
        """Returns the members, the leader first."""
        members = self.enterContext(cluster(TROUPE, self.directory, count, arguments))
        return members.leader_first()

    def troupectl(self, *arguments):
        return subprocess.run([TROUPECTL, *map(str, arguments)], check=True, stdout=subprocess.PIPE, text=True,
                              timeout=2 * PATIENCE_SECONDS).stdout


class Durability(Case):
    def test_acknowledged_writes_survive_kill_9(self):
        [member] = self.start(1)
        acknowledged = []

        def write(writer):
            with connected(member) as client, contextlib.suppress(OSError, http.client.HTTPException):
                for number in itertools.count():
                    response = client.call(Call("POST", "/queue", {}, {"value": f"{writer}-{number}"}))
                    acknowledged.append(response.json()["node"])

        for goal in (200, 400):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                writers = [pool.submit(write, writer) for writer in range(4)]
                try:
                    wait_until(lambda goal=goal: len(acknowledged) >= goal, "writes")
                finally:
                    member.kill()
            for writer in writers:
                writer.result()
            restart(member)
        with connected(member) as client:
            stored = client.get("/queue", quorum="true").json()["node"]["nodes"]
        self.assertEqual([node for node in acknowledged if node not in stored], [])
        self.assertEqual(len({node["key"] for node in acknowledged}), len(acknowledged))

    def test_data_survive_a_leader_change(self):
        leader, *followers = self.start(3)
        fill(leader, 1)
        before = contents(leader)
        leader.kill()
        self.assertEqual([contents(member) for member in followers], [before, before])
        fill(followers[0], 2)
        restart(leader)
        self.assertEqual(contents(leader), contents(followers[1]))

    def test_a_member_without_the_flag_applies_the_entries(self):
        leader, _, member = self.start(3)
        member.kill()
        member.arguments = []
        restart(member)
        fill(leader, 1)
        self.troupectl("--endpoints", member.address, "put", "barrier", "1")
        with connected(member) as client:
            refused = client.get("/")
        self.assertEqual(refused.status, 404)
        self.assertIn("--enable-v2", refused.text)
        member.kill()
        member.arguments = ["--enable-v2"]
        restart(member)
        self.assertEqual(contents(member), contents(leader))

    def test_data_arrive_in_a_snapshot(self):
        leader, away, other = members = self.start(3, [f"--quota-backend-bytes={512 << 20}"])
        away.kill()
        fill(leader, 1)
        # More than the log keeps for a member that is away.
        with Caller(leader) as caller:
            for number in range(100):
                caller.call("KV/Put", key=f"large{number}".encode(), value=os.urandom(1 << 20))
        for server in (leader, other):
            self.troupectl("--endpoints", server.address, *LONG_TIMEOUTS, "defrag")
            first = server.data_dir / "log" / "0000000000000001.seg"
            wait_until(lambda first=first: not first.exists(), "the release of the log")
        restart(away)
        away.wait_for_snapshot()
        self.assertEqual(contents(away), contents(leader))
        fill(away, 2)
        self.assertEqual(contents(away), contents(leader))
        self.assertEqual([member.metric("troupe_state_quarantined") for member in members], [0, 0, 0])

    def test_data_survive_backup_and_restore(self):
        [member] = self.start(1)
        fill(member, 1)
        backup = self.directory / "backup.db"
        self.troupectl("--endpoints", member.address, "snapshot", "save", backup)
        flags = ["--enable-v2", "--feature-gates=InitialCorruptCheck=true"]
        restored = Server(TROUPE, self.directory / "restored", flags)
        self.troupectl("snapshot", "restore", backup, "--name", restored.name, "--data-dir", restored.data_dir,
                       "--as-is", "--initial-advertise-peer-urls", restored.peer_url,
                       "--initial-cluster", f"{restored.name}={restored.peer_url}")
        with restored:
            self.assertEqual(contents(restored), contents(member))

    def test_v2_and_v3_do_not_see_each_other(self):
        [member] = self.start(1)
        self.troupectl("--endpoints", member.address, "put", "/shared", "v3")
        everything = ("--endpoints", member.address, "get", "", "--from-key", "-w", "json")
        before = self.troupectl(*everything)
        with connected(member) as client:
            self.assertEqual(client.put("/shared", value="v2").status, 201)
        self.assertEqual(self.troupectl(*everything), before)


class Expiry(Case):
    def next_event(self, member, path, after):
        with connected(member) as client:
            return client.get(path, wait="true", waitIndex=after.index + 1).json()

    def test_a_directory_expires_with_its_keys_and_not_early(self):
        [member] = self.start(1)
        with connected(member) as client:
            created = client.put("/dir", dir="true", ttl=2)
            last = client.put("/dir/key", value="1")
            event = self.next_event(member, "/dir", last)
            expiration = datetime.datetime.fromisoformat(created.json()["node"]["expiration"])
            self.assertGreaterEqual(datetime.datetime.now(datetime.UTC), expiration)
            self.assertEqual((event["action"], event["node"]["key"], event["node"]["modifiedIndex"]),
                             ("expire", "/dir", last.index + 1))
            self.assertEqual(client.get("/dir/key").status, 404)

    def test_refresh_and_an_empty_ttl_keep_a_key(self):
        [member] = self.start(1)
        with connected(member) as client:
            for path in ("/refreshed", "/cleared"):
                client.put(path, value="1", ttl=3)
            marker = client.put("/marker", value="1", ttl=3)
            self.assertEqual(client.put("/refreshed", refresh="true", ttl=1000).status, 200)
            self.assertEqual(client.put("/cleared", value="2", prevExist="true", ttl="").status, 200)
            self.assertEqual(self.next_event(member, "/marker", marker)["action"], "expire")
            self.assertEqual([node["value"] for node in client.get("/", sorted="true").json()["node"]["nodes"]],
                             ["2", "1"])

    def test_a_key_expires_once_after_a_leader_change(self):
        leader, *followers = self.start(3)
        with connected(leader) as client:
            created = client.put("/key", value="1", ttl=2)
        leader.kill()
        for member in followers:
            self.assertEqual(self.next_event(member, "/key", created)["action"], "expire")
            with connected(member) as client:
                self.assertEqual(client.get("/", quorum="true").index, created.index + 1)

    def test_a_key_expires_after_a_restart(self):
        [member] = self.start(1)
        with connected(member) as client:
            created = client.put("/key", value="1", ttl=2)
        member.kill()
        restart(member)
        self.assertEqual(self.next_event(member, "/key", created)["action"], "expire")


if __name__ == "__main__":
    TROUPE, TROUPECTL = map(os.path.abspath, sys.argv[1:3])
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
