"""`undo` in folders with a quota. Usage: undo_quota_test.py TROUPECTL TROUPE Cases|Model|LongModel"""

import random
import re
import shlex
import subprocess
import sys

from command_case import ENVIRONMENT, CommandCase, main

# isort: split
from auth_client import OK, Caller
from server_process import Server

FOLDERS = {"key": b"/t/", "range_end": b"/t0"}


class UndoCase(CommandCase):
    def start(self, name):
        self.plans = self.home / name / "plans"
        self.plans.mkdir(parents=True)
        ENVIRONMENT["TMPDIR"] = str(self.plans)
        self.server = self.enterContext(Server(sys.argv[2], self.home / name / "member"))
        self.store = self.enterContext(Caller(self.server))

    def state(self):
        return {kv.key: (kv.value, kv.lease) for kv in self.store.call("KV/Range", **FOLDERS).kvs}

    def revision(self):
        return self.store.call("KV/Range", key=b"k").header.revision

    def compact(self):
        self.store.status("KV/Compact", revision=self.revision())

    def undo(self, *arguments):
        command = [self.troupectl, f"--endpoints={self.server.address}", "undo", "--yes", *arguments]
        return subprocess.Popen(command, env=ENVIRONMENT, text=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def finish(self, *arguments):
        with self.undo(*arguments) as undo:
            output = undo.communicate()[1]
        return undo.returncode, output

    @staticmethod
    def printed_arguments(output):
        """Those of the last command that the output suggests."""
        return shlex.split(re.findall(r"troupectl .* undo (.*)", output)[-1])


class Cases(UndoCase):
    def setUp(self):
        self.start(self.id())

    def put_keys(self, count, size, value=b"v"):
        for number in range(count):
            self.store.call("KV/Put", key=b"/t/%03d" % number, value=value * size)
        return self.state(), ("/t/", "--prefix", f"--to-revision={self.revision()}")

    def assert_completes_after_a_compaction(self, arguments, wanted):
        before = self.state()
        self.assertIn("no room for this undo", self.finish(*arguments, "--dry-run")[1])
        self.assertEqual(list(self.plans.iterdir()), [])
        code, output = self.finish(*arguments)
        self.assertEqual((code, self.state()), (1, before))
        self.assertIn("Compact up to the current revision", output)
        self.store.call("KV/Put", key=b"unrelated")
        self.compact()
        code, output = self.finish(*self.printed_arguments(output))
        self.assertEqual((code, self.state(), list(self.plans.iterdir())), (0, wanted, []), output)
        self.ctl("quota", "remove", "/t/")
        self.assertEqual(self.finish(*self.printed_arguments(output.split("If interrupted")[0]))[0], 0)
        self.assertEqual(self.state(), before)

    def test_a_refused_transaction_keeps_its_plan_through_a_compaction(self):
        self.ctl("quota", "set", "/t/", "--bytes=100000")
        wanted, arguments = self.put_keys(1, 10)
        while self.store.status("KV/Put", key=b"/t/000", value=bytes(10_000)) == OK:
            pass
        self.assert_completes_after_a_compaction(arguments, wanted)

    def test_an_undo_that_would_stop_half_way_writes_nothing(self):
        self.ctl("quota", "set", "/t/", "--bytes=100000")
        wanted, arguments = self.put_keys(600, 99)
        self.store.call("KV/DeleteRange", **FOLDERS)
        self.assert_completes_after_a_compaction(arguments, wanted)

    def test_a_resumed_undo_keeps_the_values_that_it_skips(self):
        wanted, arguments = self.put_keys(10, 1)
        self.put_keys(5, 2)
        self.store.call("KV/DeleteRange", key=b"/t/005", range_end=b"/t0")
        self.ctl("quota", "set", "/t/", "--keys=5")
        refusal = self.finish(*arguments, "--max-txn-ops=2")[1]
        self.ctl("quota", "remove", "/t/")
        self.put_keys(2, 3)
        self.compact()
        code, output = self.finish(*self.printed_arguments(refusal))
        self.assertEqual((code, self.state()[b"/t/000"][0]), (1, b"vvv"))
        code, output = self.finish(*self.printed_arguments(output))
        self.assertEqual((code, self.state(), list(self.plans.iterdir())), (0, wanted, []), output)

    def test_names_the_quota_to_raise_if_a_compaction_cannot_help(self):
        _, arguments = self.put_keys(10, 1)
        self.store.call("KV/DeleteRange", **FOLDERS)
        self.ctl("quota", "set", "/*/", "--keys=5")
        self.assertIn("Raise the quota of /t/", self.finish(*arguments, "--max-txn-ops=2")[1])
        self.assertEqual(self.state(), {})

    def test_writes_nothing_into_a_full_store(self):
        wanted, arguments = self.put_keys(1, 1)
        self.store.call("KV/DeleteRange", **FOLDERS)
        self.store.call("KV/Put", key=b"/t/0")
        self.store.call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
        code, output = self.finish(*arguments, "--max-txn-ops=1")
        self.assertEqual((code, list(self.state())), (1, [b"/t/0"]))
        self.compact()
        self.ctl("alarm", "disarm")
        self.assertEqual((self.finish(*self.printed_arguments(output))[0], self.state()), (0, wanted))

    def test_updates_may_pass_the_margin(self):
        wanted, arguments = self.put_keys(10, 7000)
        self.put_keys(10, 7000, b"w")
        self.ctl("quota", "set", "/t/", "--bytes=140000")
        self.assertEqual((self.finish(*arguments, "--max-txn-ops=1")[0], self.state()), (0, wanted))

    def test_creates_keys_in_the_room_that_its_deletes_have_made(self):
        self.store.call("KV/Txn", success=[{"request_put": {"key": b"/t/z%d" % n}} for n in range(5)])
        wanted, arguments = self.put_keys(0, 0)
        self.store.call("KV/DeleteRange", **FOLDERS)
        self.put_keys(5, 1)
        self.ctl("quota", "set", "/t/", "--keys=5")
        self.assertEqual((self.finish(*arguments, "--max-txn-ops=5")[0], self.state()), (0, wanted))


class Model(UndoCase):
    """Mixes writes, leases, compactions, kills and undos at random."""

    seeds = range(1)
    MAX_BYTES, MAX_KEYS, MAX_VALUE = 60_000, 12, 9000

    def test_each_undo_ends_whole_and_each_folder_stays_bounded(self):
        self.outcomes = set()
        for seed in self.seeds:
            with self.subTest(seed=seed):
                self.run_seed(seed)
                self.server.kill()
        self.assertLessEqual({"completed", "refused", "killed"}, self.outcomes)

    def run_seed(self, seed):
        self.start(f"seed-{seed}")
        self.random, self.leases, self.moments = random.Random(seed), [], []
        self.set_quota()
        for _ in range(14):
            self.moments.append((self.revision(), self.state()))
            for _ in range(3):
                self.random.choice([self.write] * 5 + [self.delete, self.change_leases])()
            self.check_bounds()
            self.random.choice([self.undo_some] * 5 + [self.forget_history, self.restart])()
            self.check_bounds()

    def set_quota(self):
        self.ctl("quota", "set", "/t/*/", f"--bytes={self.MAX_BYTES}", f"--keys={self.MAX_KEYS}")

    def check_bounds(self):
        """Every folder starts below 16 values, and a few puts are in flight at each verdict."""
        for folder in b"/t/a/", b"/t/b/":
            total = self.store.call("Keys/Usage", prefix=folder).total
            self.assertLess(total.live_bytes + total.history_bytes, 8 * (20 * self.MAX_VALUE + self.MAX_BYTES / 4))

    def write(self):
        folder, keys = self.random.choice(b"ab"), self.random.choice([1, 16])
        size = self.random.choice([10, 3000, self.MAX_VALUE])
        for _ in range(self.random.choice([4, 20, 150])):
            self.store.status("KV/Put", key=b"/t/%c/%d" % (folder, self.random.randrange(keys)),
                              value=self.random.randbytes(size), lease=self.random.choice([0, 0, *self.leases]))

    def delete(self):
        first = b"/t/%c/%d" % (self.random.choice(b"ab"), self.random.randrange(3))
        self.store.call("KV/DeleteRange", key=first, range_end=first[:5] + b":")

    def change_leases(self):
        if self.leases:
            self.store.call("Lease/LeaseRevoke", ID=self.leases.pop())
        self.leases.append(self.store.call("Lease/LeaseGrant", TTL=3600, ID=self.random.randrange(1 << 40, 1 << 50)).ID)

    def forget_history(self):
        self.compact()
        self.moments.clear()

    def restart(self):
        self.server.kill()
        self.store = self.enterContext(Caller(self.enterContext(self.server)))

    def undo_some(self):
        revision, earlier = self.random.choice(self.moments)
        before = self.state()
        ended = {key for key, (_, lease) in earlier.items() if lease not in (0, *self.leases)}
        wanted = {key: each for key, each in earlier.items() if key not in ended}
        wanted |= {key: each for key, each in before.items() if key in ended}
        arguments = ["/t/", "--prefix", "--include-leased", f"--to-revision={revision}",
                     f"--max-txn-ops={self.random.choice([1, 3, 128])}"]
        if self.random.randrange(3) == 0:
            arguments = self.kill_undo(arguments)
        self.complete(arguments)
        self.assertEqual((self.state(), list(self.plans.iterdir())), (wanted, []))

    def kill_undo(self, arguments):
        """Kills the command and the member during the writes. Returns the arguments that continue."""
        with self.undo(*arguments) as undo:
            last = next((line for line in undo.stderr if "--resume=" in line), "")
            undo.kill()
        self.restart()
        if not any(self.plans.iterdir()):
            return arguments
        self.outcomes.add("killed")
        self.forget_history()
        return self.printed_arguments(last)

    def complete(self, arguments):
        """Follows the advice of a refusal, which must have written nothing."""
        revision = self.revision()
        code, output = self.finish(*arguments)
        self.outcomes.add("refused" if code else "completed")
        if code == 0:
            return
        self.assertEqual(self.revision(), revision, output)
        if raises := "Raise the quota" in output:
            self.ctl("quota", "set", "/t/*/", "--bytes=1GiB")
        else:
            self.forget_history()
        code, second = self.finish(*self.printed_arguments(output))
        self.assertEqual(code, 0, output + second)
        if raises:
            self.forget_history()
            self.set_quota()


class LongModel(Model):
    seeds = range(1, 21)


if __name__ == "__main__":
    main()
