"""Reads fail on all members at once, as on shared storage.

Usage: read_errors_test.py TROUPE TROUPECTL FAILING_READS_LIBRARY
"""

import sys
import threading

from damage_case import API, REPLACED, DamageCase, logged, main


class ReadErrors(DamageCase):
    def setUp(self):
        super().setUp()
        self.flag = self.home / "reads fail"
        self.members = self.found_restored(3)
        for member in self.members:
            self.assertEqual(member.stop(), 0)
            member.environment = {"LD_PRELOAD": sys.argv[3], "FAILING_READS_FLAG": self.flag}
        self.members.start()

    def test_a_short_outage_is_ridden_out(self):
        self.flag.touch()
        outage = threading.Timer(0.7, self.flag.unlink)
        outage.start()
        for member in self.members:
            self.call(member, "KV/Range", API.RangeRequest(key=b"old1"))
        outage.join()
        self.expect_all_keys(self.members)
        for member in self.members:
            self.assertNotIn("quarantin", logged(member))
            self.assertNotIn(REPLACED, logged(member))

    def test_members_that_all_fail_to_apply_an_entry_reopen_their_states(self):
        self.flag.touch()
        self.call(self.members[0], "KV/DeleteRange", API.DeleteRangeRequest(key=b"old1"), timeout=2)
        self.written["old1"] = None
        for member in self.members:
            self.await_log(member, "member is quarantined")
        self.flag.unlink()
        self.expect_all_keys(self.members)


if __name__ == "__main__":
    main()
