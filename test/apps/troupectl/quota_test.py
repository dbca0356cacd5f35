"""`quota`, and what `status`, `du` and the metrics say about quotas. Usage: quota_test.py TROUPECTL TROUPE"""

import json
import subprocess
import sys

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, OK, Caller, prefix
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

    def test_a_user_sees_only_the_names_of_folders_that_it_may_read(self):
        root = self.caller.enable_auth()
        alice = root.add_user("alice", prefix("READ", b"mine/"))
        root.call("Keys/SetQuota", quota={"prefix": b"*/", "max_keys": 1})
        for key in b"mine/1", b"secret/1":
            root.call("KV/Put", key=key)
        wait_until(lambda: len(root.call("Keys/Usage").quotas) == 2, "the measurement")
        self.assertEqual([each.folder for each in alice.call("Keys/Usage").quotas], [b"mine/"])
        self.assertNotIn(b"secret", alice.call("Diagnostics/Status").SerializeToString())
        self.assertIn(b"secret", root.call("Diagnostics/Status").SerializeToString())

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
