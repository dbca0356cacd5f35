"""Large inputs and large prefixes. Usage: large_input_test.py TROUPECTL TROUPE"""

import os
import subprocess
import sys

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, Caller, password_of, prefix
from server_process import Server

SENT_BYTES = "etcd_network_client_grpc_sent_bytes_total"


class EndlessInput(CommandCase):
    def test_is_refused_with_the_limit(self):
        for command in ["put", "k"], ["txn"], ["watch", "-i"], ["user", "add", "u", "--interactive=false"]:
            with self.subTest(command=command), open("/dev/zero", "rb") as zeros:
                self.assertIn("standard input is longer than 8 MiB", self.ctl(*command, stdin=zeros, code=3)[1])
        with subprocess.Popen(["yes", f'mod("{"k" * 100}") = "1"'], stdout=subprocess.PIPE) as lines:
            self.assertIn("longer than 8 MiB", self.ctl("txn", stdin=lines.stdout, code=3)[1])
        self.assertEqual(self.ctl("get", "k")[0], "")

    def test_limit_follows_max_request_bytes(self):
        with open("/dev/zero", "rb") as zeros:
            self.assertIn("than 12 MiB", self.ctl("put", "k", f"--max-request-bytes={3 << 20}", stdin=zeros, code=3)[1])

    def test_import_refuses_a_line_of_brackets_before_it_has_parsed_it(self):
        error = self.ctl("import", input=b'{"key":' + b"[" * 5_000_000, code=3)[1]
        self.assertIn("over 1,000 names, values and brackets", error)


class SmallChangeInLargePrefix(CommandCase):
    def setUp(self):
        self.server = self.enterContext(Server(sys.argv[2], self.home / self.id(), [CHEAP_HASHES, "--max-txn-ops=20"]))
        self.caller = self.enterContext(Caller(self.server))
        for first in range(0, 1000, 20):
            puts = [{"key": b"/k/%03d" % each, "value": os.urandom(4000)} for each in range(first, first + 20)]
            self.before = self.caller.call("KV/Txn", success=[{"request_put": each} for each in puts]).header.revision
        for number in range(30):
            self.caller.call("KV/Put", key=b"/k/%03d" % number, value=b"new")
        self.caller.call("KV/DeleteRange", key=b"/k/500")
        self.caller.call("KV/Put", key=b"/k/new")
        self.caller.call("KV/Put", key=b"/k/gone")
        self.caller.call("KV/DeleteRange", key=b"/k/gone")
        self.caller.call("KV/Put", key=b"/k/600", ignore_value=True)
        self.after = self.caller.call("KV/Put", key=b"/outside").header.revision

    def diff(self, *arguments, code=1):
        return self.ctl("diff", *map(str, arguments), "--prefix=/k/", "--keys-only", code=code)

    def test_diff_and_undo_read_only_the_changed_keys(self):
        updated = [f"~ /k/{number:03}" for number in range(30)]
        self.assertEqual(self.diff(self.before)[0].replace('"', "").splitlines(), [*updated, "- /k/500", "+ /k/new"])
        backwards = self.diff(self.after, self.before)[0]
        self.assertEqual(backwards.replace('"', "").splitlines(), [*updated, "+ /k/500", "- /k/new"])
        self.ctl("undo", "/k/", "--prefix", f"--to-revision={self.before}", "--yes", "--max-txn-ops=20")
        self.assertEqual(self.diff(self.before, code=0)[0], "")
        self.assertLess(self.server.metric(SENT_BYTES), 1_000_000, "the prefix has 4 MB")

    def test_diff_fails_if_a_revision_is_compacted_or_a_key_is_forbidden(self):
        root = self.caller.enable_auth()
        root.add_user("alice", prefix("READ", b"/k/0"))
        self.assertIn("permission denied", self.diff(self.before, f"--user=alice:{password_of('alice')}", code=2)[1])
        root.call("KV/Compact", revision=self.before + 1)
        self.assertIn("compacted", self.diff(self.before, f"--user=root:{password_of('root')}", code=2)[1])


if __name__ == "__main__":
    main()
