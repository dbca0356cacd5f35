"""Checks the generated man pages against the programs' help. Usage: man_pages_test.py GENERATOR PROGRAM..."""

import gzip
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest


def rendered(page):
    """The page as text. Fails on any warning of groff."""
    done = subprocess.run(["groff", "-man", "-ww", "-Tascii", "-P-cbou"], input=gzip.decompress(page.read_bytes()),
                          capture_output=True, check=True)
    assert not done.stderr, f"{page.name}: {done.stderr}"
    return done.stdout.decode()


def help_of(program, *command):
    return subprocess.check_output([PROGRAMS[program], *command, "--help"], text=True)


class ManPages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for program in PROGRAMS.values():
            subprocess.run([GENERATOR, program, "1.2.3", cls.directory], check=True)

    def page(self, name):
        return rendered(self.directory / f"{name}.1.gz")

    def test_pages_have_every_word_of_the_help_in_order(self):
        commands = ["troupe relay", "troupe grpc-proxy start", "troupectl txn", "troupectl snapshot restore",
                    "troupe-bench put"]
        for command in [*PROGRAMS, *commands]:
            with self.subTest(command):
                text = help_of(*command.split())
                if command.startswith("troupectl"):
                    text = text[text.index("USAGE:"):]
                    text = text if command == "troupectl" else text[:text.index("GLOBAL OPTIONS:")]
                words = iter(self.page(command.replace(" ", "-")).lower().replace(":", "").split())
                for word in text.lower().replace(":", "").split():
                    self.assertIn(word, words)

    def test_every_command_of_troupectl_has_a_page(self):
        commands = set(re.findall(r"(?m)^  ([a-z][a-z -]*)\t", help_of("troupectl"))) - {"help"}
        self.assertIn("role revoke-permission", commands)
        pages = {page.name for page in self.directory.glob("troupectl-*")}
        self.assertEqual(pages, {f"troupectl-{command.replace(' ', '-')}.1.gz" for command in commands})

    def test_flags_become_tagged_paragraphs(self):
        self.assertRegex(self.page("troupe"), r"\n {7}--name 'default'\n {11,14}Human-readable name")
        self.assertRegex(self.page("troupectl-get"), r"\n {7}--prefix\[=false\]\n {11,14}Get all keys")
        self.assertRegex(self.page("troupe-lab"), r"\n {7}--nodes N \(=3\)\n {11,14}Number of members")

    def test_name_section_has_the_summary(self):
        self.assertIn("troupectl-get - Gets the key or a range of keys\n", self.page("troupectl-get"))
        self.assertIn("troupe - a distributed key-value store", self.page("troupe"))


if __name__ == "__main__":
    GENERATOR = sys.argv[1]
    PROGRAMS = {pathlib.Path(path).name: path for path in sys.argv[2:]}
    unittest.main(argv=sys.argv[:1])
