"""`troupectl backup restore` and `verify`: times, bad flags and damaged files."""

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
    def test_restores_a_time_and_skips_the_later_revisions(self):
        member = self.running_troupe()
        recorder = self.record([member])
        self.put(member, b"before")
        moment = recorder.mark()
        newest = self.put(member, b"after")
        recorder.stop()
        for flags in ((), ("--bump-revision=1", "--mark-compacted")):
            restored = self.restored(f"--time={moment}", *flags)
            self.assertEqual(self.value(restored), b"before")
            self.assertGreater(revision_of(self.caller(restored)), newest)
        bumped = self.restored("--bump-revision=500", "--mark-compacted")
        self.assertEqual(revision_of(self.caller(bumped)), newest + 500)

        first, second = self.cluster(TROUPE, "pair", 2)
        output = self.backup("restore", *member_flags(first), f"--time={moment}")
        self.assertIn("Understood --time as", output)
        repeated = self.backup("restore", *member_flags(second), *re.search("members with (.*)", output)[1].split())
        self.assertIn(re.search(r"of cluster \w+", output)[0], repeated)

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
        ]:
            self.assertIn(text, self.backup("restore", *flags.split(), code=code))
        self.assertIn("positive duration", self.ctl("backup", "run", "--to=b", "--keep=7", code=128))


class EveryFile(DamageCase):
    def test_restore_names_a_revision_that_it_can_restore(self):
        shutil.copytree(FIXTURE, self.location)
        for path in sorted(path for path in self.location.rglob("*") if path.is_file()):
            for _ in self.damages(path):
                if revision := self.failed_restore(path):
                    restored = self.restored(f"--revision={revision}", "--as-is")
                    self.assertEqual(revision_of(self.caller(restored)), int(revision))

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
