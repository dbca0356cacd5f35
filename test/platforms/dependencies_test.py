"""deploy/run on a system without apt, on which packages are missing. Usage: dependencies_test.py CMAKE"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class WithoutApt(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "CMakeLists.txt", "CMakePresets.json", "deploy":
            (self.home / name).symlink_to(ROOT / name)
        self.programs = self.home / "bin"
        self.programs.mkdir()
        self.provide("dirname", "flock", "mkdir", "uname")

    def provide(self, *programs):
        for program in programs:
            (self.programs / os.path.basename(program)).symlink_to(shutil.which(program))

    def error(self, **environment):
        done = subprocess.run([self.home / "deploy/run"], env={"PATH": str(self.programs), **environment},
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 1, done.stderr)
        return " ".join(done.stderr.split())

    def test_names_the_tools_that_cmake_cannot_look_up(self):
        self.assertIn("g++ is missing and cmake is missing", self.error())
        self.provide(CMAKE, "c++")
        self.assertIn("install ninja first", self.error())

    def test_says_that_it_needs_linux(self):
        (self.programs / "uname").unlink()
        (self.programs / "uname").write_text("#!/bin/sh\necho Darwin\n")
        (self.programs / "uname").chmod(0o755)
        self.assertIn("Troupe needs Linux. On Darwin, use the container image", self.error())

    def test_cmake_names_everything_that_is_missing_in_one_error(self):
        self.provide(CMAKE, "ninja", "c++", "cc", "as", "ld")
        # Hides all programs, and two libraries.
        toolchain = self.home / "toolchain.cmake"
        toolchain.write_text("set(CMAKE_IGNORE_PATH /bin /usr/bin /usr/local/bin)\n"
                             "set(CMAKE_DISABLE_FIND_PACKAGE_RocksDB ON)\nset(CMAKE_DISABLE_FIND_PACKAGE_fmt ON)\n")
        error = self.error(CMAKE_TOOLCHAIN_FILE=str(toolchain))
        self.assertEqual(error.count("CMake Error"), 1, error)
        self.assertRegex(error, "libraries: fmt, pkg-config, libisal, .*RocksDB, .*protoc, .*libzstd, esbuild")
        self.assertIn("-DTROUPE_CONSOLE=OFF", error)


if __name__ == "__main__":
    CMAKE = sys.argv.pop(1)
    unittest.main()
