"""`troupectl backup restore` and `verify`: times, Kubernetes, bad flags and damaged files."""

import random
import re
import shutil
from pathlib import Path

from backup_case import TROUPE, BackupCase, main, member_flags

# isort: split
from random_history import revision_of

# Written by `backup run` in format 1: a base at revision 1, then "key" set to "2", "3" and "4" at those revisions.
FIXTURE = Path(__file__).with_name("format_1")


class DamageCase(BackupCase):
    def damages(self, path):
        """Truncates the file, flips a bit and removes it, yielding after each. Then repairs it."""
        content = path.read_bytes()
        at = random.Random(path.name).randrange(len(content))
        for damaged in (content[:at], content[:at] + bytes([content[at] ^ 4]) + content[at + 1:]):
            path.write_bytes(damaged)
            yield
        path.unlink()
        yield
        path.write_bytes(content)

    def failed_restore(self, path, *flags):
        """Returns the last restorable revision in the error, if there is one."""
        error = self.backup("restore", "--data-dir=failed", *flags, code=1)
        self.assertIn(str(path.relative_to(self.location)), error)
        self.assertFalse((self.home / "failed").exists())
        return re.search(r"last restorable revision is (\d+)|no restorable revision", error)[1]


class Restore(DamageCase):
    def test_restores_a_time_and_bumps_past_the_newest_revision(self):
        member = self.running_troupe()
        recorder = self.record([member])
        self.put(member, b"before")
        moment = recorder.mark()
        newest = self.put(member, b"after")
        recorder.stop()
        flags = (f"--time={moment}", "--kubernetes", "--revision-margin=500")
        restored = self.restored(*flags)
        self.assertEqual(self.value(restored), b"before")
        self.assertEqual(revision_of(self.caller(restored)), newest + 500)
        self.assertIn("compacted", self.caller(restored).status("KV/Range", key=b"key", revision=newest + 499))

        first, second = self.cluster(TROUPE, "pair", 2)
        output = self.backup("restore", *member_flags(first), *flags)
        self.assertIn("Understood --time as", output)
        repeated = self.backup("restore", *member_flags(second), *re.search("members with (.*)", output)[1].split())
        self.assertIn(re.search(r"of cluster \w+", output)[0], repeated)

    def test_refuses_to_repeat_the_revisions_of_kubernetes_unless_told_to(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        self.caller(member).call("KV/Put", key=b"/registry/namespaces/kube-system")
        revision = self.put(member, b"value")
        recorder.stop()
        self.assertIn("add --kubernetes", self.backup("restore", "--data-dir=refused", code=128))
        self.assertFalse((self.home / "refused").exists())
        self.backup("restore", "--data-dir=bumped", "--bump-revision=1", "--mark-compacted")
        self.assertEqual(revision_of(self.caller(self.restored("--kubernetes=false"))), revision)
        first = self.backup("restore", "--kubernetes=false", "--data-dir=a", "--name=a",
                            "--initial-cluster=a=http://localhost:2380,b=http://localhost:2390")
        self.assertRegex(first, r"Restore the other members with --segment=\d+ --kubernetes=false\n")
        self.assertIn("--bump-revision=1000000001 ", self.backup("export", "--to=etcd.db"))

    def test_reads_format_1(self):
        shutil.copytree(FIXTURE, self.location)
        self.assertIn("revisions 1 to 4; hashes matched: 3", self.backup("verify"))
        self.assertEqual(list(self.home.glob("troupectl-*")), [])
        self.assertEqual(self.value(self.restored("--revision=3")), b"3")

    def test_missing_file_is_an_error_with_the_last_restorable_revision(self):
        shutil.copytree(FIXTURE, self.location)
        *_, middle, last = sorted(self.location.glob("changes/*/*"))
        (base,) = self.location.glob("bases/*")
        for path, revision in ((base, None), (middle, "2"), (last, "3"), (self.location / "head", "4")):
            hidden = path.rename(self.home / "hidden")
            self.assertEqual(self.failed_restore(path), revision)
            self.assertIn(path.name, self.backup("verify", code=1))
            hidden.rename(path)

    def test_refuses_bad_flags_and_moments_outside_the_backup(self):
        self.assertIn("there is no continuous backup", self.backup("list", code=1))
        shutil.copytree(FIXTURE, self.location)
        for flags, code, text in [
            ("--revision=5", 1, "revisions 1 to 4"),
            ("--revision=0", 1, "is not in the backup"),
            ("--time=2100-01-01T00:00:00Z", 1, "is not in the backup"),
            ("--time=10m ago", 128, "quote a value"),
            ("--revision=2 --time=14:05", 128, "only one of"),
            ("--accept-nearby", 128, "requires --time"),
            ("--segment=6", 1, "segment 6 is not in the backup"),
            ("--revision=2 --bump-revision=2 --mark-compacted", 128, "must be above 2"),
            ("--revision-margin=5", 128, "requires --kubernetes"),
        ]:
            self.assertIn(text, self.backup("restore", *flags.split(), code=code))
        self.assertIn("positive duration", self.ctl("backup", "run", "--to=b", "--keep=7", code=128))


class EveryFile(DamageCase):
    def test_restore_names_a_revision_that_it_can_restore(self):
        shutil.copytree(FIXTURE, self.location)
        for path in sorted(path for path in self.location.rglob("*") if path.is_file()):
            for _ in self.damages(path):
                if revision := self.failed_restore(path):
                    self.assertEqual(revision_of(self.caller(self.restored(f"--revision={revision}"))), int(revision))

    def test_verify_detects_each_damage_and_restore_bypasses_a_damaged_base(self):
        member = self.running_troupe()
        recorder = self.record([member], "--interval=100ms", "--base-interval=300ms")
        while recorder.log().count("stored a base") < 3:
            self.put(member, b"kept")
            recorder.sync()
        recorder.stop()
        bases = [self.location / name for name in re.findall(r"bases/[\w-]+", recorder.log())]
        for path in [self.location / "head", *bases, *self.location.glob("changes/*/*")]:
            for _ in self.damages(path):
                self.assertIn(str(path.relative_to(self.location)), self.backup("verify", code=1))
        self.backup("verify")
        for _ in self.damages(bases[-1]):
            self.assertEqual(self.value(self.restored()), b"kept")


if __name__ == "__main__":
    main()
