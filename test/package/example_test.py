"""Runs an example and compares its output with the `Output:` comment in its source.

Usage: example_test.py SOURCE PROGRAM
"""

import pathlib
import re
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT


def check_example(test, source, program):
    comment = re.search(r"(?m)^// Output:\n((?://   .*\n)+)", source.read_text())[1]
    done = subprocess.run([*DIE_WITH_PARENT, program], stdout=subprocess.PIPE, text=True, timeout=4 * PATIENCE_SECONDS)
    test.assertEqual(done.stdout, re.sub(r"(?m)^//   ", "", comment))
    test.assertEqual(done.returncode, 0)


class Example(unittest.TestCase):
    def test_prints_its_documented_output(self):
        check_example(self, SOURCE, PROGRAM)


if __name__ == "__main__":
    SOURCE, PROGRAM = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
    unittest.main()
