"""Tests the behaviour and the metrics that etcd 3.7 added, on a cluster."""

import json
import os
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller, new_request
from server_process import founding, wait_until

PROGRAM = os.path.abspath(sys.argv.pop(1))


class Additions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        # The third member never starts, so the others log that the feature level waits for it.
        cls.members = founding(3, PROGRAM, directory, ["--watch-progress-notify-interval=100ms"])
        cls.members.pop()
        cls.enterClassContext(cls.members)
        cls.callers = [cls.enterClassContext(Caller(member)) for member in cls.members]

    def test_write_txn_that_reads_a_compacted_revision_fails_on_every_member(self):
        caller = self.callers[1]
        old, new = (caller.call("KV/Put", key=b"old").header.revision for _ in range(2))
        caller.call("KV/Compact", revision=new)
        read = {"request_range": {"key": b"old", "revision": old}}
        for operation in (read, {"request_txn": {"success": [read]}}):
            self.assertIn("compacted", caller.status("KV/Txn", success=[{"request_put": {"key": b"new"}}, operation]))
        for each in self.callers:
            response = each.call("KV/Range", key=b"new")
            self.assertEqual((response.count, response.header.revision), (0, new))

    def test_times_requests_by_type_and_success(self):
        for caller in (self.callers[0], self.callers[0].over_gateway()):
            caller.call("KV/Txn", success=[{"request_range": {"key": b"a"}}])
            caller.call("KV/Txn", success=[{"request_put": {"key": b"a"}}])
            caller.call("Auth/UserList")
            caller.status("KV/Put", key=b"a", lease=404)
        for kind, success in (("ReadonlyTxn", "true"), ("Txn", "true"), ("AuthUserList", "true"), ("Put", "false")):
            name = f'etcd_server_request_duration_seconds_count{{success="{success}",type="{kind}"}}'
            self.assertEqual(self.members[0].metric(name), 2, name)

    def test_times_watch_responses(self):
        request = new_request("Watch/Watch", create_request={"key": b"w", "progress_notify": True})
        watch = self.callers[0].begin("Watch/Watch", request.SerializeToString())
        self.addCleanup(watch.cancel)
        next(watch)
        self.callers[0].call("KV/Put", key=b"w")
        names = ("watch_stream_duration", "watch_stream_duration_per_event", "control_stream_duration",
                 "progress_duration")
        metric = "etcd_debugging_server_watch_send_loop_{}_seconds_count"
        wait_until(lambda: all(self.members[0].metric(metric.format(name)) for name in names), "all histograms")

    def test_no_log_line_repeats_a_key(self):
        def lines():
            return [line for member in self.members for line in member.log_path.read_text().split("\n")[:-1]]

        wait_until(lambda: "feature level waits" in str(lines()), self.members.log_tail)
        for line in lines():
            self.assertEqual(len(json.loads(line, object_pairs_hook=list)), len(json.loads(line)), line)


if __name__ == "__main__":
    unittest.main()
