"""Checks that a defect in a watch stream passes through the journal to the validator. Usage: checker_test.py CHECKER"""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from etcd_api import EtcdApi
from journal import Journal

API = EtcdApi()
LARGE = b"v" * 1000


def events(*revisions, value=LARGE):
    puts = [{"kv": {"key": b"k", "value": value, "mod_revision": revision}} for revision in revisions]
    return API.WatchResponse(header={"revision": revisions[-1]}, watch_id=1, events=puts)


class Checker(unittest.TestCase):
    def check(self, responses, status, text, history=(2, 3, 4), compacted=0):
        journal = Journal(API)
        journal.wrote(events(*history).events)
        journal.compacted(compacted)
        journal.sent(1, API.WatchRequest(create_request={"key": b"k", "watch_id": 1, "start_revision": 2}))
        for response in (API.WatchResponse(watch_id=1, created=True), *responses):
            journal.received(1, response)
        with tempfile.TemporaryDirectory() as directory:
            verdict = journal.validate(CHECKER, pathlib.Path(directory) / "journal")
        self.assertIn(text, verdict.stdout)
        self.assertEqual(verdict.returncode, status)

    def test_accepts_complete_stream(self):
        self.check([events(2), events(3, 4)], 0, "3 events validated")

    def test_rejects_gap(self):
        self.check([events(2, 4)], 1, "where the put of k at 3.0 comes next")

    def test_rejects_missing_end(self):
        self.check([events(2, 3)], 1, "never got the put of k at 4.0")

    def test_rejects_altered_large_value(self):
        self.check([events(2, 3, 4, value=b"w" * len(LARGE))], 1, "holds something else")

    def test_rejects_early_progress(self):
        self.check([events(2), API.WatchResponse(header={"revision": 3}, watch_id=-1)], 1, "progress at 3 before")

    def test_accepts_cancellation_only_after_compaction(self):
        canceled = API.WatchResponse(watch_id=1, canceled=True, compact_revision=3)
        self.check([canceled], 0, "0 events validated", compacted=3)
        self.check([canceled], 1, "a compaction that has not been")

    def test_refuses_incomplete_history(self):
        self.check([], 2, "the history lacks revision 3", history=(2, 4))


if __name__ == "__main__":
    CHECKER = sys.argv.pop(1)
    unittest.main()
