"""A member that restarts or joins gives no final answer from its old state. Usage: catch_up_test.py TROUPE TROUPECTL

TOKENS is the least number of logins (default 1000).
"""

import collections
import concurrent.futures
import itertools
import os
import random
import signal
import subprocess
import threading
import time

from auth_case import AuthCase, main
from auth_client import CHEAP_HASHES, OK, Caller, password_of, prefix
from etcd_api import RECONNECT
from relay_process import Relay
from server_process import Server, wait_until
from tcp_forwarder import forwarder

TOKENS = int(os.environ.get("TOKENS", "1000"))
CLIENTS = 6
ALICE = {"name": "alice", "password": password_of("alice")}
# A stream with a token is reset with REFUSED_STREAM, which gRPC retries by itself.
SENT_ELSEWHERE = {"UNAVAILABLE there is no connection available", "UNAVAILABLE Received RST_STREAM with error code 7"}
USES = [
    ("KV/Put", {"key": b"a/k"}),
    ("KV/Range", {"key": b"a/k"}),
    ("KV/Range", {"key": b"a/k", "serializable": True}),
    ("Lease/LeaseGrant", {"TTL": 5}),
    ("Maintenance/Status", {}),
    ("Watch/Watch", {"create_request": {"key": b"a/k"}}),
]


class CatchUpCase(AuthCase):
    def new_member(self, name, members):
        member = Server(self.troupe, self.directory / name, [CHEAP_HASHES, "--initial-cluster-state=existing"])
        self.addCleanup(member.kill)
        member.name = name
        member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in [*members, member])
        return member


class NewTokens(CatchUpCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(self.members(3))
        self.connect(self.cluster[0]).enable_auth().add_user("alice", prefix("READWRITE", b"a/"))
        flags = ["--user=root", f"--password={password_of('root')}"]
        self.relay = self.enterContext(Relay(self.troupe, self.directory / "relay", self.cluster, flags))
        self.callers = {}
        # A member that is down, and keeps the tokens of all logins that begin now.
        self.starting = None
        self.seen_starting = [None] * CLIENTS
        self.accepted = collections.Counter()
        self.refusals = []
        self.ended = threading.Event()

    def caller(self, server):
        if server not in self.callers:
            self.callers[server] = self.enterContext(Caller(server, options=RECONNECT))
        return self.callers[server]

    def use(self, server, token, method, fields):
        """Returns whether the server gave a final answer."""
        status, response = self.caller(server).with_token(token).send(method, **fields)
        status = getattr(response, "cancel_reason", "") or status
        if status.startswith("UNAVAILABLE"):
            return False
        if status == OK:
            self.accepted[server.name] += 1
        else:
            self.refusals.append(f"{server.name}: {method}: {status}")
        return True

    def run_client(self, number):
        """Uses each token once. Half of those from a member's downtime go to that member, as soon as it listens."""
        chance = random.Random(number)
        while not self.ended.is_set():
            starting = self.seen_starting[number] = self.starting
            issuer, *others = chance.sample(members := list(self.cluster), len(members))
            status, response = self.caller(issuer).send("Auth/Authenticate", **ALICE)
            if status != OK:
                time.sleep(0.005)
                continue
            others.insert(chance.randint(0, len(others)), self.relay)
            use = chance.choice(USES)
            for server in itertools.cycle([starting] if starting and number % 2 else others):
                if self.use(server, response.token, *use) or self.ended.is_set():
                    break
                time.sleep(0.005)

    def start_among_clients(self, member):
        # A restart ends the tokens from before it, so their calls must be over.
        self.starting = member
        wait_until(lambda: set(self.seen_starting) == {member}, "all clients to begin a login")
        before = self.accepted[member.name]
        member.start()
        member.wait_ready()
        self.starting = None
        wait_until(lambda: set(self.seen_starting) == {None}, "all clients to finish their calls")
        wait_until(lambda: self.accepted[member.name] > before or self.refusals, member.log_tail)

    def as_root(self, method, **fields):
        def attempt():
            status, response = self.caller(self.cluster[0]).login("root").send(method, **fields)
            return status == OK and response

        return wait_until(attempt, method)

    def restart(self, member, how):
        member.signal(how)
        member.wait_end()
        self.start_among_clients(member)

    def replace(self, old, name):
        self.cluster.remove(old)
        [old_id] = [each.ID for each in self.as_root("Cluster/MemberList").members if each.name == old.name]
        self.as_root("Cluster/MemberRemove", ID=old_id)
        old.wait_end()
        new = self.new_member(name, self.cluster)
        # On the old client port, where the relay looks for it.
        new.address = old.address
        self.as_root("Cluster/MemberAdd", peerURLs=[new.peer_url])
        self.cluster.settle()
        self.start_among_clients(new)
        self.cluster.append(new)
        wait_until(lambda: not any(each.isLearner for each in self.as_root("Cluster/MemberList").members), "its vote")

    def test_none_is_refused_while_members_restart_and_join(self):
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.run_client, number) for number in range(CLIENTS)]
            try:
                for turn in itertools.count():
                    leader, follower, _ = self.cluster.leader_first()
                    self.restart(follower, signal.SIGKILL if turn % 2 else signal.SIGTERM)
                    self.restart(leader, signal.SIGTERM if turn % 2 else signal.SIGKILL)
                    self.replace(self.cluster[0], f"new{turn}")
                    if self.accepted.total() >= TOKENS or self.refusals:
                        break
            finally:
                self.ended.set()
                for client in clients:
                    client.result()
        self.assertEqual(self.refusals, [])
        self.assertGreater(self.accepted["relay"], 0)
        print(f"figure: {self.accepted.total()} new tokens accepted, {self.accepted['relay']} of them through a relay, "
              f"during {2 * (turn + 1)} restarts and {turn + 1} joins")


class SlowSnapshot(CatchUpCase):
    def restored_member(self):
        """Returns a running member with auth on, whose log does not begin at entry 1."""
        root = self.single()
        for number in range(4):
            root.call("KV/Put", key=b"%d" % number, value=os.urandom(1_000_000))
        (member,), backup = self.members(1, directory="restored"), self.directory / "backup"
        for arguments in (["save", backup, f"--endpoints={self.server.address}", f"--user=root:{password_of('root')}"],
                          ["restore", backup, f"--data-dir={member.data_dir}", f"--name={member.name}",
                           f"--initial-cluster={member.initial_cluster}",
                           f"--initial-advertise-peer-urls={member.peer_url}"]):
            subprocess.run([self.troupectl, "snapshot", *arguments], check=True, capture_output=True)
        return self.enterContext(member)

    def test_a_joining_member_sends_every_call_elsewhere(self):
        first = self.restored_member()
        root = self.connect(first).login("root")
        joiner = self.new_member("joiner", [first])
        joiner.peer_proxy = self.enterContext(forwarder(joiner.peer_address, upload_bytes_per_second=10_000))
        joiner.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in (first, joiner))
        root.call("Cluster/MemberAdd", peerURLs=[joiner.peer_url])
        joiner.start()
        wait_until(lambda: joiner.polled_metric("etcd_server_has_leader"), joiner.log_tail)
        calls = [*USES[:4], USES[5], ("Auth/RoleAdd", {"name": "new"}), ("Lease/LeaseTimeToLive", {"ID": 1}),
                 ("Keys/SetQuota", {"quota": {"prefix": b"a/", "max_keys": 1}}),
                 ("Members/SetLeaderPriority", {"id": 1, "priority": 1})]
        caller = self.connect(joiner, root.token)
        with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
            statuses = set(pool.map(lambda call: caller.status(call[0], **call[1]), calls))
        self.assertLessEqual(statuses, SENT_ELSEWHERE)
        self.assertEqual(caller.page("/livez")[0], 200, "a restart would not help")


if __name__ == "__main__":
    main(programs=2)
