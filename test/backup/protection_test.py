"""`troupectl backup run` keeps protecting the cluster, or shows that it does not. Also `backup prune`."""

import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from backup_case import ENVIRONMENT, TROUPECTL, YEAR_SECONDS, BackupCase, SteppedClock, main
from s3_mock import Bucket, s3_error, serve

# isort: split
from deadlines import PATIENCE_SECONDS
from minio_server import Minio
from server_process import wait_until

FIXTURE = Path(__file__).with_name("format_1")
NOBODY = 65534


class ProtectionCase(BackupCase):
    def bases(self):
        return sorted(self.location.glob("bases/*"))

    def store_bases(self, member, count):
        recorder = self.record([member], "--base-interval=100ms")
        recorder.wait_for_log("stored a base", count)
        recorder.stop()

    def wait_for_status(self, member, text, shown=True):
        wait_until(lambda: (text in self.ctl("status", f"--endpoints={member.address}")) == shown, text)


class Protection(ProtectionCase):
    def test_full_target_recovers_by_expiry(self):
        member = self.running_troupe()
        volume = self.use_volume("3m")
        self.store_bases(member, 4)
        volume.fill()
        self.put(member, b"after")
        recorder = self.record([member], "--keep=1ms")
        recorder.wait_for_log("removed expired files")
        recorder.stop()
        self.assertIn("No space left", recorder.log())
        self.backup("verify")
        self.assertEqual(self.value(self.restored()), b"after")

    def test_only_an_explicit_keep_shortens_the_retention(self):
        member = self.running_troupe()
        clock = SteppedClock(self.home / "clock")

        def record_on_day(day, *flags):
            clock.set_offset(day * 86400)
            recorder = self.record([member], "--interval=10ms", *flags,
                                   command=["unshare", "-UrT", f"--boottime={day * 86400}", *clock.command])
            recorder.wait_for_log("stored a base")
            return recorder

        for day, flags in (0, ["--keep=30d"]), (10, []), (20, []):
            recorder = record_on_day(day, *flags)
            recorder.stop()
            self.assertRegex(recorder.log(), r"keep-seconds\D+2592000\b")
        bases = self.bases()
        self.assertEqual(len(bases), 3)
        for day, flags, oldest in (41, [], bases[1]), (42, ["--keep=7d"], bases[2]):
            recorder = record_on_day(day, *flags)
            recorder.wait_for_log("removed expired files")
            recorder.stop()
            self.assertEqual(self.bases()[0], oldest)

    def test_sigterm_stores_the_last_writes(self):
        member = self.running_troupe()
        recorder = self.record([member], "--interval=30s")
        recorder.wait_for_log("up to date")
        last = self.put(member, b"last")
        recorder.process.terminate()
        self.assertEqual(recorder.wait_for_exit(), 0)
        self.assertEqual(self.spans()[0]["last_revision"], last)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_restore_by_root_leaves_the_backup_to_its_user(self):
        shutil.copytree(FIXTURE, self.location)
        for path in (self.location, *self.location.rglob("*")):
            os.chown(path, NOBODY, NOBODY)
        self.backup("restore")
        self.assertEqual(len(list(self.location.glob("restores/*"))), 1)
        self.assertEqual({path.stat().st_uid for path in self.location.rglob("*")}, {NOBODY})

    def test_hangup_removes_the_restored_store(self):
        shutil.copytree(FIXTURE, self.location)
        (base,) = self.bases()
        base.unlink()
        os.mkfifo(base)  # holds the command until it is opened
        with subprocess.Popen(["env", "--default-signal=HUP", TROUPECTL, "backup", "verify", f"--from={self.location}"],
                              env=ENVIRONMENT, stderr=subprocess.DEVNULL) as verify:
            wait_until(lambda: list(self.home.glob("troupectl-*")), "the temporary directory")
            verify.send_signal(signal.SIGHUP)
            with base.open("r+b", buffering=0):
                verify.wait(PATIENCE_SECONDS)
        self.assertEqual(list(self.home.glob("troupectl-*")), [])

    def test_tilde_is_the_home_directory(self):
        member = self.running_troupe()
        command = ["env", "-C", str(self.home), f"HOME={self.home}", TROUPECTL]
        self.record([member], "--to=~/backup", command=command).stop()
        self.assertEqual(len(self.bases()), 1)
        self.assertIn("cannot expand", self.ctl("backup", "list", "--from=~user/backup", code=128))


class LongProtection(ProtectionCase):
    def test_prune_removes_expired_bases_beside_a_running_backup(self):
        member = self.running_troupe()
        self.store_bases(member, 3)
        recorder = self.record([member])
        recorder.sync()
        bases = self.bases()
        self.assertIn("positive duration", self.backup("prune", code=128))
        self.assertIn("Removed 0 bases", self.backup("prune", "--keep=1d"))
        self.assertNotIn("Expired: 0", self.backup("prune", "--keep=1ms", "--dry-run"))
        self.assertEqual(self.bases(), bases)
        self.backup("prune", "--keep=1ms")
        self.assertNotIn(bases[0], self.bases())
        self.assertEqual([span["bases"] for span in self.spans()], [1])
        last = self.put(member, b"after")
        recorder.stop()
        self.assertIn(f"to {last}; hashes matched", self.backup("verify"))

    def test_expiry_keeps_the_base_before_a_corrupt_one(self):
        member = self.running_troupe()
        self.put(member, b"value")
        self.store_bases(member, 3)
        first = self.bases()[0]
        for base in self.bases()[1:]:
            base.write_bytes(base.read_bytes()[:-1])
        self.assertIn("the earlier bases are kept", self.backup("prune", "--keep=1ms", code=1))
        recorder = self.record([member], "--keep=1ms")
        self.wait_for_status(member, "cannot remove expired files")
        recorder.stop()
        self.assertIn(first, self.bases())
        self.assertEqual(self.value(self.restored()), b"value")

    def test_prune_on_another_host_with_a_wrong_clock_keeps_young_bases(self):
        self.store_bases(self.running_troupe(), 3)
        bases = self.bases()
        clock = SteppedClock(self.home / "clock")
        clock.set_offset(YEAR_SECONDS)
        (self.home / "boot_id").write_text("another-host")
        prune = ["unshare", "-Urm", "sh", "-ec", 'mount --bind boot_id /proc/sys/kernel/random/boot_id; exec "$@"',
                 "sh", *clock.command, "backup", "prune", f"--from={self.location}", "--yes"]
        subprocess.run([*prune, "--keep=1d"], cwd=self.home, env=ENVIRONMENT, check=True)
        self.assertEqual(self.bases(), bases)
        subprocess.run([*prune, "--keep=1ms"], cwd=self.home, env=ENVIRONMENT, check=True)
        self.assertNotIn(bases[0], self.bases())

    def test_base_whose_segment_was_stored_despite_an_error_is_not_failing(self):
        bucket, errors = Bucket(), []

        def respond(request):
            response = bucket(request)
            if request.command == "PUT" and "/bases/" in request.path and "/bases/000000000001-" not in request.path:
                errors.append(s3_error(403, "AccessDenied"))
            return errors.pop() if errors and request.command == "PUT" and "/changes/" in request.path else response

        self.enterContext(serve(respond))
        self.location = Minio.url("prod")
        member = self.running_troupe()
        self.record([member]).stop()
        del bucket.objects[next(name for name in bucket.objects if "/bases/" in name)]
        recorder = self.record([member])
        recorder.wait_for_log("AccessDenied")
        recorder.sync()
        self.wait_for_status(member, "continuous backup", shown=False)

    def test_restart_starts_no_backup_below_an_unmounted_volume(self):
        member = self.running_troupe()
        volume = self.use_volume("3m")
        self.record([member]).stop()
        volume.unmount()
        recorder = self.record([member])
        wait_until(lambda: recorder.metric("failures_total") or self.location.exists(), recorder.log)
        self.assertFalse(self.location.exists())
        recorder.wait_for_log("is not mounted")
        self.wait_for_status(member, "has stored nothing since it started")
        volume.mount()
        recorder.stop()
        shutil.rmtree(self.location)
        self.record([member]).stop()

    def test_failing_bases_and_expiry_show_in_metrics_and_status(self):
        member = self.running_troupe()
        spool = self.home / "spool"
        spool.mkdir()
        recorder = self.record([member], "--base-interval=200ms", "--keep=1h", "--interval=10ms",
                               command=["env", f"TMPDIR={spool}", TROUPECTL])
        recorder.sync()
        away = spool.rename(self.home / "away")
        (self.location / "oldest").touch()  # must be a directory
        self.wait_for_status(member, "cannot store a new base")
        self.wait_for_status(member, "cannot remove expired files")
        self.assertEqual(recorder.metric("expiry_failing"), 1)
        wait_until(lambda: recorder.metric("base_age_seconds") > 2 * recorder.metric("base_interval_seconds"),
                   recorder.log)
        away.rename(spool)
        (self.location / "oldest").unlink()
        self.wait_for_status(member, "continuous backup", shown=False)

    def test_sigterm_during_an_outage_is_an_error(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        self.location.rename(self.home / "away")
        self.put(member, b"not stored")
        recorder.process.terminate()
        self.assertEqual(recorder.wait_for_exit(), 1)
        self.assertIn("before the last writes were stored", recorder.log())

    def test_full_target_recovers_when_a_gap_needs_a_base(self):
        member = self.running_troupe()
        self.caller(member).call("KV/Put", key=b"large", value=os.urandom(300_000))
        volume = self.use_volume("8m")
        self.store_bases(member, 4)
        volume.fill()
        self.put(member, b"lost")
        self.caller(member).call("KV/Compact", revision=self.put(member, b"after"))
        member.kill()
        self.start(member)
        recorder = self.record([member], "--keep=1ms")
        recorder.stop()
        self.assertIn("the backup has a gap", recorder.log())
        self.assertEqual(self.value(self.restored()), b"after")

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_service_user_continues_after_a_restore_by_root(self):
        self.home.chmod(0o1777)
        command = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--pdeathsig=KILL",
                   shutil.copy(TROUPECTL, self.home)]
        self.record([self.running_troupe()], command=command).stop()
        restored = self.restored()
        self.record([restored], command=command).stop()
        self.assertEqual([span["timeline"] for span in self.spans()], [1, 2])
        subprocess.run([*command, "backup", "verify", f"--from={self.location}"], env=ENVIRONMENT, check=True)


if __name__ == "__main__":
    main()
