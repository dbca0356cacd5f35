"""A restore or an undo gives the moment and the history that were asked for, or refuses."""

import hashlib
import re
import shutil
import signal
import subprocess
import time

from backup_case import (
    ENVIRONMENT,
    TROUPECTL,
    YEAR_SECONDS,
    BackupCase,
    SteppedClock,
    main,
    member_flags,
    time_text,
)
from deadlines import LONG_TIMEOUTS


def consent_in(refusal):
    return re.search(r"--accept-cluster=[\w:]+", refusal)[0]


class MomentsCase(BackupCase):
    def wipe(self, member):
        member.kill()
        shutil.rmtree(member.data_dir)
        self.start(member)

    def refusal(self, member, *flags):
        """Runs a backup that must exit with an error, and returns its log."""
        recorder = self.record([member], *flags)
        self.assertEqual(recorder.wait_for_exit(), 1)
        return recorder.log()


class Moments(MomentsCase):
    def test_time_in_a_pause_is_refused_and_listed(self):
        member = self.running_troupe()
        before = self.put(member, b"old")
        self.record([member]).stop()
        self.put(member, b"good")
        time.sleep(0.8)  # the pause
        moment = time_text(time.time())
        after = self.put(member, b"bad")
        self.record([member]).stop()

        for refusal in (self.undo(member, "key", f"--to-time={moment}", code=1),
                        self.backup("restore", f"--time={moment}", code=1)):
            self.assertRegex(refusal, f"is in a pause.*\n  revision {before} .*\n  revision {after} ")
        self.assertEqual(self.value(member), b"bad")
        self.assertIn(f"pause: revisions {before} to {after}", self.backup("list"))
        self.assertEqual([pause["until_revision"] for pause in self.spans()[0]["pauses"]], [after])
        self.assertIn("has every write up to", self.undo(member, "key", f"--to-time={moment}", "--accept-nearby"))
        self.assertEqual(self.value(member), b"old")

    def test_clock_step_expires_nothing_and_moves_no_time(self):
        member = self.running_troupe()
        clock = SteppedClock(self.home / "clock")
        flags = ("--interval=10ms", "--base-interval=300ms")
        recorder = self.record([member], *flags, command=clock.command)
        recorder.wait_for_log("stored a base", 2)
        bases = set(self.location.glob("bases/*"))
        moments = {}
        for value, offset in ((b"ahead", YEAR_SECONDS), (b"corrected", 0)):
            clock.set_offset(offset)
            if offset:  # a start runs the expiry at once
                recorder.kill()
                recorder = self.record([member], *flags, command=clock.command)
            self.put(member, value)
            moments[value] = recorder.mark()
            recorder.wait_for_log("stored a base", recorder.log().count("stored a base") + 2)
        self.put(member, b"later")
        self.assertEqual(recorder.metric("clock_steps_total"), 2)
        recorder.stop()
        self.assertIn("the wall clock has stepped", recorder.log())
        self.assertLess(bases, set(self.location.glob("bases/*")))
        for value, moment in moments.items():
            self.undo(member, "key", f"--to-time={moment}")
            self.assertEqual(self.value(member), value)

    def test_undo_from_the_backup_of_another_cluster_needs_consent(self):
        member = self.running_troupe()
        revision = self.put(member, b"theirs")
        self.record([member]).stop()
        self.wipe(member)  # keeps its cluster ID
        for other in (member, self.running_troupe()):
            self.put(other, b"ours")
            flags = ("key", f"--to-revision={revision}")
            consent = consent_in(self.undo(other, *flags, code=1))
            self.assertIn("Warning: that revision is from another cluster", self.undo(other, *flags, "--dry-run"))
            self.assertEqual(self.value(other), b"ours")
            self.undo(other, *flags, consent)
            self.assertEqual(self.value(other), b"theirs")


class LongMoments(MomentsCase):
    def test_trial_restore_never_takes_over_without_consent(self):
        member = self.running_troupe()
        real = self.record([member], "--interval=200ms")
        real.sync()
        trial = self.restored()
        standby = self.record([trial])
        standby.wait_for_log("standing by")
        real.process.send_signal(signal.SIGSTOP)
        self.assertEqual(standby.wait_for_exit(), 1)
        self.assertIn("another cluster", self.refusal(trial))
        real.process.send_signal(signal.SIGCONT)
        real.stop()
        self.assertEqual([span["timeline"] for span in self.spans()], [1])

    def test_emptied_etcd_needs_consent_each_time(self):
        etcd = self.etcd()
        self.put(etcd, b"precious")
        self.record([etcd]).stop()
        consent = []
        for timeline in (2, 3):
            self.wipe(etcd)
            consent = [consent_in(self.refusal(etcd, *consent))]
            self.assertEqual(self.spans()[-1]["timeline"], timeline - 1)
            recorder = self.record([etcd], *consent)
            recorder.wait_for_log("started a new timeline")
            self.put(etcd, b"new")
            recorder.stop()
        self.assertRegex(self.backup("restore", "--data-dir=newest"), "passes over.*\n  timeline 1: revisions 2 to 2")
        self.assertNotIn("passes over", self.backup("restore", "--data-dir=chosen", "--timeline=3"))

    def test_undo_without_the_role_root_compares_the_keys(self):
        member = self.running_troupe("--bcrypt-cost=4")
        revision = self.put(member, b"theirs")
        self.record([member]).stop()
        flags = ("key", f"--to-revision={revision}", "--user=app:secret")
        for value in (None, b"ours"):
            if value:
                self.wipe(member)
            self.put(member, value or b"bad")
            for command in ("user add root:secret", "user grant-role root root", "user add app:secret", "role add app",
                            "role grant-permission app readwrite key", "user grant-role app app", "auth enable"):
                self.ctl(f"--endpoints={member.address}", *command.split())
            if value:
                self.undo(member, *flags, consent_in(self.undo(member, *flags, code=1)))
            else:
                self.assertNotIn("Warning", self.undo(member, *flags))
            self.assertIn("theirs", self.ctl(f"--endpoints={member.address}", "get", "key", flags[-1]))
        self.assertIn("hexadecimal", self.undo(member, *flags, "--accept-cluster=zz", code=128))

    def test_undo_on_an_etcd_that_has_compacted_the_revision_compares_the_keys(self):
        etcd = self.etcd()
        flags = ("key", f"--to-revision={self.put(etcd, b'theirs')}")
        self.record([etcd]).stop()
        self.caller(etcd).call("KV/Compact", revision=self.put(etcd, b"bad"))
        self.assertIn("cannot confirm", self.undo(etcd, *flags))
        self.assertEqual(self.value(etcd), b"theirs")
        self.wipe(etcd)
        self.put(etcd, b"ours")
        client = self.caller(etcd)
        client.call("KV/Compact", revision=client.call("KV/Put", key=b"other").header.revision)
        self.assertIn("another cluster", self.undo(etcd, *flags, code=1))
        self.assertEqual(self.value(etcd), b"ours")

    def test_restore_before_the_last_writes_needs_consent(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        trial = self.restored()
        self.put(member, b"later")
        recorder.stop()
        self.record([trial], consent_in(self.refusal(trial))).stop()
        self.assertEqual([span["timeline"] for span in self.spans()], [1, 2])

    def test_running_backup_follows_its_endpoints_to_a_restored_cluster(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        self.backup("restore", *member_flags(member), f"--data-dir={self.home / 'staged'}")
        self.put(member, b"later")
        recorder.sync()
        member.kill()
        shutil.rmtree(member.data_dir)
        (self.home / "staged").rename(member.data_dir)
        self.start(member)
        recorder.wait_for_log("started a new timeline")

    def test_restore_that_cannot_leave_its_marker_warns(self):
        volume = self.use_volume("1m")
        self.record([self.running_troupe()]).stop()
        volume.fill()
        self.assertIn("needs --accept-cluster=", self.backup("restore"))

    def test_restores_a_base_from_under_a_migration_fence_but_not_a_corrupt_one(self):
        etcd = self.etcd()
        self.put(etcd, b"kept")
        # See apps/troupectl/migrate/markers.hpp.
        fence = 5 << 26 | 1 << 24 | int.from_bytes(hashlib.sha256().digest()[-8:]) >> 1 & 0xFFFFFF
        for name, member_id in (("fenced", fence), ("corrupt", 0x1234)):
            self.location = self.home / name
            self.caller(etcd).call("Maintenance/Alarm", action="ACTIVATE", alarm="CORRUPT", memberID=member_id)
            recorder = self.record([etcd])
            recorder.wait_for_log("stored a base")
            recorder.kill()
            self.assertEqual("CORRUPT alarm" in self.backup("verify"), name == "corrupt")
        self.assertRegex(self.backup("restore", code=1), "bases/.* has a CORRUPT alarm")
        self.location = self.home / "fenced"
        self.assertEqual(self.value(self.restored()), b"kept")

    def test_read_that_expiry_overtakes_says_so(self):
        member = self.running_troupe()
        recorder = self.record([member], "--base-interval=200ms")
        recorder.sync()
        self.put(member, b"later")
        recorder.wait_for_log("stored a base", recorder.log().count("stored a base") + 3)
        recorder.stop()
        member.signal(signal.SIGSTOP)  # holds the undo between the catalog and the base
        with subprocess.Popen([TROUPECTL, "undo", "key", "--to-revision=1", f"--from={self.location}",
                               f"--endpoints={member.address}", *LONG_TIMEOUTS],
                              env=ENVIRONMENT, stderr=subprocess.PIPE, text=True) as undo:
            self.assertIn("Reading revision 1", undo.stderr.readline())
            self.backup("prune", "--keep=1ms")
            member.signal(signal.SIGCONT)
            self.assertIn("the moment expired", undo.stderr.read())


if __name__ == "__main__":
    main()
