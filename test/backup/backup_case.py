"""The base of the continuous backup tests. Their usage: SCRIPT TROUPECTL TROUPE [unittest arguments]"""

import contextlib
import itertools
import json
import os
import re
import subprocess
import sys
import time
import urllib.request
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "migration"))
from migration_case import ENVIRONMENT, TIMEOUT_SECONDS, TROUPE, TROUPECTL, MigrationCase, main, member_flags
from deadlines import PATIENCE_SECONDS
from server_process import DIE_WITH_PARENT, Server, ServerFailed, free_port, wait_until

__all__ = ["ENVIRONMENT", "TROUPE", "TROUPECTL", "BackupCase", "Recorder", "SteppedClock", "main", "member_flags",
           "time_text"]

YEAR_SECONDS = 365 * 86400


def time_text(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat()


class SteppedClock:
    """`command` runs troupectl with a wall clock of its own."""

    def __init__(self, link: Path, program: str = TROUPECTL) -> None:
        self._link = link
        built = Path(TROUPECTL).parents[2] / "test/backup/libclock_offset.so"
        self.command = [
            "env", f"LD_PRELOAD={os.environ.get('CLOCK_OFFSET_LIBRARY', built)}", f"CLOCK_OFFSET_LINK={link}",
            f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0", program]

    def set_offset(self, seconds: int) -> None:
        staged = self._link.with_suffix(".new")
        staged.symlink_to(str(seconds))
        staged.replace(self._link)


class Volume:
    """A small tmpfs in a mount namespace of its own. Other processes reach it at `path`."""

    def __init__(self, mount_point: Path, size: str) -> None:
        mount_point.mkdir()
        self._shell = subprocess.Popen([*DIE_WITH_PARENT, "unshare", "-Urm", "sh", "-e"], cwd=mount_point.parent,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._name = mount_point.name
        self.path = Path(f"/proc/{self._shell.pid}/root{mount_point}")
        self._run(f"mkdir {self._name}.disk && mount -t tmpfs -o size={size} none {self._name}.disk")
        self.mount()

    def _run(self, script: str) -> None:
        assert self._shell.stdin and self._shell.stdout
        print(f"{script} && echo done || exit", file=self._shell.stdin, flush=True)
        if not self._shell.stdout.readline():
            raise ServerFailed(f"failed in a mount namespace: {script}")

    def mount(self) -> None:
        self._run(f"mount --bind {self._name}.disk {self._name}")

    def unmount(self) -> None:
        self._run(f"umount {self._name}")

    def fill(self) -> Path:
        """Takes all free space, and returns the file that holds it."""
        filler = self.path / "filler"
        with filler.open("ab", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 16))
        return filler

    def close(self) -> None:
        self._shell.communicate()


class Recorder:
    """A running `troupectl backup run`."""

    def __init__(self, log_path: Path, *flags: str, command: Sequence[str] = (TROUPECTL,)) -> None:
        self._log_path = log_path
        self._address = f"127.0.0.1:{free_port()}"
        with log_path.open("ab") as log:
            self.process = subprocess.Popen(
                [*DIE_WITH_PARENT, *command, "backup", "run", f"--listen-metrics={self._address}", *flags],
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
            with urllib.request.urlopen(f"http://{self._address}/metrics", timeout=PATIENCE_SECONDS) as page:
                return float(re.findall(rf"(?m)^troupe_backup_{name} (\S+)$", page.read().decode())[0])
        except OSError:
            return 0

    def sync(self) -> None:
        """Waits until the backup has every write that was acknowledged before the call."""
        called = time.time() + 0.002  # the age is in whole milliseconds
        wait_until(lambda: self.metric("revision") and time.time() - self.metric("age_seconds") > called, self.log)

    def mark(self) -> str:
        """Returns a time at which the backup was up to date. Nothing may be written meanwhile."""
        self.sync()
        moment = time_text(time.time() + 0.003)  # the stamp of the last segment may be ahead
        time.sleep(0.003)
        self.sync()
        return moment

    def wait_for_exit(self) -> int:
        return self.process.wait(TIMEOUT_SECONDS)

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

    def record(self, members: list[Server], *flags: str, command: Sequence[str] = (TROUPECTL,)) -> Recorder:
        """Starts a backup, without waiting for its base."""
        endpoints = ",".join(member.address for member in members)
        recorder = Recorder(self.home / f"recorder{next(self._numbers)}.log", f"--endpoints={endpoints}",
                            f"--to={self.location}", "--interval=30ms", *flags, command=command)
        self.addCleanup(recorder.kill)
        return recorder

    def use_volume(self, size: str) -> Volume:
        """Moves `location` to a volume."""
        volume = Volume(self.home / "volume", size)
        self.addCleanup(volume.close)
        self.location = volume.path / "backup"
        return volume

    def undo(self, member: Server, *flags: str, code: int = 0) -> str:
        return self.ctl("undo", f"--endpoints={member.address}", f"--from={self.location}", "--yes", *flags, code=code)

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
