"""Runs an example of the protocol lab: its correct variant must pass, and each broken one must be caught.

Usage: lab_examples_test.py PROGRAM [TEST...]
"""

import hashlib
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import typing
import unittest
from xml.etree import ElementTree

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from server_process import DIE_WITH_PARENT


class Bug(typing.NamedTuple):
    flags: str
    violates: str
    # A pattern that one of the shrunk faults must match.
    fault: str
    # The name of a message that the picture must show as an arrow.
    message: str
    most_faults: int = 5


class Example(typing.NamedTuple):
    correct_flags: str
    bugs: list[Bug]
    # Without full sweeps, it runs fewer seeds and its bugs are not shrunk.
    is_slow: bool = False


FULL_SWEEPS = "TROUPE_FULL_SWEEPS" in os.environ
SAVED_SCRIPTS = pathlib.Path(__file__).resolve().parents[1] / "actors/lab/faults/scripts_of_b4b2afb.txt"
EXAMPLES = {
    "bully_election": Example("--faults none", [
        Bug("", "at most one leader", "partition", "elect"),
    ]),
    "leader_change": Example("", [
        Bug("--ignore-term", "the write is applied at most once", "", "forward"),
        Bug("--ignore-barrier", "the write is applied at most once", "reordering", "forward"),
        Bug("--repeat-on-timeout", "the write is applied at most once", "", "forward"),
    ]),
    "lease_lock": Example("", [
        Bug("--no-fencing", "no holder overwrites a later one", "pause nodes=worker", "update"),
    ]),
    "paxos": Example("", [
        Bug("--ignore-promised-value", "agreement", "", "proposal"),
        Bug("--no-sync", "agreement", "crash|torn_write", "proposal"),
    ]),
    "quorum_register": Example("", [
        Bug("--skip-write-back", "the register is linearizable", "", "query"),
    ]),
    "raft": Example("", [
        Bug("--commit-old-term", "committed entries never change", "", "append", most_faults=8),
        Bug("--forget-vote", "one leader per term", "crash|torn_write", "vote", most_faults=8),
    ], is_slow=True),
    "torn_tail": Example("", [
        Bug("--trust-torn-tail", "one damaged tail loses no acknowledged write", "crash", "request_vote"),
        Bug("--never-drop", "a leader is elected", "crash", "torn"),
    ]),
    "two_phase_commit": Example("", [
        Bug("--faults crash_stop", "no participant is in doubt", "crash_stop nodes=coordinator", "inquire"),
    ]),
    "witness": Example("", [
        Bug("--stale-vote", "no commit is lost", "", "swap_record"),
    ]),
}
# The flags of a short exhaustive search, its exit status and a part of its output. The other examples use Troupe.
EXHAUSTIVE = {
    "bully_election": ("", 1, '"at most one leader" after 7 steps'),
    "leader_change": ("--bounds timers=3,reorderings=1 --safety-only", 0, "all 263618 states"),
    "paxos": ("--bounds timers=1", 3, "no violation in 79805 states"),
    "quorum_register": ("--bounds timers=1,crashes=0,depth=13 --safety-only", 0, "PASSED"),
    "raft": ("--forget-vote", 1, '"one leader per term" after 11 steps'),
    "torn_tail": ("--bounds timers=2,depth=8 --safety-only", 0, "PASSED"),
    "two_phase_commit": ("--bounds timers=1,crashes=0,depth=8 --safety-only", 0, "PASSED"),
    "witness": ("--bounds timers=2,losses=1 --safety-only", 0, "PASSED"),
}


def run(command, status, directory=None):
    """Runs a shell command, checks its exit status and returns its output."""
    done = subprocess.run([*DIE_WITH_PARENT, "sh", "-c", f"exec {command}"], cwd=directory, capture_output=True,
                          text=True)
    if done.returncode != status:
        raise AssertionError(f"{command} ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def section(report, heading):
    return [line.strip() for line in re.search(rf"(?m)^{heading}.*:\n((?:  .*\n)+)", report)[1].splitlines()]


def check_bug(test, program, bug, directory, shrink=True):
    """Checks that a bug is found, shrunk, drawn and replayed. Writes its files to `directory`."""
    search = f"{shlex.quote(str(program))} {bug.flags} --seeds 1-1000 {'' if shrink else '--no-shrink'}"
    report = run(f"{search} --jobs 1 --trace found.txt --timeline found.svg", 1, directory)
    verdict = report.splitlines()[0]
    test.assertRegex(verdict, rf'^FAILED .*: "{re.escape(bug.violates)}" with seed \d+ ')

    faults = section(report, "Faults")
    if shrink:
        test.assertLessEqual(len(faults), bug.most_faults, report)
    test.assertRegex("\n".join(faults), bug.fault or ".", report)

    picture = ElementTree.parse(directory / "found.svg").getroot()
    arrow_labels = [text.text or "" for text in picture.findall(".//{*}path[@marker-end]/../{*}text")]
    test.assertRegex("\n".join(arrow_labels), rf"(?m)^{bug.message}\b")
    test.assertIn(bug.violates, "".join(picture.itertext()))

    trace = (directory / "found.txt").read_bytes()
    test.assertIn(bug.message.encode(), trace)
    (replay,) = section(report, "Replay")
    for command in (replay, f"{search} --jobs 3"):
        test.assertEqual(run(f"{command} --trace again.txt", 1, directory).splitlines()[0], verdict)
        test.assertTrue((directory / "again.txt").read_bytes() == trace, f"{command} wrote another trace")
        (directory / "again.txt").unlink()


class LabExample(unittest.TestCase):
    def setUp(self):
        self.assertIn(PROGRAM.name, EXAMPLES, "add the example to the table")
        self.example = EXAMPLES[PROGRAM.name]
        self.correct = f"{shlex.quote(str(PROGRAM))} {self.example.correct_flags}"
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_correct_variant_passes(self):
        seeds = 1000 if FULL_SWEEPS else 30 if self.example.is_slow else 200
        self.assertRegex(run(f"{self.correct} --seeds 1-{seeds}", 0), rf"^PASSED .*: {seeds} runs,")

    def test_each_bug_is_found_shrunk_drawn_and_replayed(self):
        for bug in self.example.bugs:
            with self.subTest(bug.flags):
                check_bug(self, PROGRAM, bug, self.directory, shrink=FULL_SWEEPS or not self.example.is_slow)

    def test_saved_scripts_replay_as_before(self):
        for status, digest, flags in re.findall(rf"(?m)^(\d) (\w+) {PROGRAM.name} (.*)", SAVED_SCRIPTS.read_text()):
            with self.subTest(flags):
                # A cluster's messages draw from the run's random numbers, so the seed that fails depends on the server.
                seeds = re.sub(r"--seed (\d+)", r"--seeds \1-2000", flags) if digest == "any" else flags
                report = run(f"{shlex.quote(str(PROGRAM))} {seeds} --trace trace.txt", int(status), self.directory)
                if digest == "any":
                    self.assertIn(f'"{self.example.bugs[0].violates}" with seed', report)
                else:
                    trace = (self.directory / "trace.txt").read_bytes()
                    self.assertEqual(hashlib.sha256(trace).hexdigest()[:16], digest)

    def test_exhaustive_search(self):
        default = ("", 2, "add_troupe has too many states")
        flags, status, output = EXHAUSTIVE.get(PROGRAM.name, default)
        self.assertIn(output, run(f"{shlex.quote(str(PROGRAM))} --exhaustive {flags} 2>&1", status))

    def test_loads_rocksdb_only_for_a_store(self):
        self.assertEqual("rocksdb" in run(f"ldd {shlex.quote(str(PROGRAM))}", 0), PROGRAM.name == "lease_lock")

    def test_seed_determines_the_trace(self):
        def trace(seed):
            run(f"{self.correct} --seed {seed} --trace trace.txt", 0, self.directory)
            return (self.directory / "trace.txt").read_bytes()

        first, other, again = trace(1), trace(2), trace(1)
        self.assertTrue(first == again, "seed 1 wrote two different traces")
        self.assertTrue(first != other, "seeds 1 and 2 wrote the same trace")


if __name__ == "__main__":
    PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
