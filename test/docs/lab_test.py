"""Runs the walk-through of docs/develop/lab.md, and compares its output and picture with the page.

Usage: lab_test.py PAGE BROKEN_PROGRAM FIXED_PROGRAM
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS


class WalkThrough(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        sessions = re.findall(r"(?ms)^\$ (build/vote[^\n]*)\n(.*?)^```", PAGE.read_text())
        self.before, self.after, self.exhaustive = sessions

    def check(self, program, session, status):
        command, output = session
        done = subprocess.run(command.split(), executable=program, cwd=self.directory, capture_output=True, text=True,
                              timeout=2 * PATIENCE_SECONDS, check=False)
        self.assertEqual((done.stdout, done.stderr, done.returncode), (output, "", status))

    def test_the_first_program_fails_as_shown(self):
        self.check(BROKEN, self.before, 1)
        self.assertEqual((self.directory / "vote.svg").read_text(), PAGE.with_name("vote.svg").read_text(),
                         f"to update the picture: {BROKEN} --timeline docs/develop/vote.svg")

    def test_the_fixed_program_passes_as_shown(self):
        self.check(FIXED, self.after, 0)

    def test_the_exhaustive_search_ends_as_shown(self):
        self.check(FIXED, self.exhaustive, 0)
        done = subprocess.run([BROKEN, "--exhaustive"], capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS,
                              check=False)
        self.assertIn(re.search(r"fails (after \d+ steps)", PAGE.read_text())[1], done.stdout)


if __name__ == "__main__":
    PAGE, BROKEN, FIXED = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    unittest.main(argv=sys.argv[:1])
