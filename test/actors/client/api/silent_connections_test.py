"""A client whose connections to all members go silent, as behind a firewall that has lost its state.

Usage: silent_connections_test.py TROUPE_LAB PROGRAM
"""

import subprocess
import sys
import unittest


class SilentConnections(unittest.TestCase):
    def test_a_read_succeeds_on_a_new_connection(self):
        done = subprocess.run([LAB, "cluster", "--faults=none", "--", PROGRAM], capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("left 3 connections open, but dead", done.stdout)


if __name__ == "__main__":
    LAB, PROGRAM = sys.argv[1:]
    unittest.main(argv=sys.argv[:1])
