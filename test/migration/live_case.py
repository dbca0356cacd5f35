"""Runs `troupectl migrate --live` in the background of a test."""

import shlex
import subprocess
from pathlib import Path

from migration_case import ENVIRONMENT, TIMEOUT_SECONDS, MigrationCase

# isort: split
from server_process import DIE_WITH_PARENT, wait_until

QUESTION = "[y/N]"


class Background:
    """A command whose standard output and standard error go to `log`. It ends with the test."""

    def __init__(self, case: MigrationCase, log: Path, *command: str) -> None:
        self._case, self._log = case, log
        with log.open("wb") as file:
            self.process = case.enterContext(subprocess.Popen(
                [*DIE_WITH_PARENT, *command], env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=file, stderr=file))
        case.addCleanup(self.process.kill)

    def output(self) -> str:
        return self._log.read_text()

    def wait_for(self, text: str) -> None:
        wait_until(lambda: text in self.output() or self.process.poll() is not None, self.output, TIMEOUT_SECONDS)
        self._case.assertIn(text, self.output())

    def finish(self, answers: str = "", code: int = 0) -> str:
        self.process.communicate(answers.encode(), TIMEOUT_SECONDS)
        self._case.assertEqual(self.process.returncode, code, self.output())
        return self.output()

    def lift_arguments(self) -> list[str]:
        """The arguments of the first printed troupectl command, which lifts the fence."""
        return next(shlex.split(line)[1:] for line in self.output().splitlines() if line.startswith("  troupectl"))
