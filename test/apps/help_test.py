"""The --help of each program opens with examples that work.

Usage: help_test.py TROUPE TROUPECTL TROUPE_BENCH TROUPE_LAB [unittest arguments]
"""

import re
import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

PROGRAMS = {Path(path).name: Path(path).resolve() for path in sys.argv[1:5]}


def run(words, directory=None):
    return subprocess.run([PROGRAMS[words[0]], *words[1:]], capture_output=True, text=True, cwd=directory)


def help_of(command):
    return run([*command.split(), "--help"]).stdout


def examples_of(command):
    """Returns the example commands, each as a list of words."""
    section = re.search(r"(?ims)^examples:\n(.*?)^\S", help_of(command))[1]
    return [words for line in section.replace("\\\n", "").splitlines() if (words := shlex.split(line, comments=True))]


class Help(unittest.TestCase):
    def test_opens_with_examples_and_then_the_common_flags(self):
        for command, flag in [
            ("troupe", "--data-dir"),
            ("troupectl", "--endpoints"),
            ("troupectl get", "--consistency"),
            ("troupectl lease", "--endpoints"),
            ("troupe-bench", "--endpoints"),
            ("troupe-bench put", "--connections"),
            ("troupe-lab", "--nodes"),
            ("troupe-lab run", "--nodes"),
            ("troupe-lab cluster", "--seeds"),
        ]:
            with self.subTest(command):
                lines = help_of(command).splitlines()
                self.assertIn("examples:", [line.lower() for line in lines[:8]])
                self.assertEqual({words[0] for words in examples_of(command)}, {command.split()[0]})
                self.assertIn(flag, re.findall(r"(?m)^ +(--[a-z-]+)", "\n".join(lines[:40])))

    def test_server_examples_have_valid_flags(self):
        # --version is handled after all flags are parsed, and starts no server.
        for words in examples_of("troupe"):
            done = run([*words, "--version"])
            self.assertEqual((done.returncode, done.stderr), (0, ""), words)

    def test_timeline_example_draws_an_election_and_faults(self):
        (words,) = (words for words in examples_of("troupe-lab") if "--timeline" in words)
        with tempfile.TemporaryDirectory() as directory:
            self.assertEqual(run(words, directory).returncode, 0)
            picture = ElementTree.parse(Path(directory, words[words.index("--timeline") + 1]))
        labels = " ".join("".join(text.itertext()) for text in picture.iterfind(".//{*}text"))
        for label in ("request_vote", "role=leader", "FAULT"):
            self.assertIn(label, labels)

    def test_planted_bug_example_finds_the_bug(self):
        (words,) = (words for words in examples_of("troupe-lab") if "--bug" in words)
        done = run(words)
        self.assertEqual(done.returncode, 1)
        self.assertIn("still fails", done.stdout)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[5:])
