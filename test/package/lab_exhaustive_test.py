"""Searches an example exhaustively: the correct one must pass within the bounds that expose each of its bugs.

Usage: lab_exhaustive_test.py PROGRAM [TEST...]
"""

import pathlib
import shlex
import sys
import unittest

from lab_examples_test import run, section

# The bounds, and for each bug the violated property and the length of the shortest counterexample.
SEARCHES = {
    "leader_change": ("timers=4,crashes=0,losses=1,reorderings=1", {
        "--ignore-term": ("the write is applied at most once", 15),
        "--ignore-barrier": ("the write is applied at most once", 16),
        "--repeat-on-timeout": ("the write is applied at most once", 12),
    }),
    "paxos": ("timers=2,crashes=1,depth=23", {
        "--ignore-promised-value": ("agreement", 22),
        "--no-sync": ("agreement", 23),
    }),
    "witness": ("timers=4,crashes=1", {
        "--stale-vote": ("one leader per term", 11),
        "--early-release": ("no commit is lost", 17),
        "--write-after-release": ("no commit is lost", 16),
        "--trust-old-lock": ("one leader per term", 19),
        "--recreate-record": ("one leader per term", 14),
        "--restore": ("one leader per term", 10),
        "--rewrite --trust-rewritten": ("one leader per term", 10),
        "--old-copy --ignore-log-end": ("no commit is lost", 20),
        "--force --ignore-removal": ("a removed member never acts alone", 7),
        "--grow --early-record": ("no commit is lost", 14),
    }),
}
# Switches that change the scenario, and break no rule.
SCENARIOS = {"witness": ["--rewrite", "--old-copy", "--force", "--grow"]}


class Exhaustive(unittest.TestCase):
    def setUp(self):
        bounds, self.bugs = SEARCHES[PROGRAM.name]
        self.search = f"{shlex.quote(str(PROGRAM))} --exhaustive --bounds {bounds}"
        if PROGRAM.name != "paxos":  # The others always have a timer left, so `eventually` cannot be judged.
            self.search += " --safety-only"

    def test_correct_variant_passes(self):
        for scenario in ["", *SCENARIOS.get(PROGRAM.name, [])]:
            report = run(f"{self.search} {scenario}", 0)
            print(report)
            self.assertRegex(report, r"^PASSED \w+: all \d+ states, to depth \d+\n  reached ")

    def test_each_bug_is_found_and_replayed(self):
        for switch, (violated, steps) in self.bugs.items():
            with self.subTest(switch):
                verdict = f'FAILED {PROGRAM.name}: "{violated}" after {steps} steps'
                report = run(f"{self.search} {switch}", 1)
                self.assertIn(verdict, report)
                self.assertIn(verdict, run(section(report, "Replay")[0], 1))


if __name__ == "__main__":
    PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
