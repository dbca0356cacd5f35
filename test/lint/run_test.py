"""Tests test/lint/run on small temporary source trees. Usage: run_test.py [unittest arguments]"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
import uuid
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
import ci

ROOT = Path(__file__).resolve().parents[2]
BAD_NAME = "inline int BadName = 0;\n"
NAMING = "readability-identifier-naming"
# File name, contents, the tool that must fail, and a part of its finding.
PLANTED = [
    ("layout.cpp", "int  spaced = 0;\n", "clang-format", "clang-format-violations"),
    ("name.cpp", BAD_NAME, "clang-tidy", NAMING),
    ("name.hpp", BAD_NAME, "clang-tidy", NAMING),
    ("test/unused_test.py", "import os\n", "ruff", "F401"),
    ("untyped", "#!/usr/bin/env python3\ndef untyped(x):\n    return x\n", "mypy", "no-untyped-def"),
    ("unquoted", "#!/bin/sh\nls $1\n", "shellcheck", "SC2086"),
    ("unused.js", "const unused = 1;\n", "eslint", "no-unused-vars"),
    ("untyped.js", "export const same = (x) => x;\n", "tsc", "TS7006"),
    ("floating.ts", "Promise.resolve();\n", "eslint", "no-floating-promises"),
    ("mistyped.ts", "export const text: string = 1;\n", "tsc", "TS2322"),
]


class LintRunner(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        for name in (".clang-format", ".clang-tidy", "ruff.toml"):
            shutil.copy(ROOT / name, self.root)
        self.exempt()
        # The tests share the user's cache, which holds ruff. This macro gives each test its own cache keys.
        self.unique = f"-DTEST_{uuid.uuid4().hex}"
        self.configure()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def exempt(self, *names):
        self.write("test/lint/exempt.txt", "# comment\n" + "".join(f"{name}\n" for name in names))

    def configure(self, flags=""):
        command = f"c++ {self.unique} {flags} -I{self.root} -std=c++23 -include cmake_pch.hxx -c unity_0.cxx"
        self.write("build/release/compile_commands.json", json.dumps([{"file": "unity_0.cxx", "command": command}]))

    def lint(self, status, *arguments, **environment):
        command = [sys.executable, "-B", ROOT / "test/lint/run", "--root", self.root, *arguments]
        done = subprocess.run(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=os.environ | environment
        )
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def tidy(self, status):
        return self.lint(status, "--only", "clang-tidy", "--all")

    def git(self, *arguments):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments]
        return subprocess.check_output(command, cwd=self.root, text=True, stderr=subprocess.STDOUT).strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")
        return self.git("rev-parse", "HEAD")

    def test_reports_a_planted_error_of_each_kind(self):
        for name, text, _, _ in PLANTED:
            self.write(name, text.replace("BadName", "Bad" + Path(name).suffix[1:]))
        output = self.lint(1)
        for name, _, tool, finding in PLANTED:
            self.assertRegex(output, rf"(?m)^({self.root}/)?{name}([:(]|\n +\d).*{finding}")
            self.assertIn(f"{tool}: FAILED", output)

    def test_skips_exempt_files_even_when_a_new_file_includes_them(self):
        for name, text, _, _ in PLANTED:
            self.write(name, text)
        self.exempt(*(name for name, _, _, _ in PLANTED))
        self.write("new.cpp", '#include "name.hpp"\n')
        self.write("test/untyped_test.py", "def untyped(x):\n    return x\n")
        self.assertIn("clang-tidy: passed (1 files", self.lint(0))

    def test_cached_pass_ends_with_any_change_of_input(self):
        source = '#include "old.hpp"\n#ifdef PLANT\n' + BAD_NAME + "#endif\nint good = 0;\n"
        config = (self.root / ".clang-tidy").read_text()
        self.exempt("old.hpp")
        changes = {
            "source": lambda: self.write("new.cpp", BAD_NAME),
            "include": lambda: self.write("old.hpp", "#define PLANT\n"),
            "flags": lambda: self.configure("-DPLANT"),
            "config": lambda: self.write(".clang-tidy", config.replace("Case: lower_case", "Case: UPPER_CASE")),
        }
        for number, (name, change) in enumerate(changes.items()):
            with self.subTest(name):
                self.write("new.cpp", source)
                self.write("old.hpp", "")
                self.configure()
                self.assertIn("1 cached" if number else "0 cached", self.tidy(0))
                change()
                self.assertIn(NAMING, self.tidy(1))

    def test_checks_what_changed_since_the_release_and_everything_if_that_is_unknown(self):
        self.write("old.cpp", BAD_NAME)
        self.write("edited.cpp", "")
        self.git("init")
        self.write("test/lint/last_release.txt", self.commit())
        self.assertIn("passed (0 files", self.lint(0, "--only", "clang-tidy"))
        self.assertIn("old.cpp:1:", self.tidy(1))
        self.write("edited.cpp", "int Edited = 0;\n")
        self.commit()
        self.git("commit", "--allow-empty", "--message=later")
        self.write("untracked.cpp", "int Untracked = 0;\n")
        self.assertRegex(self.lint(1, "--only", "clang-tidy"), r"(?s)edited.cpp:1:.*untracked.cpp:1:.*\(2 files")
        shutil.rmtree(self.root / ".git")
        self.assertIn("old.cpp:1:", self.lint(1, "--only", "clang-tidy"))

    def test_clashing_names_neither_hide_nor_add_findings(self):
        for name in ("a.cpp", "b.cpp", "c.cpp"):
            self.write(name, "namespace {\nint local = 0;\n}\nvoid same() {}\n" + (BAD_NAME if name == "c.cpp" else ""))
        self.write("other/d.cpp", "int good = 0;\n")
        for expected in ("4 files to check", "3 files to check"):
            output = self.tidy(1)
            self.assertIn(expected, output)
            self.assertRegex(output, rf"(?m)^c.cpp:5:.*{NAMING}")
            self.assertNotRegex(output, r"error|[ab]\.cpp")

    def test_forward_declaration_is_reported_whatever_shares_its_batch(self):
        self.write("library.hpp", "class Descriptor {};\n")
        self.exempt("library.hpp")
        self.write("b.hpp", "class Descriptor;\n")
        for neighbor in ("", '#include "library.hpp"\n'):
            self.write("a.cpp", neighbor)
            self.assertIn("b.hpp:1:", self.tidy(1))

    def test_reports_a_file_that_does_not_compile(self):
        self.write("a.cpp", "int good = 0;\n")
        self.write("b.cpp", '#include "missing.hpp"\n')
        self.assertIn("'missing.hpp' file not found", self.tidy(1))

    def test_fix_reformats(self):
        self.write("layout.cpp", "int  spaced = 0;\n")
        self.lint(0, "--fix")
        self.assertEqual((self.root / "layout.cpp").read_text(), "int spaced = 0;\n")

    def test_setup_errors_say_what_is_missing(self):
        self.write("new.cpp", "int good = 0;\n")
        for status, in_ci in (2, "true"), (77, ""):
            output = self.lint(status, "--only", "clang-format", PATH=str(self.root), CI=in_ci)
            self.assertIn("install the Debian package clang-format-19", output)
        shutil.rmtree(self.root / "build")
        self.assertIn("compile_commands.json not found", self.tidy(2))
        self.exempt("gone.cpp")
        self.assertIn("gone.cpp", self.lint(2))


if __name__ == "__main__":
    if not ci.in_ci() and not all(map(shutil.which, ["clang-format-19", "clang-tidy-22"])):
        print("skipped: needs clang-format-19 and clang-tidy-22")
        sys.exit(77)
    unittest.main()
