"""The base of the continuous backup tests. Their usage: SCRIPT TROUPECTL TROUPE [unittest arguments]"""

import itertools
import json
import re
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "migration"))
from migration_case import ENVIRONMENT, TIMEOUT_SECONDS, TROUPE, TROUPECTL, MigrationCase, main, member_flags
from server_process import DIE_WITH_PARENT, Server, ServerFailed, free_port, wait_until

__all__ = ["ENVIRONMENT", "TROUPE", "TROUPECTL", "BackupCase", "Recorder", "main", "member_flags"]


class Recorder:
    """A running `troupectl backup run`."""

    def __init__(self, log_path: Path, *flags: str) -> None:
        self._log_path = log_path
        self._address = f"127.0.0.1:{free_port()}"
        with log_path.open("ab") as log:
            self.process = subprocess.Popen(
                [*DIE_WITH_PARENT, TROUPECTL, "backup", "run", f"--listen-metrics={self._address}", *flags],
                env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log(self) -> str:
        return self._log_path.read_text()

    def wait_for_log(self, text: str, count: int = 1) -> None:
        wait_until(lambda: self.log().count(text) >= count, lambda: f"{text!r} in\n{self.log()}")

    def metric(self, name: str) -> float:
        """The value of troupe_backup_NAME; 0 until the process listens."""
        if self.process.poll() is not None:
            raise ServerFailed(f"backup run ended with {self.process.returncode}\n{self.log()}")
        try:
            with urllib.request.urlopen(f"http://{self._address}/metrics", timeout=30) as page:
                return float(re.findall(rf"(?m)^troupe_backup_{name} (\S+)$", page.read().decode())[0])
        except OSError:
            return 0

    def sync(self) -> None:
        """Waits until the backup has every write that was acknowledged before the call."""
        called = time.time() + 0.002  # the age is in whole milliseconds
        wait_until(lambda: self.metric("revision") and time.time() - self.metric("age_seconds") > called, self.log)

    def stop(self) -> None:
        """Syncs, and ends the process with SIGTERM."""
        self.sync()
        self.process.terminate()
        if self.process.wait(TIMEOUT_SECONDS) != 0:
            raise ServerFailed(f"backup run ended with {self.process.returncode}\n{self.log()}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class BackupCase(MigrationCase):
    """`location` is the backup. For S3, replace it and add the AWS_* variables to ENVIRONMENT."""

    def setUp(self) -> None:
        super().setUp()
        self.location: Any = self.home / "backup"
        self._numbers = itertools.count()
        ENVIRONMENT["TMPDIR"] = str(self.home)

    def running_troupe(self, *flags: str) -> Server:
        (member,) = self.cluster(TROUPE, f"troupe{next(self._numbers)}", 1, *flags)
        self.start(member)
        return member

    def record(self, members: list[Server], *flags: str) -> Recorder:
        """Starts a backup, without waiting for its base."""
        endpoints = ",".join(member.address for member in members)
        recorder = Recorder(self.home / f"recorder{next(self._numbers)}.log", f"--endpoints={endpoints}",
                            f"--to={self.location}", "--interval=30ms", *flags)
        self.addCleanup(recorder.kill)
        return recorder

    def backup(self, command: str, *flags: str, code: int = 0) -> str:
        return self.ctl("backup", command, f"--from={self.location}", *flags, code=code)

    def spans(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.backup("list", "-o", "json").splitlines()]

    def restored(self, *flags: str, server_flags: tuple[str, ...] = ()) -> Server:
        """A running member that was restored with `flags`."""
        (member,) = self.cluster(TROUPE, f"restored{next(self._numbers)}", 1, *server_flags)
        self.backup("restore", *member_flags(member), *flags)
        self.start(member)
        return member

    def put(self, member: Server, value: bytes) -> int:
        """Writes the key "key", and returns the revision."""
        return int(self.caller(member).call("KV/Put", key=b"key", value=value).header.revision)

    def value(self, member: Server) -> bytes:
        return bytes(self.caller(member).call("KV/Range", key=b"key").kvs[0].value)
