"""Runs test/actors/watch/print_subscription.cpp, a remote subscriber, and reads its lines."""

import queue
import subprocess
import threading
from collections.abc import Sequence
from typing import Self

from deadlines import PATIENCE_SECONDS

# The lines for the values of troupe::loss.
COMPACTED = "lost 1"
TOO_MANY = "lost 2"
MALFORMED = "lost 3"
DISCONNECTED = "lost 5"
UNAUTHENTICATED = "lost 6"
PERMISSION_DENIED = "lost 7"


class SubscriberProcess:
    """Subscribes to one key. `progress_ms` 0 asks for no progress. `wrapper` precedes the command."""

    def __init__(self, program: str, port: int, key: str, *, start: int = 0, progress_ms: int = 0, user: str = "",
                 password: str = "", token: str = "", wrapper: Sequence[str] = ()) -> None:
        command = [*wrapper, program, str(port), key, "", str(start), str(progress_ms), user, password, token]
        # The program ends with its input, so it cannot outlive the test.
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._lines: queue.Queue[str] = queue.Queue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        assert self._process.stdin and self._process.stdout
        self._process.stdin.close()
        self._process.wait(PATIENCE_SECONDS)
        self._reader.join()
        self._process.stdout.close()

    def next(self) -> str:
        """Returns the next line, or "exited"."""
        return self._lines.get(timeout=PATIENCE_SECONDS)

    def _read(self) -> None:
        assert self._process.stdout
        for line in self._process.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put("exited")
