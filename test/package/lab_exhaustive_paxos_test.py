"""Searches the Paxos example exhaustively: the correct one must pass within the bounds that expose both bugs.

Usage: lab_exhaustive_paxos_test.py PROGRAM [TEST...]
"""

import shlex
import sys
import unittest

from lab_examples_test import run, section

SEARCH = "--exhaustive --bounds timers=2,crashes=1,depth=23"


class ExhaustivePaxos(unittest.TestCase):
    def test_correct_variant_passes(self):
        report = run(f"{PROGRAM} {SEARCH}", 0)
        print(report)
        self.assertRegex(report, r"^PASSED paxos: all \d+ states, to depth 23\n  reached ")

    def test_each_bug_is_found_and_replayed(self):
        for switch, steps in (("--ignore-promised-value", 22), ("--no-sync", 23)):
            with self.subTest(switch):
                verdict = f'FAILED paxos: "agreement" after {steps} steps'
                report = run(f"{PROGRAM} {SEARCH} {switch}", 1)
                self.assertIn(verdict, report)
                self.assertIn(verdict, run(section(report, "Replay")[0], 1))


if __name__ == "__main__":
    PROGRAM = shlex.quote(sys.argv.pop(1))
    unittest.main()
