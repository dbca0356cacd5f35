"""Runs the programs of the client's page against a server, and compares their output with the page.

Usage: cpp_client_test.py PAGE SERVER PROGRAM...
"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS
from server_process import Server


class Programs(unittest.TestCase):
    def test_each_program_prints_what_the_page_shows(self):
        shown = dict(re.findall(r"(?ms)^\$ build/(\w+) http.*?\n(.*?)^```", PAGE.read_text()))
        with tempfile.TemporaryDirectory() as directory, Server(str(SERVER), pathlib.Path(directory)) as server:
            printed = {program.name: subprocess.check_output([program, server.url], text=True, timeout=PATIENCE_SECONDS)
                       for program in PROGRAMS}
        self.assertEqual(printed, shown)


if __name__ == "__main__":
    PAGE, SERVER, *PROGRAMS = map(pathlib.Path, sys.argv[1:])
    unittest.main(argv=sys.argv[:1])
