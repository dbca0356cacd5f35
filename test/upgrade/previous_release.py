#!/usr/bin/env python3
"""Builds `troupe` and `troupectl` of the previous release from git history, once, and prints their directory."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(ROOT / "test/faults"))

import namespaces

COMMIT = (ROOT / "test/lint/last_release.txt").read_text().split()[-1]
HOME = ROOT / "build/previous-release" / COMMIT[:8]
PROGRAMS = ("troupe", "troupectl")


def fresh_directory(path):
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    return path


def git_output(*arguments):
    """Skips the test if this clone lacks the release."""
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", COMMIT], capture_output=True, check=False).returncode:
        namespaces.skip(f"commit {COMMIT} is not in this clone; run git fetch --unshallow")
    return subprocess.check_output(["git", "-C", ROOT, *arguments])


def feature_level():
    """The highest level that the release supports."""
    header = git_output("show", f"{COMMIT}:messages/feature_level.hpp")
    return int(re.search(rb"supported_feature_level = (\d+);", header)[1])


def extract(source):
    """Writes the files of the release to a directory unless that exists, and returns it."""
    if not source.exists():
        partial = fresh_directory(source.with_name("partial"))
        subprocess.run(["tar", "-x", "-C", partial], input=git_output("archive", COMMIT), check=True)
        partial.rename(source)
    return source


def build():
    """Returns the directory that holds the programs. An interrupted build is resumed."""
    binaries = HOME / "bin"
    if binaries.exists():
        return binaries
    source = extract(HOME / "source")
    # Without the ceiling the old programs would report the commit of the enclosing repository.
    environment = {**os.environ, "GIT_CEILING_DIRECTORIES": str(HOME)}
    tree = source / "build" / "release"
    # The tests need the release's formats and protocols, not its speed. With conda-forge's libstdc++ and without the
    # macro, the timer thread of release 0.6 can spin for ever.
    options = ["-DTROUPE_TESTS=OFF", "-DCMAKE_CXX_FLAGS=-O0 -w -D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1"]
    subprocess.run(["cmake", "-S", source, "--preset", "release", *options], env=environment, check=True)
    jobs = ["--parallel", os.environ["JOBS"]] if os.environ.get("JOBS") else []  # test/run sizes it by the memory
    subprocess.run(["cmake", "--build", tree, *jobs, "--target", *PROGRAMS], env=environment, check=True)
    partial = fresh_directory(HOME / "partial")
    for program in PROGRAMS:
        shutil.copy(tree / "apps" / program / program, partial)
    partial.rename(binaries)
    shutil.rmtree(source)
    return binaries


if __name__ == "__main__":
    print(build())
