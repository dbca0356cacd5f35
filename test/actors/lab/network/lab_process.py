"""Runs one node of a lab experiment as a process, and reads its output."""

import contextlib
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from typing import Self

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, ServerFailed, wait_until


class LabProcess:
    """A context manager that starts `command` in `directory`, and kills it at the end."""

    def __init__(self, command: Sequence[str], directory: pathlib.Path) -> None:
        with tempfile.NamedTemporaryFile(dir=directory, suffix=".log", delete=False) as log:
            self.log = pathlib.Path(log.name)
            self.process = subprocess.Popen([*DIE_WITH_PARENT, *command], cwd=directory, stdout=log, stderr=log)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end(signal.SIGKILL)

    def output(self) -> str:
        return self.log.read_text()

    def expect(self, pattern: str) -> re.Match[str]:
        """Waits until the output matches a regular expression."""
        with contextlib.suppress(ServerFailed):
            wait_until(lambda: self.process.poll() is not None or re.search(pattern, self.output()), pattern)
        found = re.search(pattern, self.output())
        assert found, f"{pattern} is not in:\n{self.output()[-3000:]}"
        return found

    def decision(self) -> str:
        """Waits until a node of the Paxos example has decided, and returns the value."""
        return self.expect(r"note +decides (\w+)\n")[1]

    def end(self, with_signal: int | None = None) -> int:
        """Returns the exit status."""
        if with_signal is not None:
            self.process.send_signal(with_signal)
        return self.process.wait(PATIENCE_SECONDS)
