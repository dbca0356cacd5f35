"""Damages members' files at random, and compares what is served and salvaged with the acknowledged writes.

Usage: seeded_test.py TROUPE TROUPECTL FIRST_SEED LAST_SEED

A seed draws the cluster, its history, the victims, whether they run, and for each a file and a kind of damage.
"""

import concurrent.futures
import contextlib
import io
import multiprocessing
import os
import random
import shutil
import sys
import time
import unittest

from damage_case import API, BLOCK, Cluster, DamageCase, fingerprint, flip, logged

FLAGS = ["--heartbeat-interval=30", "--election-timeout=300", "--corrupt-check-time=1s", "--auto-rejoin"]
FILES = {
    "table": "state/*.sst",
    "blob": "state/*.blob",
    "manifest": "state/MANIFEST-*",
    "current": "state/CURRENT",
    "options": "state/[IO]*",
    "log": "log/*.seg",
    "identity": "identity",
    "guard": "member/snap",
    "other": "[bms]*[dsbp]",  # bootstrap-id, members, member-stamp, scrub
}
ADVICE = "troupectl salvage|member replace|cannot rejoin|Then replace this member|delete .*member-stamp"
RAFT_STARTED, SERVING = "the member started", "ready to serve client"
KINDS = ("flip", "zero", "misplace", "truncate", "delete", "old copy")


def damage(path, kind, old_copy, rng):
    content = path.read_bytes()
    used = max(len(content.rstrip(b"\0")), 1)
    offset = rng.randrange(used)
    block = offset // BLOCK * BLOCK
    if kind == "delete":
        path.unlink()
    elif kind == "truncate":
        os.truncate(path, offset)
    elif kind == "old copy" and old_copy.exists() and old_copy.read_bytes() != content:
        path.write_bytes(old_copy.read_bytes())
    elif kind in ("zero", "misplace"):
        source = rng.randrange(0, used, BLOCK)
        size = len(content[block:block + BLOCK])
        other = content[source:source + size] if source != block else rng.randbytes(size)
        with open(path, "r+b") as file:
            file.seek(block)
            file.write(bytes(size) if kind == "zero" else other)
    else:
        flip(path, offset, rng.randrange(8))


class Seeded(DamageCase):
    def __init__(self, seed):
        super().__init__()
        self.rng = random.Random(seed)
        self.story = [f"seed {seed}"]

    def __str__(self):
        return ", ".join(self.story)

    def write_some(self, members, count):
        for _ in range(count):
            key = f"key{self.rng.randrange(20):02}"
            if self.rng.random() < 0.15:
                self.do(members[0], "KV/DeleteRange", API.DeleteRangeRequest(key=key.encode()))
                self.written[key] = None
            else:
                self.put(self.rng.choice(members), key, self.rng.choice((40, 900, 6000)))

    def make_history(self):
        rng = self.rng
        size, is_restored = rng.choice((1, 2, 3, 3, 3, 3)), rng.random() < 0.6
        self.story.append(f"{size} members{', restored' if is_restored else ''}")
        members = (self.found_restored if is_restored else self.found)(size, FLAGS)
        first = API.RangeResponse.FromString(self.call(members[0], "KV/Range", API.RangeRequest(key=b"a")).payload)
        self.write_some(members, 25)
        self.put(members[0], "large")
        if rng.random() < 0.5:
            self.do(members[0], "KV/Compact", API.CompactionRequest(revision=first.header.revision + 14))
        self.flush(members)
        for member in members:
            for folder in ("state", "log"):
                with contextlib.suppress(shutil.Error):  # A compaction may remove a file.
                    shutil.copytree(member.data_dir / folder, member.directory / "old" / folder)
        self.write_some(members, 10)
        self.flush([member for member in members if rng.random() < 0.5])
        self.write_some(members, 5)
        members.settle()
        return members

    def strike(self, member):
        """Returns the part of the directory that it has damaged."""
        which, kind = self.rng.choice([*FILES, "table", "table", "blob", "log", "log"]), self.rng.choice(KINDS)
        paths = [path for path in sorted(member.data_dir.glob(FILES[which])) if path.is_file()]
        path = self.rng.choice(paths).relative_to(member.data_dir)
        self.story.append(f"{member.name}: {kind} {path}")
        with contextlib.suppress(FileNotFoundError):  # A running member may have replaced it.
            damage(member.data_dir / path, kind, member.directory / "old" / path, self.rng)
        return "store" if which in ("table", "blob") else which

    def expect_no_crash(self, members):
        for member in members:
            if not member.running:
                self.assertEqual(member.wait_end(), 1, member.log_tail())
                self.assertRegex(member.log_tail(3), ADVICE)

    def serves_all(self, members):
        return all(any(member.running and self.read(member, key) for member in members) for key in self.written)

    def check_salvage(self, members, struck):
        """`struck` has the damaged part of each victim."""
        snapshot, lacks = self.salvage(members)
        logs = struck.count("log")
        if 2 * logs > len(members):
            # The other logs cannot prove that they have the newest writes. Here they do.
            lacks = [line for line in lacks if logs == len(members) or "is complete for only" not in line]
        has_intact_copy = len(struck) < len(members) or len(set(struck)) > 1
        self.assertFalse(has_intact_copy and lacks, lacks)
        if snapshot is None:
            return
        content = self.content_of(snapshot)
        # Nothing shows that a log was cleanly shortened, so only the other members' logs can.
        if not lacks and logs < len(members):
            self.assertTrue(content == self.live_keys(), "a complete snapshot has other keys")
        lost = self.live_keys().items() - content.items()
        for member in members if lost and len(members) > 1 and set(struck) == {"store"} else ():
            own = self.salvage([member])[0]
            self.assertFalse(own and lost & self.content_of(own).items(), f"{member.name} has a lost key")

    def start_damaged(self, members, may_hide_loss):
        """Whatever the members still serve is right, and one that refuses has changed nothing."""
        before = [fingerprint(member.data_dir) for member in members]
        starts, serves = (logged(members[0]).count(line) for line in (RAFT_STARTED, SERVING))
        for member in members:
            member.start()
        deadline = time.monotonic() + 4
        while time.monotonic() < deadline and any(member.running for member in members):
            if not may_hide_loss and self.serves_all(members):
                break
            time.sleep(0.1)
        self.expect_no_crash(members)
        if len(members) > 1 or members[0].running or logged(members[0]).count(SERVING) > serves:
            return
        after = fingerprint(members[0].data_dir)
        if logged(members[0]).count(RAFT_STARTED) == starts:
            self.assertEqual(after, before[0])
        # Else it has opened its store and log, and stopped at an entry that it cannot apply.
        self.assertLessEqual({each for each in before[0].items() if each[0].suffix in (".sst", ".blob")}, after.items())

    def runTest(self):
        members = self.make_history()
        victims = Cluster(self.rng.sample(members, self.rng.randint(1, len(members))))
        mode = self.rng.choice(("running", "stopped", "killed"))
        self.story.append(mode)
        is_minority = 2 * len(victims) < len(members)
        down = victims if is_minority and self.rng.random() < 0.5 else members
        for member in down if mode == "stopped" else ():
            self.assertEqual(member.stop(), 0, member.log_tail(80))
        if mode == "killed":
            down.kill()
        struck = [self.strike(member) for member in victims]
        if mode == "running":
            self.serves_all(members)
            self.expect_no_crash(members)
            down.kill()
        if is_minority:
            for member in down:
                member.start()
            self.expect_all_keys(members)
            self.put(victims[0], "later")
            return
        self.check_salvage(members, struck)
        self.start_damaged(members, may_hide_loss=2 * struck.count("log") > len(members))


def run_seed(seed):
    report = io.StringIO()
    return "" if unittest.TextTestRunner(report).run(Seeded(seed)).wasSuccessful() else report.getvalue()


def main():
    seeds = range(int(sys.argv[3]), int(sys.argv[4]) + 1)
    failures = 0
    # Processes, because the harness hands out ports from one thread.
    with concurrent.futures.ProcessPoolExecutor(4, multiprocessing.get_context("spawn")) as pool:
        for report in filter(None, pool.map(run_seed, seeds)):
            print(report, flush=True)
            failures += 1
    print(f"{len(seeds) - failures} of {len(seeds)} seeds passed")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
