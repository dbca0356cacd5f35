"""Runs an example of apps/examples/mesh in the lab, and as three real processes under faults.

Usage: mesh_examples_test.py PROGRAM Lab|Accounts|JobScheduler
"""

import collections
import itertools
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import types
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("support", "faults")]
import namespaces
from auth_client import Caller, new_request, new_response
from durable_state import state_of
from lab_examples_test import FULL_SWEEPS, run, section
from network import Network
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

NAMES = ["1", "2", "3"]
PROPERTIES = {"accounts": "money is conserved", "job_scheduler": "no two jobs have the same number"}


class Lab(unittest.TestCase):
    def test_passes(self):
        seeds = 2000 if FULL_SWEEPS else 20
        self.assertRegex(run(f"{shlex.quote(str(PROGRAM))} --seeds 1-{seeds}", 0), rf"^PASSED .*: {seeds} runs,")

    def test_fails_without_its_guard_and_passes_the_same_run_with_it(self):
        report = run(f"{shlex.quote(str(PROGRAM))} --no-guard {'' if FULL_SWEEPS else '--no-shrink'}", 1)
        self.assertIn(f'"{PROPERTIES[PROGRAM.name]}" with seed', report)
        (replay,) = section(report, "Replay")
        run(replay, 1)
        run(replay.replace("--no-guard", ""), 0)


class Processes(unittest.TestCase):
    """Three processes in network namespaces. A subclass names the output line of a success."""

    success = ""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = Network(NAMES)
        self.processes, self.outputs = {}, {name: [] for name in NAMES}
        for name in NAMES:
            self.start(name)
        self.wait_for_work(NAMES)

    def start(self, name):
        self.outputs[name].append(self.directory / f"{name}.{len(self.outputs[name])}.txt")
        with self.outputs[name][-1].open("w") as output:
            command = [*self.network.inside(name), PROGRAM, "--member", name, *self.network.address.values()]
            self.processes[name] = self.enterContext(subprocess.Popen(command, cwd=self.directory, stdout=output))
        self.addCleanup(self.processes[name].kill)

    def stop(self, name):
        self.processes[name].terminate()
        self.assertEqual(self.processes[name].wait(PATIENCE_SECONDS), 0)

    def store(self, name):
        return Caller(types.SimpleNamespace(address=f"{self.network.address[name]}:2379", tls=None))

    def processes_in(self, folder, asked):
        """For each key under mesh/FOLDER/, the name of its process."""
        with self.store(asked) as store:
            reply = store.send("KV/Range", key=f"mesh/{folder}/".encode(), range_end=f"mesh/{folder}0".encode())
        return re.findall(r"\.(\d):2390", str(reply.response))

    def output(self, name):
        return self.outputs[name][-1].read_text()

    def wait_for_work(self, names):
        """Waits until exactly these processes take part, and each has had further successes."""
        wait_until(lambda: sorted(self.processes_in("offers", names[0])) == names, f"the offers of {names}")
        wanted = {name: self.output(name).count(self.success) + 4 for name in names}
        wait_until(lambda: all(self.output(name).count(self.success) >= wanted[name] for name in names), "successes")

    def inject_faults(self):
        """Each fault hits an owner, and lasts until its lease has ended and the others have taken over."""
        faults = [
            (lambda name: self.processes[name].kill(), self.start),
            (lambda name: self.processes[name].send_signal(signal.SIGSTOP),
             lambda name: self.processes[name].send_signal(signal.SIGCONT)),
            (self.network.isolate, lambda _: self.network.heal()),
            (self.stop, self.start),
        ]
        for turn, (begin, end) in enumerate(faults * (3 if FULL_SWEEPS else 1)):
            owners = sorted(set(wait_until(lambda: self.processes_in("owners", "1"), "an owner")))
            victim = owners[turn % len(owners)]
            self.before_fault(victim)
            begin(victim)
            self.wait_for_work([name for name in NAMES if name != victim])
            end(victim)
            self.wait_for_work(NAMES)

    def before_fault(self, victim):
        """A hook for checks that need the victim alive."""

    def history(self):
        """Yields the events of each revision, with all keys after it."""
        with self.store("1") as store:
            last = store.call("KV/Range", key=b"any").header.revision
            watch = new_request("Watch/Watch", create_request={"key": b"\0", "range_end": b"\0", "start_revision": 1})
            stream = store.begin("Watch/Watch", watch.SerializeToString())
            responses = map(new_response("Watch/Watch").FromString, stream)
            keys = {}
            for revision, group in itertools.groupby((event for response in responses for event in response.events),
                                                     lambda event: event.kv.mod_revision):
                if revision > last:
                    return
                events = list(group)
                for event in events:
                    keys[event.kv.key] = event.kv
                    if event.type == event.DELETE:
                        del keys[event.kv.key]
                yield events, keys
        self.fail("the watch ended early")

    def all_output(self):
        return "".join(path.read_text() for paths in self.outputs.values() for path in paths)


class Accounts(Processes):
    success = ": paid"

    def before_fault(self, victim):
        """Waits until each request so far has had exactly one response or error."""
        def numbers():
            return sorted(map(int, re.findall(r"(?m)^#(\d+) ", self.output(victim))))

        last = numbers()[-1]
        wait_until(lambda: numbers()[:last] == list(range(1, last + 1)), f"the responses of process {victim}")

    def test_no_payment_is_lost_or_received_twice(self):
        self.inject_faults()
        for name in NAMES:
            self.before_fault(name)
        acknowledged = sum(map(int, re.findall(r"amount=(\d+)\): paid", self.all_output())))
        totals = {"paid": collections.Counter(), "received": collections.Counter()}
        for events, _ in self.history():
            for written in (event.kv for event in events if event.kv.key.startswith(b"mesh/state/")):
                account, books = written.key.rsplit(b"/")[-1], state_of(written.value)
                for side, order in (("paid", 1), ("received", -1)):
                    for other, total in books[side]:
                        pair = (account, other)[::order]
                        self.assertGreaterEqual(total, totals[side][pair], "a former owner has written")
                        totals[side][pair] = total
            self.assertLessEqual(totals["received"], totals["paid"])
        self.assertGreaterEqual(totals["paid"].total(), acknowledged)
        self.assertGreater(totals["received"].total(), 0)
        for name in NAMES:
            self.stop(name)


class JobScheduler(Processes):
    success = "runs job"

    def test_no_two_jobs_have_the_same_number(self):
        self.inject_faults()
        ran = [int(number) for number in re.findall(r"runs job (\d+)\n", self.all_output())]
        stored = [state_of(event.kv.value)["last_number"] for events, _ in self.history() for event in events
                  if event.kv.key.startswith(b"mesh/state/")]
        self.assertEqual(stored, sorted(set(stored)))
        self.assertLessEqual(max(ran), stored[-1])
        self.assertCountEqual(ran, set(ran))


if __name__ == "__main__":
    if sys.argv[2] != "Lab":
        namespaces.enter()
    PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
