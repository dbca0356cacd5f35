"""The parts of cost_judge. Usage: cost_test.py TROUPE TROUPE_BENCH TROUPECTL"""

import os
import random
import re
import subprocess
import sys
import unittest
from unittest import mock

import measure  # noqa: F401  (adds test/support to the path)
from auth_client import API
from cost_loads import LOADS
from cost_past import Past
from cost_search import Programs, Result, run_loads
from cost_trial import Cost, Program, Trial

TROUPE, BENCH, CTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))

# Their work does not depend on the store, or only a relay calls them.
UNMEASURED = {
    *(f"Cluster/Member{each}" for each in ("Promote", "Update")),
    *(f"Maintenance/{each}" for each in ("Downgrade", "MoveLeader")),
    *(f"Auth/Auth{each}" for each in ("Disable", "Enable")),
    *(name for name in API.methods if name.split("/")[0] in ("Health", "Members", "Relay", "ServerReflection")),
    *(f"Keys/{each}" for each in ("Authors", "Decode")),
}
# They run until they are stopped, need other members or programs, or make one call that another load measures.
UNMEASURED_COMMANDS = (
    "watch", "make-mirror", "elect", "check ", "backup ", "migrate", "salvage", "statefulset ", "downgrade ", "member ",
    "mesh", "move-leader", "compaction", "auth ", "user passwd", "completion", "help", "options", "version",
)


def result(troupe, small, etcd, name="range"):
    return Result(1, name, "", troupe, small, etcd)


def cost(cpu_seconds, response_bytes=0, errors=()):
    return Cost("", cpu_seconds, 0, 0, response_bytes, errors)


class Ranking(unittest.TestCase):
    def test_noise_in_small_figures_ranks_below_a_cliff(self):
        self.assertLess(result(cost(0.001), None, cost(0.0001)).ratio("cpu_seconds"), 1.2)
        self.assertGreater(result(cost(1), None, cost(0.1)).ratio("cpu_seconds"), 9)

    def test_call_that_only_etcd_refuses_is_not_compared(self):
        self.assertEqual(result(cost(1), None, cost(0, errors=("UNIMPLEMENTED",))).ratio("cpu_seconds"), 0)
        self.assertGreater(result(cost(1, errors=("DEADLINE_EXCEEDED",)), None, cost(0)).ratio("cpu_seconds"), 1)

    def test_growth_discounts_larger_responses(self):
        self.assertGreater(result(cost(1, 100), cost(0.1, 100), None).growth(), 9)
        self.assertLess(result(cost(1, 10_000_000), cost(0.1, 1_000_000), None).growth(), 1)


class Loads(unittest.TestCase):
    def test_succeed_and_cover_every_rpc_and_command(self):
        past = next(each for seed in range(100) if (each := Past.draw(random.Random(seed))).users).shrunk(100)
        untried = {}

        def draw(trial, name, choices):
            if name not in ("call", "of", "via", "election"):  # these select the RPC
                return draw_at_random(trial, name, choices)
            left = untried.setdefault(name, list(dict.fromkeys(choices)))
            return draw_at_random(trial, name, [left.pop()] if left else choices)

        def loads():
            for name in LOADS:
                untried.clear()
                yield name, name
                while any(untried.values()):
                    yield f"{name}/{untried}", name

        called, commands, draw_at_random = set(), set(), Trial.draw
        troupe = Program.troupe(TROUPE, CTL)
        with mock.patch.object(Trial, "draw", draw):
            for trial in run_loads(troupe, Programs(troupe, troupe, BENCH, None), past, loads()):
                called |= trial.methods
                commands |= trial.commands
                self.assertEqual(trial.cost().errors, (), trial.cost().load)
                self.assertGreater(trial.cost().cpu_seconds, 0, trial.cost().load)
        self.assertEqual(set(API.methods) - called, UNMEASURED)
        listed = re.findall(r"(?m)^  ([a-z][a-z -]+)\t", subprocess.check_output([CTL, "--help"], text=True))
        self.assertIn("lease grant", listed)
        self.assertEqual({each for each in listed if not each.startswith(UNMEASURED_COMMANDS)} - commands, set())


if __name__ == "__main__":
    unittest.main()
