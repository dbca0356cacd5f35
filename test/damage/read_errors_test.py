"""The disk fails reads and writes with the error numbers of real devices and file systems.

Usage: read_errors_test.py TROUPE TROUPECTL FAILING_READS_LIBRARY
"""

import errno
import os
import sys
import threading

from damage_case import API, REPLACED, DamageCase, logged, main, wait_until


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

    def test_a_bad_sector_is_repaired_whichever_error_a_direct_read_gets(self):
        for member, error in zip(self.members, (errno.ENODATA, errno.EILSEQ), strict=False):
            blob = min(member.data_dir.glob("state/*.blob"))
            self.fail_calls(f"read {error} {blob}")
            self.assertFalse(self.read(member, "old1", 10))
            self.await_log(member, f"{blob}: {os.strerror(error)}")
            self.await_log(member, "found a damaged file")
            wait_until(lambda member=member: "restarting the member" in logged(member), "the repair")
            self.flag.unlink()
            self.await_log(member, REPLACED)
            self.expect_all_keys([member])

    def test_a_compaction_that_meets_the_volumes_quota_fails_as_on_a_full_disk(self):
        for number in range(100):
            self.put(self.members[0], f"small{number}", 1000)
        self.flush(self.members)
        self.put(self.members[0], "small0", 1000)
        self.members.settle()
        for member, error in zip(self.members, (errno.EDQUOT, errno.ENOSPC), strict=False):
            self.fail_calls(f"write {error} 50000")
            self.assertIn("space", self.call(member, "Maintenance/Defragment", API.DefragmentRequest()).text)
            self.put(member, "later", 10)
            self.flag.unlink()
        self.flush(self.members)
        self.expect_all_keys(self.members)

    def fail_calls(self, line):
        draft = self.flag.with_name("draft")
        draft.write_text(line)
        draft.rename(self.flag)


if __name__ == "__main__":
    main()
