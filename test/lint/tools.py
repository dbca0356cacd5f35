"""Finds the programs that the checks run, and the directory for their caches."""

import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

# Other versions have other findings. Debian's packages differ between its releases.
PYPI_VERSIONS = {"mypy": "2.5.0", "ruff": "0.17.8"}
LINT_DIRECTORY = Path(__file__).resolve().parent


class SetupError(Exception):
    """The checks cannot run. The message says what to do."""


class MissingTool(SetupError):
    """A program is not installed. Some systems do not have the pinned version of clang."""


def cache_directory() -> Path:
    directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "troupe/lint"
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def find(program: str, package: str = "") -> str:
    """Returns the path of a program from a Debian package, by default one of the same name."""
    path = shutil.which(program)
    if path is None:
        raise MissingTool(f"{program} not found; install the Debian package {package or program}")
    return path


def from_pypi(program: str) -> str:
    """Returns the path of a program of PYPI_VERSIONS. The first call installs it with pip."""
    version = PYPI_VERSIONS[program]
    venv = cache_directory() / f"{program}-{version}"
    installed = venv / "installed"
    with open(cache_directory() / f"{program}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not installed.exists():
            print(f"installing {program} {version} into {venv}", flush=True)
            if subprocess.run([sys.executable, "-m", "venv", "--clear", venv]).returncode != 0:
                raise SetupError(f"cannot create the virtual environment {venv}")
            pip = [str(venv / "bin/pip"), "install", "--quiet", "--only-binary=:all:", f"{program}=={version}"]
            if subprocess.run(pip).returncode != 0:
                raise SetupError(f"pip cannot install {program} {version}; the first run needs a package index")
            installed.touch()
    return str(venv / "bin" / program)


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
