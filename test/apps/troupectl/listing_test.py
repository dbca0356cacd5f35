"""Keys.List on members and relays, and `ls` and `tree` beside etcd. Usage: listing_test.py TROUPECTL TROUPE"""

import json
import sys

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, OK, Caller, password_of, prefix
from relay_process import Relay
from server_process import ETCD, Server, wait_until

LISTS = r'grpc_server_started_total(?={[^}]*"troupepb.Keys")'
RANGES = r'grpc_server_started_total(?={[^}]*"Range")'
ODD_KEYS = b"/ // /a /a/ /a//b /a/b/c/d/e /a0 a \0/\0 \xff \xff/\xff \xff\xff/".split()
# More entries than one page holds.
MANY_KEYS = [b"flat/%05d" % number for number in range(10_100)] + [b"deep/%d/%d" % (n % 7, n) for n in range(700)]


def put_all(caller, keys):
    for first in range(0, len(keys), 100):
        puts = [{"request_put": {"key": key, "value": key[:-2] * 3}} for key in keys[first : first + 100]]
        caller.call("KV/Txn", success=puts)


def counts(page):
    return [(entry.key, entry.count) for entry in page.entries]


class SameOutput(CommandCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.etcd = cls.enterClassContext(Server(ETCD, cls.home / "etcd"))
        for server in cls.server, cls.etcd:
            with Caller(server) as caller:
                put_all(caller, ODD_KEYS + MANY_KEYS)
                caller.call("KV/DeleteRange", key=b"deep/3/", range_end=b"deep/5/")
                caller.call("KV/Compact", revision=5)

    def test_troupe_and_etcd_give_the_same_output(self):
        for command in (
            "ls", "ls /", "ls /a", "ls /a/", "ls flat/", "ls missing", "ls --rev=6", "ls deep/ -o json",
            "ls --no-sizes", "ls deep/ --no-sizes -o json", "ls flat/001 --max-recv-bytes=1000",
            "tree", "tree / --depth=9999999999", "tree --depth=2 --width=3 --no-sizes", "tree --rev=6 -o json",
        ):
            with self.subTest(command):
                lists = self.server.metric(LISTS)
                self.assertEqual(self.ctl(*command.split()), self.ctl(*command.split(), endpoints=self.etcd.address))
                self.assertGreater(self.server.metric(LISTS), lists)
        self.assertEqual(self.server.metric(RANGES), 0)

    def test_troupe_and_etcd_give_the_same_errors(self):
        for revision, text in (4, "has been compacted"), (999, "is a future revision"):
            for server in self.server, self.etcd:
                self.assertIn(text, self.ctl("ls", f"--rev={revision}", code=1, endpoints=server.address)[1])

    def test_no_sizes_omits_the_sizes(self):
        self.assertEqual(
            self.ctl("ls", "/a/", "--no-sizes", "--rev=6")[0],
            "      KEYS  NAME\n         1  \n         1  /\n         1  b/\n3 keys, as of revision 6\n",
        )
        self.assertEqual(
            json.loads(self.ctl("ls", "flat", "--no-sizes", "-o", "json")[0]),
            {"path": "flat/", "kind": "prefix", "keys": 10_100},
        )

    def test_falls_back_through_a_relay_of_etcd(self):
        with Relay(sys.argv[2], self.home / "relay", [self.etcd]) as relay:
            self.assertEqual(self.ctl("tree", "/", endpoints=relay.address), self.ctl("tree", "/"))

    def test_the_server_caps_a_page(self):
        with Caller(self.server) as caller:
            for limit, entries in (0, 1000), (2**32 - 1, 10_000):
                page = caller.call("Keys/List", prefix=b"flat/", limit=limit)
                self.assertEqual((len(page.entries), page.count), (entries, 10_100))


class Calls(CommandCase):
    def test_a_restricted_user_browses_from_the_root(self):
        member = self.enterContext(Server(sys.argv[2], self.home / "member", [CHEAP_HASHES]))
        relay = self.enterContext(Relay(sys.argv[2], self.home / "relay", [member]))
        root = self.enterContext(Caller(member)).enable_auth()
        put_all(root, [b"a/%s/%d" % (name, n) for name in (b"mine", b"other") for n in range(400)])
        put_all(root, [b"b/1", b"c", b"d"])
        one_key = {"permType": "READ", "key": b"c"}
        alice = root.add_user("alice", prefix("READ", b"a/mine/"), prefix("WRITE", b"b/"), one_key)
        relayed = self.enterContext(Caller(relay, alice.token))
        for caller in alice, alice.over_gateway(), relayed, relayed.over_gateway():
            first = caller.call("Keys/List", limit=1)
            self.assertEqual((counts(first), first.count), ([(b"a/", 400)], 401))
            last = caller.call("Keys/List", limit=1, page_token=first.next_page_token)
            self.assertEqual((counts(last), last.next_page_token), ([(b"c", 1)], b""))
            self.assertEqual(counts(caller.call("Keys/List", prefix=b"a/")), [(b"a/mine/", 400)])
            self.assertEqual(counts(caller.call("Keys/List", prefix=b"b/", page_token=b"b/1")), [])
            self.assertEqual(
                caller.status("Keys/List", prefix=b"a/", page_token=first.next_page_token),
                "INVALID_ARGUMENT page_token is not from a listing of this prefix",
            )
        self.assertEqual(root.call("Keys/List").count, 803)
        output = self.ctl("ls", "--no-sizes", f"--user=alice:{password_of('alice')}", endpoints=member.address)[0]
        self.assertIn("       400  a/\n         1  c\n401 keys", output)

    def test_alarms_affect_a_listing_as_they_affect_a_range(self):
        caller = self.enterContext(Caller(self.server))
        member = caller.call("KV/Put", key=b"k").header.member_id
        for alarm in "NOSPACE", "CORRUPT":
            caller.call("Maintenance/Alarm", action="ACTIVATE", alarm=alarm, memberID=member)
            self.assertEqual(caller.status("Keys/List"), caller.status("KV/Range", key=b"k"))
            caller.call("Maintenance/Alarm", action="DEACTIVATE", alarm=alarm, memberID=member)

    def test_a_learner_lists_only_if_serializable(self):
        leader = self.enterContext(Server(sys.argv[2], self.home / "leader"))
        caller = self.enterContext(Caller(leader))
        caller.call("KV/Put", key=b"a/1")
        learner = Server(sys.argv[2], self.home / "learner", ["--initial-cluster-state=existing"])
        learner.name = "m2"
        learner.initial_cluster = f"m1={leader.peer_url},m2={learner.peer_url}"
        caller.call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
        local = self.enterContext(Caller(self.enterContext(learner)))
        wait_until(lambda: local.status("Keys/List", serializable=True) == OK, "the learner")
        self.assertEqual(counts(local.call("Keys/List", serializable=True)), [(b"a/", 1)])
        self.assertIn("rpc not supported for learner", local.status("Keys/List"))


if __name__ == "__main__":
    main()
