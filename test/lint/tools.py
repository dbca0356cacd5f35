"""Finds the programs that the checks run, and the directory for their caches."""

import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

RUFF_VERSION = "0.17.8"
LINT_DIRECTORY = Path(__file__).resolve().parent


class SetupError(Exception):
    """The checks cannot run. The message says what to do."""


def cache_directory() -> Path:
    directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "troupe/lint"
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def find(program: str, package: str = "") -> str:
    """Returns the path of a program from a Debian package, by default one of the same name."""
    path = shutil.which(program)
    if path is None:
        raise SetupError(f"{program} not found; install the Debian package {package or program}")
    return path


def ruff() -> str:
    """Returns the path of ruff. Debian does not package it, so the first call installs it with pip."""
    venv = cache_directory() / f"ruff-{RUFF_VERSION}"
    installed = venv / "installed"
    with open(cache_directory() / "ruff.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not installed.exists():
            print(f"installing ruff {RUFF_VERSION} into {venv}", flush=True)
            if subprocess.run([sys.executable, "-m", "venv", "--clear", venv]).returncode != 0:
                raise SetupError(f"cannot create {venv}; install the Debian package python3-venv")
            pip = [str(venv / "bin/pip"), "install", "--quiet", "--only-binary=:all:", f"ruff=={RUFF_VERSION}"]
            if subprocess.run(pip).returncode != 0:
                raise SetupError(f"pip cannot install ruff {RUFF_VERSION}; the first run needs a package index")
            installed.touch()
    return str(venv / "bin/ruff")


def npm_packages() -> Path:
    """Returns the node_modules directory with the packages of package-lock.json, and installs them if they differ."""
    directory = LINT_DIRECTORY.parents[1] / "build/lint"
    directory.mkdir(parents=True, exist_ok=True)
    wanted = (LINT_DIRECTORY / "package-lock.json").read_bytes()
    installed = directory / "node_modules/.installed"
    with open(directory / "npm.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not installed.exists() or installed.read_bytes() != wanted:
            print(f"installing typescript and eslint into {directory}", flush=True)
            for name in ("package.json", "package-lock.json"):
                shutil.copyfile(LINT_DIRECTORY / name, directory / name)
            command = [find("npm"), "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]
            if subprocess.run(command, cwd=directory).returncode != 0:
                raise SetupError("npm cannot install test/lint/package-lock.json; the first run needs a registry")
            installed.write_bytes(wanted)
    return installed.parent
