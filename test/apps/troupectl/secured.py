"""The base of the troupectl tests for TLS and authentication. Their usage is: SCRIPT TROUPECTL SERVER [TEST ...]"""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Mapping

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

TROUPECTL, SERVER = (os.path.abspath(path) for path in sys.argv[1:3])
PASSWORD = "hunter2"
ROOT = f"--user=root:{PASSWORD}"
CLEAN_ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")}


def ctl(*arguments: str, stdin: str = "", environment: Mapping[str, str] | None = None) -> tuple[int, str]:
    """Runs troupectl and returns its exit code, and its standard output followed by its standard error."""
    done = subprocess.run([TROUPECTL, *arguments], input=stdin, env={**CLEAN_ENVIRONMENT, **(environment or {})},
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    return done.returncode, done.stdout + done.stderr


def succeed(*arguments: str) -> str:
    """Runs troupectl, which must succeed, and returns its output."""
    code, output = ctl(f"--command-timeout={PATIENCE_SECONDS}s", *arguments)
    if code != 0:
        raise AssertionError(f"{arguments} exited with {code}: {output}")
    return output


def enable_auth(*flags: str) -> None:
    succeed(*flags, "user", "add", f"root:{PASSWORD}")
    succeed(*flags, "auth", "enable")


class Background:
    """A running troupectl, with both of its outputs in the file `log`."""

    def __init__(self, log: pathlib.Path, *arguments: str) -> None:
        self._log = log
        with log.open("wb") as out:
            self.process = subprocess.Popen([TROUPECTL, *arguments], env=CLEAN_ENVIRONMENT, stdin=subprocess.DEVNULL,
                                            stdout=out, stderr=out)

    def output(self) -> str:
        return self._log.read_text()

    def wait_for(self, text: str, count: int = 1) -> None:
        wait_until(lambda: self.output().count(text) >= count or self.process.poll() is not None,
                   lambda: f"{text!r} in {self.output()!r}")
        if self.output().count(text) < count:
            raise AssertionError(f"exited with {self.process.returncode} without {text!r}: {self.output()!r}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self._started = 0

    def background(self, *arguments: str) -> Background:
        self._started += 1
        started = Background(self.directory / f"output-{self._started}", *arguments)
        self.addCleanup(started.kill)
        return started


def main() -> None:
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
