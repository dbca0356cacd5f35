"""`du` and `get --decode`, with their RPCs. Usage: du_test.py TROUPECTL TROUPE"""

import json
import pathlib
import random
import shlex
import sys

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, OK, Caller, prefix
from relay_process import Relay
from server_process import ETCD, Server, wait_until

# `pod` and `secret` were stored by kube-apiserver.
VALUES = pathlib.Path(__file__).resolve().parents[2] / "fuzz/corpus/kubernetes"


def rows(usage):
    return [(row.key, row.keys, row.live_bytes, row.history_versions, row.history_bytes) for row in usage.entries]


class Commands(CommandCase):
    def start(self, *flags, program=None):
        server = self.enterContext(Server(program or sys.argv[2], self.home / self.id(), flags))
        return server, self.enterContext(Caller(server))

    def test_counts_history_in_memtables_and_blob_files_until_it_is_compacted(self):
        server, caller = self.start()
        for key, size in (b"a/1", 10), (b"a/1", 5000), (b"a/1", 6000), (b"b/1", 100):
            caller.call("KV/Put", key=key, value=random.randbytes(size))
        deleted_at = caller.call("KV/DeleteRange", key=b"b/1").header.revision
        expected = [(b"a/", 1, 6003, 2, 5016), (b"b/", 0, 0, 2, 106)]
        self.assertEqual(rows(caller.call("Keys/Usage", depth=1)), expected)
        caller.call("Maintenance/Defragment")
        self.assertTrue(list(server.directory.rglob("*.blob")))
        self.assertEqual(rows(caller.call("Keys/Usage", depth=1)), expected)
        caller.call("KV/Compact", revision=3)
        self.assertEqual(rows(caller.call("Keys/Usage", prefix=b"a/1")), [(b"a/1", 1, 6003, 1, 5003)])
        caller.call("KV/Compact", revision=deleted_at)
        caller.call("Maintenance/Defragment")
        usage = caller.call("Keys/Usage")
        self.assertEqual((rows(usage), usage.compacted_bytes), ([(b"a/1", 1, 6003, 0, 0)], 0))
        self.assertGreater(usage.database.key_bytes, 6000)

    def fill_quota(self, key_of):
        server, caller = self.start("--quota-backend-bytes=2000000")
        for number in range(5):
            caller.call("KV/Put", key=b"/registry/pods/%d" % number)
        for number in range(6):
            caller.status("KV/Put", key=key_of(number), value=random.randbytes(400_000))
        wait_until(lambda: caller.call("Maintenance/Alarm").alarms, "NOSPACE")
        return server, caller, self.ctl("du", endpoints=server.address)[0]

    def test_names_the_key_that_fills_the_quota_and_its_commands_free_the_space(self):
        server, caller, output = self.fill_quota(lambda _: b"/registry/leases/kube-system/runaway")
        self.assertRegex(output, r"/registry/\n +1 +391 KiB +\S+ MiB +\d  /registry/leases/kube-system/runaway\n")
        self.assertRegex(output, r"1\d\d% of its quota of 1.91 MiB")
        for line in output.splitlines()[-2:]:
            self.ctl(*shlex.split(line)[1:], endpoints=server.address)
        wait_until(lambda: caller.status("KV/Put", key=b"k") == OK, "the end of the alarm")

    def test_advises_no_compaction_if_live_keys_fill_the_quota(self):
        _, _, output = self.fill_quota(lambda number: b"/uploads/%d" % number)
        self.assertRegex(output, r"MiB +0 B +0  /uploads/\n")
        self.assertIn("Little of it is history", output)

    def test_a_restricted_user_sees_only_readable_keys(self):
        server, caller = self.start(CHEAP_HASHES)
        relay = self.enterContext(Relay(sys.argv[2], self.home / "relay", [server]))
        root = caller.enable_auth()
        for key in [b"a/mine/1", b"a/mine0", b"b/1", b"c", b"c0"] * 2:
            root.call("KV/Put", key=key)
        one_key = {"permType": "READ", "key": b"c"}
        alice = root.add_user("alice", prefix("READ", b"a/mine/"), prefix("WRITE", b"b/"), one_key)
        for user in alice, alice.over_gateway(), self.enterContext(Caller(relay, alice.token)):
            usage = user.call("Keys/Usage", depth=1)
            self.assertEqual(rows(usage), [(b"a/", 1, 8, 1, 8), (b"c", 1, 1, 1, 1)])
            self.assertEqual((usage.total.keys, usage.HasField("database")), (2, False))
        self.assertEqual(root.call("Keys/Usage").total.keys, 5)

    def test_shows_the_live_keys_of_etcd(self):
        etcd, caller = self.start(program=ETCD)
        caller.call("KV/Put", key=b"a/1", value=b"12")
        output, warning = self.ctl("du", endpoints=etcd.address)
        self.assertRegex(output, r"1 +5 B +\? +\?  a/1\n")
        self.assertIn("cannot measure history", warning)

    def test_escapes_keys(self):
        self.ctl("put", b"odd/\x1b[2J\n\xff", "v")
        self.assertIn("  odd/\\x1b[2J\\n\\xff\n", self.ctl("du", "odd/")[0])
        self.assertEqual(json.loads(self.ctl("du", "odd/", "-o", "json")[0])["total"], {"keys": 1, "live_bytes": 11})

    def test_refuses_bad_arguments(self):
        for line, error in {
            "du a b": "one prefix",
            "du --limit=0": "from 1 to 10000",
            "du --depth=17": "from 1 to 16",
            "get a --show-secrets": "requires --decode",
        }.items():
            self.assertIn(error, self.ctl(*line.split(), code=128)[1])

    def test_decodes_objects_and_hides_secrets_until_asked(self):
        gateway = self.enterContext(Caller(self.server)).over_gateway()
        for name in "pod", "secret":
            value = (VALUES / name).read_bytes()
            self.ctl("put", name, input=value)
            output = self.ctl("get", name, "--decode", "--print-value-only")[0]
            self.assertEqual(output, gateway.call("Keys/Decode", value=value).json + "\n")
            decoded = json.loads(output)
            self.assertEqual((decoded["kind"], decoded["metadata"]["namespace"]), (name.title(), "default"))
            self.assertNotIn("hunter2", output)
        self.assertIn('"password": "hunter2"', self.ctl("get", "secret", "--decode", "--show-secrets")[0])
        self.ctl("put", "plain", "text")
        self.assertEqual(self.ctl("get", "plain", "--decode"), ("plain\ntext\n", ""))


if __name__ == "__main__":
    main()
