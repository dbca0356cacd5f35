"""`quota`, and what `status`, `du` and the metrics say about quotas. Usage: quota_test.py TROUPECTL TROUPE"""

import json
import subprocess
import sys

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, OK, Caller, password_of, prefix
from pki import Authority
from server_process import ETCD, Server, founding, wait_until

NO_SPACE = "RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded"


class Quotas(CommandCase):
    def setUp(self):
        self.server = self.enterContext(Server(sys.argv[2], self.home / self.id(), [CHEAP_HASHES]))
        self.caller = self.enterContext(Caller(self.server))

    def see(self, text, *arguments):
        command = [self.troupectl, f"--endpoints={self.server.address}", *arguments]
        outputs = []

        def shown():
            outputs[:] = [subprocess.run(command, capture_output=True, text=True, check=False).stdout]
            return text in outputs[0]

        wait_until(shown, lambda: f"{text!r} in {outputs}")
        return outputs[0]

    def test_warns_refuses_and_reopens_after_a_compaction(self):
        self.assertEqual(self.ctl("quota", "list"), ("", "No prefix has a quota.\n"))
        self.ctl("quota", "set", "/*/", "--bytes=10KiB", "--keys=100")
        for _ in range(9):
            self.caller.call("KV/Put", key=b"/a/1", value=bytes(1020))
        self.assertRegex(self.see("90%", "quota", "list"), r"/\*/ +/a/ +1 of 100 +9 KiB of 10 KiB +8 KiB +90% +open")
        self.see("90%", "du", "/a/")
        self.see('"/a/" uses 90% of its quota', "status")
        self.assertEqual(self.server.metric("troupe_prefix_quota_usage_ratio"), 0.9)
        self.caller.call("KV/Put", key=b"/a/1", value=bytes(1020))
        self.see("refuses new keys", "status")
        self.assertEqual(self.caller.status("KV/Put", key=b"/a/2"), NO_SPACE)
        self.assertEqual(self.caller.status("KV/Put", key=b"/b/1"), OK)
        self.assertEqual(list(self.caller.call("Maintenance/Alarm").alarms), [])
        self.caller.call("KV/Compact", revision=self.caller.call("KV/Range", key=b"k").header.revision)
        wait_until(lambda: self.caller.status("KV/Put", key=b"/a/2") == OK, "the folder to reopen")
        self.ctl("quota", "remove", "/*/")
        self.assertNotIn("quotas", json.loads(self.ctl("quota", "list", "-o", "json")[0]))

    def test_a_number_of_keys_may_have_a_decimal_unit(self):
        for typed, keys in ("10k", 10_000), ("2M", 2_000_000), ("7", 7):
            self.ctl("quota", "set", "a/", f"--keys={typed}")
            self.see(f" of {keys} ", "quota", "list")

    def test_keeps_a_limit_that_was_just_set_among_many_quotas(self):
        for number in range(1000):
            self.caller.call("Keys/SetQuota", quota={"prefix": b"%d/" % number, "max_keys": 5})
            if number % 100 == 99:
                self.assertEqual(len(self.caller.call("Keys/ListQuotas").quotas), number + 1)
        self.assertRegex(self.ctl("quota", "set", "999/", "--bytes=1KiB")[0], r"(?s)1 KiB and 5 keys.* 0 B of 1 KiB")

    def test_a_new_leader_keeps_a_prefix_full_and_reopens_it(self):
        members = self.enterContext(founding(3, sys.argv[2], self.home / "three"))
        leader, *others = members.leader_first()
        self.ctl("quota", "set", "a/", "--keys=1", endpoints=leader.address)
        callers = [self.enterContext(Caller(member)) for member in others]
        callers[0].call("KV/Put", key=b"a/1")
        wait_until(lambda: callers[0].call("Keys/ListQuotas").folders[0].state, "the verdict")
        leader.kill()
        members.leader()
        self.assertEqual([caller.status("KV/Put", key=b"a/2") for caller in callers], [NO_SPACE] * 2)
        callers[1].call("KV/DeleteRange", key=b"a/1")
        wait_until(lambda: callers[0].status("KV/Put", key=b"a/2") == OK, "the prefix to reopen")

    def test_set_shows_the_old_and_new_limits_and_their_effect(self):
        for _ in range(20):
            self.caller.call("KV/Put", key=b"a/1", value=bytes(1021))
        shown, notes = self.ctl("quota", "set", "a/", "--bytes=10KiB")
        self.assertIn("set to 10 KiB and any number of keys (before: no quota)", shown)
        self.assertRegex(shown, "20 KiB of 10 KiB +19 KiB +200% +refuses new keys and most updates")
        self.assertIn("Its history fills it", notes)
        self.assertIn("set to 10 KiB and 1000 keys", self.ctl("quota", "set", "a/", "--keys=1k")[0])
        self.assertRegex(self.ctl("quota", "set", "a/", "--bytes=none")[0],
                         r"(?s)any size and 1000 keys \(before: 10 KiB and 1000 keys\).* open")
        self.assertIn("Quota of a/ removed", self.ctl("quota", "set", "a/", "--keys=none")[0])
        self.assertIn("No folder matches", self.ctl("quota", "set", "b/*/", "--keys=1")[1])
        self.ctl("quota", "set", "b/c/", "--bytes=1MiB")
        self.assertEqual([(each.prefix, each.max_bytes, each.max_keys)
                          for each in self.caller.call("Keys/ListQuotas").quotas],
                         [(b"b/*/", 0, 1), (b"b/c/", 1 << 20, 1)])

    def test_a_user_learns_which_of_its_folders_is_full_and_nothing_of_others(self):
        root = self.caller.enable_auth()
        alice = root.add_user("alice", prefix("READWRITE", b"mine/sub/"))
        for key in b"mine/1", b"secret/1":
            root.call("KV/Put", key=key)
        for pattern in "*/", "secret/inner/":
            self.ctl("quota", "set", pattern, "--keys=1", f"--user=root:{password_of('root')}")
        as_alice = f"--user=alice:{password_of('alice')}"
        self.assertIn("'troupectl status' says which", self.ctl("put", "mine/sub/1", "v", as_alice, code=1)[1])
        for command in ("status",), ("quota", "list"), ("du", "mine/sub/"):
            self.assertRegex("".join(self.ctl(*command, as_alice)), "(?s)mine/.*refuses new keys.*too many keys")
        for method in "Diagnostics/Status", "Keys/ListQuotas", "Keys/Usage":
            self.assertNotIn(b"secret", alice.call(method).SerializeToString())
            self.assertIn(b"secret", root.call(method).SerializeToString())
        self.assertEqual(list(root.add_user("bob").call("Diagnostics/Status").findings), [])

    def test_metrics_can_omit_the_names_of_folders(self):
        with Server(sys.argv[2], self.home / "nameless", ["--metrics-folder-names=false"]) as server:
            for key in "secret/1", "secret/2", "private/1":
                self.ctl("put", key, "v", endpoints=server.address)
            self.ctl("quota", "set", "*/", "--keys=4", endpoints=server.address)
            self.assertEqual([line for line in server.metrics().splitlines() if line.startswith("troupe_prefix")],
                             ['troupe_prefix_quota_usage_ratio{prefix="*"} 0.5'])

    def test_metrics_name_only_the_quota_with_auth_or_client_certificates(self):
        def usage(caller):
            lines = caller.page("/metrics")[1].decode().splitlines()
            return [line for line in lines if line.startswith("troupe_prefix")]

        def fill(caller):
            for key in b"/t/bob/1", b"/t/bob/2", b"/t/eve/1":
                caller.call("KV/Put", key=key)
            caller.call("Keys/SetQuota", quota={"prefix": b"/t/*/", "max_keys": 4})
            wait_until(lambda: usage(caller), "the usage")
            return usage(caller)

        by_quota = ['troupe_prefix_quota_usage_ratio{prefix="/t/*/"} 0.5']
        self.assertEqual(fill(self.caller), ['troupe_prefix_quota_usage_ratio{prefix="/t/bob/"} 0.5',
                                             'troupe_prefix_quota_usage_ratio{prefix="/t/eve/"} 0.25'])
        self.caller.enable_auth()
        self.assertEqual(usage(self.caller), by_quota)
        secure = Server(sys.argv[2], self.home / "secure").secure(Authority(self.home / "pki"), peers=False)
        with secure, Caller(secure) as caller:
            self.assertEqual(fill(caller), by_quota)

    def test_status_reports_a_quota_with_too_many_folders(self):
        self.ctl("quota", "set", "/*/", "--keys=10")
        for first in range(0, 100_100, 128):
            self.caller.call("KV/Txn", success=[{"request_put": {"key": b"/%d/" % (first + n)}} for n in range(128)])
        self.ctl("quota", "set", "/", "--bytes=1GiB")
        self.see('The quota "/*/" matches over 100,000 folders', "status")
        self.assertIn("More folders have a quota", self.ctl("du")[0])

    def test_a_snapshot_in_the_format_of_etcd_says_what_it_omits(self):
        with Server(sys.argv[2], self.home / "converting", ["--snapshot-format=etcd"]) as server:
            self.ctl("quota", "set", "a/", "--keys=1", endpoints=server.address)
            self.assertIn("omits the authors of changes and 1 quota",
                          self.ctl("snapshot", "save", "etcd.db", endpoints=server.address)[1])
            wait_until(lambda: "omits quotas" in server.log_path.read_text(), server.log_tail)
        self.assertIn("no quotas", self.ctl("snapshot", "restore", "etcd.db", "--data-dir=restored")[1])
        self.assertNotIn("omits", self.ctl("snapshot", "save", "troupe.db")[1])

    def test_a_folder_name_stays_text(self):
        self.ctl("quota", "set", "*/", "--keys=1")
        self.caller.call("KV/Put", key=b'\x1b[2J"\n\xff/1')
        for command in ("quota", "list"), ("status",):
            self.assertNotIn("\x1b", self.see("refuses new keys", *command))
        self.assertEqual(self.server.metric("troupe_prefix_quota_usage_ratio"), 1)

    def test_names_the_cause_of_a_bad_argument(self):
        for line, error in {
            "set a/": "--bytes, --keys or both",
            "set a/ --bytes=lots": "positive size",
            "set a/ --bytes=0": "positive size",
            "set a/ --keys=-1": "must be positive",
            "set a/ --keys=1.5k": "such as 500 or 10k",
            "set a/ --keys=99999999999999M": "must be positive",
            "set a/ b/ --keys=1": "in quotes",
            "set a*/ --keys=1": "whole folder",
            "set */*/ --keys=1": "more than one *",
        }.items():
            self.assertIn(error, self.ctl("quota", *line.split(), code=128)[1])
        self.assertIn("no quota has this prefix", self.ctl("quota", "remove", "a/", code=1)[1])
        with Server(ETCD, self.home / "etcd") as etcd:
            self.assertIn("it is etcd", self.ctl("quota", "list", endpoints=etcd.address, code=4)[1])


if __name__ == "__main__":
    main()
