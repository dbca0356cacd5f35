"""Ways to change the leader of a Cluster, and callers that count their failures meanwhile.

    with Repeater(lambda: caller.call("KV/Put", key=b"a")) as puts:
        kill(members, members.leader())
        puts.await_progress()
    assert not puts.errors

Each event returns when all members run again.
"""

import http.client
import signal
import threading
import time

from auth_client import Caller
from server_process import Cluster, ServerFailed, wait_until


def others(members, member):
    return Cluster(each for each in members if each is not member)


def await_caught_up(member):
    """Waits until the member serves a linearizable read, or refuses its caller: both need a read index."""

    def serves():
        with Caller(member) as caller:
            return not caller.status("KV/Range", key=b"any").startswith(("UNAVAILABLE", "DEADLINE_EXCEEDED"))

    wait_until(serves, member.log_tail)


def move(members, leader, token=None):
    with Caller(leader, token) as source, Caller(others(members, leader)[0], token) as target:
        source.call("Maintenance/MoveLeader", targetID=target.call("Maintenance/Status").header.member_id)


def restart(_members, member):
    member.signal(signal.SIGTERM)
    member.wait_end()
    member.start()
    await_caught_up(member)


def kill(members, leader):
    leader.kill()
    others(members, leader).leader()
    leader.start()
    await_caught_up(leader)


def pause(members, leader, seconds=3):
    """Stops the process for `seconds`, and at least until it has been replaced."""
    leader.signal(signal.SIGSTOP)
    until = time.monotonic() + seconds
    others(members, leader).leader()
    time.sleep(max(0, until - time.monotonic()))
    leader.signal(signal.SIGCONT)
    await_caught_up(leader)


class Repeater(threading.Thread):
    """Calls a function in a loop, as a context manager. `slowest` is in seconds."""

    def __init__(self, call, pause_seconds=0.001):
        super().__init__(daemon=True)
        self.acknowledged, self.errors, self.slowest = 0, [], 0.0
        self._call, self._pause_seconds, self._ended = call, pause_seconds, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self._ended.set()
        self.join()

    def run(self):
        while not self._ended.wait(self._pause_seconds):
            began = time.monotonic()
            try:
                self._call()
                self.acknowledged += 1
            except (ServerFailed, OSError, http.client.HTTPException) as error:
                self.errors.append(str(error))
            self.slowest = max(self.slowest, time.monotonic() - began)

    def await_progress(self):
        """Waits for a successful call that began after this one."""
        target = self.acknowledged + 2
        wait_until(lambda: self.acknowledged >= target, lambda: f"a successful call; errors: {self.errors[-3:]}")
