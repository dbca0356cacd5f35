"""Runs the programs of a page and compares their output with the page.

Usage: library_test.py PAGE PROGRAM...
"""

import pathlib
import re
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS


class Programs(unittest.TestCase):
    def test_each_program_prints_what_the_page_shows(self):
        shown = dict(re.findall(r"(?ms)^\$ build/(\w+)\n(.*?)^```", PAGE.read_text()))
        printed = {program.name: subprocess.check_output(program, text=True,
                                                         timeout=2 * PATIENCE_SECONDS) for program in PROGRAMS}
        self.assertEqual(printed, shown)

    def test_the_manual_names_the_protobuf_packages_that_a_program_must_avoid(self):
        protos = "".join(path.read_text() for path in PAGE.parents[2].glob("messages/proto/*.proto"))
        packages = set(re.findall(r"(?m)^package (?!troupe\.)(.*);", protos))
        self.assertIn("authpb", packages)
        self.assertLessEqual(packages, set(re.findall("`(.*?)`", PAGE.with_name("library.md").read_text())))


if __name__ == "__main__":
    PAGE, *PROGRAMS = map(pathlib.Path, sys.argv[1:])
    unittest.main(argv=sys.argv[:1])
