"""Runs Troupe's recipes and etcd's Go recipes on the same keys. Usage: go_recipes_test.py RECIPE_PEER TROUPE ETCD

Both peer programs take ENDPOINT ROLE NAME [VALUE]. A lock or barrier prints "held" and is released at the end of the
input. Each role prints "done" last. GO_RECIPE_PEER names a build of recipe_peer.go with another version of etcd.
"""

import itertools
import os
import pathlib
import select
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from go_client_test import HERE, build
from deadlines import PATIENCE_SECONDS
from server_process import founding, wait_until


class OnTroupe(unittest.TestCase):
    server_index = 0

    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = cls.enterClassContext(founding(1, SERVERS[cls.server_index], directory))[0].address

    def start(self, program, role, *value):
        command = [program, self.address, role, self.id(), *value]
        peer = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(peer.kill)
        return peer

    def keys(self):
        command = ["etcdctl", "--endpoints", self.address, "get", "--prefix", "--keys-only", self.id()]
        return subprocess.check_output(command, timeout=PATIENCE_SECONDS).split()

    def join(self, program, role):
        before = len(self.keys())
        peer = self.start(program, role)
        wait_until(lambda: len(self.keys()) > before, f"the key of {peer.args}")
        return peer

    def expect(self, line, *peers):
        for peer in peers:
            self.assertTrue(select.select([peer.stdout], [], [], PATIENCE_SECONDS)[0],
                            f"{peer.args} did not print {line}")
            self.assertEqual(peer.stdout.readline().decode().strip(), line, peer.args)

    def expect_blocked(self, *peers):
        ready = select.select([peer.stdout for peer in peers], [], [], 0.2)[0]
        self.assertEqual([peer.args for peer in peers if peer.stdout in ready], [])

    def release(self, peer):
        peer.stdin.close()
        self.expect("done", peer)

    def test_each_pair_of_lock_modes(self):
        modes = ("lock", "read", "write")
        for (one, other), held, wanted in itertools.product(((OURS, GO), (GO, OURS)), modes, modes):
            holder = self.start(one, held)
            self.expect("held", holder)
            second = self.join(other, wanted)
            # Go's reader ignores a plain lock.
            if held == wanted == "read" or (held, wanted, other) == ("lock", "read", GO):
                self.expect("held", second)
                self.release(holder)
            else:
                self.expect_blocked(second)
                self.release(holder)
                self.expect("held", second)
            self.release(second)
            self.assertEqual(self.keys(), [])

    def test_reader_does_not_overtake_a_waiting_writer(self):
        for one, other in ((OURS, GO), (GO, OURS)):
            peers = [self.join(one, "read"), self.join(other, "write"), self.join(one, "read")]
            while peers:
                self.expect("held", peers[0])
                self.expect_blocked(*peers[1:])
                self.release(peers.pop(0))

    def test_barrier_with_each_order_of_arrival_and_each_last_to_leave(self):
        mixes = [mix for mix in itertools.product((OURS, GO), repeat=3) if len(set(mix)) == 2]
        for mix, slowest in itertools.product(mixes, range(3)):
            peers = [self.join(program, "barrier") for program in mix[:2]]
            self.expect_blocked(*peers)
            peers.append(self.start(mix[2], "barrier"))
            self.expect("held", *peers)
            last = peers.pop(slowest)
            for peer in peers:
                peer.stdin.close()
            self.expect_blocked(*peers)
            self.release(last)
            self.expect("done", *peers)
            self.assertEqual(self.keys(), [])

    def test_queue_keeps_the_order_of_mixed_producers(self):
        for consumer in (OURS, GO):
            for value, producer in zip("abcd", (GO, OURS, GO, OURS), strict=True):
                self.expect("done", self.start(producer, "enqueue", value))
            for value in "abcd":
                self.expect(value, self.start(consumer, "dequeue"))
            self.assertEqual(self.keys(), [])

    def test_producer_wakes_a_waiting_consumer(self):
        for producer, consumer in ((OURS, GO), (GO, OURS)):
            waiting = self.start(consumer, "dequeue")
            self.expect_blocked(waiting)
            self.expect("done", self.start(producer, "enqueue", "a"))
            self.expect("a", waiting)


class OnEtcd(OnTroupe):
    server_index = 1


if __name__ == "__main__":
    OURS, *SERVERS = (os.path.abspath(path) for path in sys.argv[1:4])
    with tempfile.TemporaryDirectory() as home:
        GO = os.environ.get("GO_RECIPE_PEER") or build(pathlib.Path(home), HERE / "recipe_peer.go")
        unittest.main(argv=sys.argv[:1] + sys.argv[4:])
