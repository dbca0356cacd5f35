"""Runs the chat example in the lab, and as four processes with authentication and TLS.

Usage: chat_example_test.py CHAT TROUPE TROUPECTL [TEST...]
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from auth_client import Caller, new_request, new_response, password_of, prefix
from durable_state import state_of
from lab_examples_test import FULL_SWEEPS, run
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import DIE_WITH_PARENT, Server, wait_until

PROCESSES = 4


class Lab(unittest.TestCase):
    def test_passes(self):
        seeds = 200 if FULL_SWEEPS else 4
        self.assertRegex(run(f"{shlex.quote(CHAT)} --seeds 1-{seeds}", 0), rf"^PASSED chat: {seeds} runs,")


class Processes(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority = Authority(self.directory / "pki")
        self.identity = authority.issue("chat")
        self.server = self.enterContext(Server(TROUPE, self.directory / "store").secure(authority, False, False))
        with Caller(self.server) as anonymous:
            anonymous.enable_auth().add_user("chat", prefix("READWRITE", b"mesh/"))
        self.processes, self.outputs, self.logs = {}, {}, []
        for number in range(PROCESSES):
            self.start(number)
        self.wait_for_work(range(PROCESSES))

    def start(self, number):
        self.outputs[number] = self.directory / f"{len(self.logs)}.txt"
        self.logs.append(self.outputs[number])
        settings = {"USER": "chat", "PASS": password_of("chat"), "CA": self.identity.ca,
                    "CERT": self.identity.certificate, "KEY": self.identity.key}
        with self.outputs[number].open("w") as output:
            self.processes[number] = self.enterContext(subprocess.Popen(
                [*DIE_WITH_PARENT, CHAT, "--store", self.server.url], stdout=output, stderr=output,
                env=os.environ | {f"CHAT_{name}": str(value) for name, value in settings.items()}))
        self.addCleanup(self.processes[number].kill)

    def stop(self, number):
        self.processes[number].terminate()
        self.assertEqual(self.processes[number].wait(PATIENCE_SECONDS), 0)

    def ctl(self, *arguments, check=True):
        login = ["--endpoints", self.server.url, "--cacert", self.identity.ca, "--user", f"root:{password_of('root')}"]
        done = subprocess.run([TROUPECTL, *login, *arguments], capture_output=True, text=True, check=False)
        self.assertTrue(done.returncode == 0 or not check, done.stderr)
        return done.stdout + done.stderr

    def rows(self, *arguments):
        lines = self.ctl("mesh", "-o", "json", *arguments, check=False).splitlines()
        return [json.loads(line) for line in lines if line.startswith("{")]

    def wait_for_work(self, numbers):
        """Waits until exactly these processes own shards, and each has had further successes."""
        pids = {self.processes[number].pid for number in numbers}
        wait_until(lambda: {row["pid"] for row in self.rows() if row["services"].get("rooms", {}).get("owned")} == pids,
                   "the owners")
        wanted = {number: self.outputs[number].read_text().count("posted") + 10 for number in numbers}
        wait_until(lambda: all(self.outputs[n].read_text().count("posted") >= wanted[n] for n in numbers), "posts")

    def all_output(self):
        return "".join(path.read_text() for path in self.logs)

    def check_rooms(self, first_revision):
        """A room's count rises with each write, unless a former owner has committed."""
        with Caller(self.server) as anonymous:
            root = anonymous.login("root")
            rooms = {"key": b"mesh/state/5:rooms/", "range_end": b"mesh/state/5:rooms0"}
            counts = {}
            last = max(kv.mod_revision for kv in root.call("KV/Range", **rooms).kvs)
            watch = new_request("Watch/Watch", create_request={**rooms, "start_revision": first_revision})
            for response in map(new_response("Watch/Watch").FromString,
                                root.begin("Watch/Watch", watch.SerializeToString())):
                self.assertFalse(response.canceled, response)
                for event in response.events:
                    posts = state_of(event.kv.value)["posts"]
                    self.assertGreater(posts, counts.get(event.kv.key, 0), event)
                    counts[event.kv.key] = posts
                if response.events and response.events[-1].kv.mod_revision >= last:
                    return
        self.fail("the watch ended early")

    def check_sessions_end(self):
        """Each session that exists now ends, or is extended."""
        def sessions():
            with Caller(self.server) as anonymous:
                found = anonymous.login("root").call("KV/Range", key=b"mesh/state/5:users/",
                                                     range_end=b"mesh/state/5:users0")
            return {(kv.key, kv.value) for kv in found.kvs}

        before = sessions()
        self.assertTrue(before)
        wait_until(lambda: not before & sessions(), "the end of the sessions")

    def test_rolling_restarts_fail_no_request(self):
        for turn in range(20 if FULL_SWEEPS else 4):
            if FULL_SWEEPS and turn == 1:  # The store stalls while a process leaves.
                self.server.signal(signal.SIGSTOP)
                threading.Timer(1.5, self.server.signal, [signal.SIGCONT]).start()
                time.sleep(0.3)
            self.stop(turn % PROCESSES)
            self.start(turn % PROCESSES)
            self.wait_for_work(range(PROCESSES))
        self.check_sessions_end()
        self.assertRegex(self.ctl("mesh"), r"^ADDRESS +STATE +HOST +PID +VERSION +NAMES +SHARDS\n"
                         r"(127.0.0.1:\d+ +ready +\S+ +\d+ +\d\S+ +1 +rooms \d/8, users \d/8\n){4}"
                         r"(users has \d+ overdue reminders?\n)?$")
        self.ctl("put", "mesh/reminders/5:users/0000", "not a reminder, so it stays")
        self.assertRegex(self.ctl("mesh"), r"\nusers has \d+ overdue reminder")
        self.assertGreater(self.rows()[0]["services"]["users"]["overdue_reminders"], 0)
        self.assertEqual(len(self.rows("rooms", "lobby")), 1)
        self.assertIn("has entities; add an id", self.ctl("mesh", "rooms", check=False))
        self.assertIn("no process has keys under other/", self.ctl("mesh", "--prefix=other/", check=False))
        # The last process has no other one to hand over to.
        for number in range(1, PROCESSES):
            self.stop(number)
        output = self.all_output()
        self.assertEqual(re.findall(r"(?m)^failed.*", output), [])
        posts = re.findall(r"posted (.*)\n", output)
        self.assertEqual(len(posts), len(set(posts)))
        self.assertIn(" says hello", output)
        self.check_rooms(1)
        print(f"{len(posts)} posts, {len(self.logs) - PROCESSES} restarts")

    def test_no_former_owner_commits_after_a_kill_a_pause_or_a_restore(self):
        if FULL_SWEEPS:
            self.processes[0].kill()
            self.processes[1].send_signal(signal.SIGSTOP)
            self.wait_for_work([2, 3])
            self.start(0)
            self.processes[1].send_signal(signal.SIGCONT)
            self.wait_for_work(range(PROCESSES))
        for bump in (["--as-is"], [], ["--bump-revision=1000000", "--mark-compacted"]):
            backup, restored = self.directory / f"{len(bump)}.db", self.directory / "restored"
            self.ctl("snapshot", "save", backup)
            self.wait_for_work(range(PROCESSES))
            self.check_rooms(1)
            said = self.ctl("snapshot", "restore", backup, "--data-dir", restored, "--name=m1", *bump,
                            f"--initial-cluster=m1={self.server.peer_url}",
                            f"--initial-advertise-peer-urls={self.server.peer_url}")
            self.server.kill()
            shutil.rmtree(self.server.data_dir)
            restored.rename(self.server.data_dir)
            self.server.start()
            self.server.wait_ready()
            self.wait_for_work(range(PROCESSES))
            # By default, the revision after the restored one is skipped.
            self.check_rooms(int(re.search(r", revision (\d+)", said)[1]) + (1 if bump else 0))
        self.check_sessions_end()


if __name__ == "__main__":
    CHAT, TROUPE, TROUPECTL = (str(pathlib.Path(sys.argv.pop(1)).resolve()) for _ in range(3))
    unittest.main()
