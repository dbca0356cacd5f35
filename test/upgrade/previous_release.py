#!/usr/bin/env python3
"""Builds `troupe` and `troupectl` of a release from git history, once, and prints their directory.

Usage: previous_release.py COMMIT
"""

import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(ROOT / "test/faults"))

import namespaces

# The highest feature level of each release.
FEATURE_LEVELS = {"6dc6fa1": 0, "b4b2afb": 3, "a849d676": 4, "9f5564c5": 6, "1493b2a5": 8, "e4f31676": 9}
PROGRAMS = ("troupe", "troupectl")


def fresh_directory(path):
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    return path


def extract(commit, source):
    """Writes the files of a commit to a directory unless that exists, and returns it."""
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit], capture_output=True, check=False).returncode:
        namespaces.skip(f"commit {commit} is not in this clone; run git fetch --unshallow")
    if not source.exists():
        partial = fresh_directory(source.with_name("partial"))
        archive = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-x", "-C", partial], input=archive, check=True)
        partial.rename(source)
    return source


def build(commit):
    """Returns the directory that holds the programs. An interrupted build is resumed."""
    home = ROOT / "build/previous-release" / commit
    binaries = home / "bin"
    if binaries.exists():
        return binaries
    source = extract(commit, home / "source")
    # Without the ceiling the old programs would report the commit of the enclosing repository.
    environment = {**os.environ, "GIT_CEILING_DIRECTORIES": str(home)}
    tree = source / "build" / "release"
    # The tests need the release's formats and protocols, not its speed.
    options = ["-DTROUPE_TESTS=OFF", "-DCMAKE_CXX_FLAGS=-O0 -w"]
    subprocess.run(["cmake", "-S", source, "--preset", "release", *options], env=environment, check=True)
    subprocess.run(["cmake", "--build", tree, "--target", *PROGRAMS], env=environment, check=True)
    partial = fresh_directory(home / "partial")
    for program in PROGRAMS:
        shutil.copy(tree / "apps" / program / program, partial)
    partial.rename(binaries)
    shutil.rmtree(source)
    return binaries


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in FEATURE_LEVELS:
        sys.exit(f"{__doc__}COMMIT is one of: {', '.join(FEATURE_LEVELS)}")
    print(build(sys.argv[1]))
