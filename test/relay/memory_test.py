"""A relay stays within its memory budget while far more data passes it, subscribers stall and catch-ups queue.

Usage: memory_test.py TROUPE Accounting|ResidentSet
"""

import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from auth_client import API, Caller
from raw_grpc import RawWatch, StreamEnded, raise_descriptor_limit
from relay_process import Relay
from server_process import Server

MIB = 1 << 20
READERS = 3
KEYS = 20
ALL_KEYS = {"key": b"k/", "range_end": b"k0"}
GAUGES = ("troupe_relay_ring_bytes", "troupe_client_unsent_bytes", "troupe_relay_catch_ups")


def key_of(revision):
    return b"k/%d" % (revision % KEYS)


class Overload(unittest.TestCase):
    def start(self, budget_mib, max_catch_ups):
        self.max_catch_ups = max_catch_ups
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.member = self.enterContext(Server(TROUPE, directory / "m1"))
        flags = [f"--memory-budget-bytes={budget_mib}M", f"--max-catch-ups={max_catch_ups}"]
        self.relay = self.enterContext(Relay(TROUPE, directory / "relay", [self.member], flags))

    @contextlib.contextmanager
    def sampling(self):
        """Yields the highest values of GAUGES, which it keeps up to date."""
        peaks, done = collections.Counter(), threading.Event()

        def sample():
            while not done.wait(0.01):
                for name in GAUGES:
                    peaks[name] = max(peaks[name], self.relay.metric(name))

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            sampler = pool.submit(sample)
            try:
                yield peaks
            finally:
                done.set()
            sampler.result()

    def watch(self, **fields):
        """A watch that does not read."""
        return self.enterContext(contextlib.closing(RawWatch(API, self.relay.address, **fields)))

    def read_all(self, watch, fields, revisions):
        """Reads the events of `revisions`. If the relay has reset the stream, it resumes as clientv3 does."""
        expected = [each for each in revisions if fields is ALL_KEYS or key_of(each) == fields["key"]]
        received = []
        while True:
            with contextlib.suppress(StreamEnded, ConnectionError):
                watch.read_on()
                watch.read_until(expected[-1])
            received += watch.revisions
            if received[-1:] == expected[-1:]:
                break
            watch = self.watch(**fields, start_revision=received[-1] + 1 if received else expected[0])
        self.assertEqual(received, expected)

    def overload(self, stalled, puts, value_bytes):
        """Returns the highest values of GAUGES."""
        revisions = range(2, 2 + puts)
        # Some subscribers share all events, and some share few.
        kinds = [ALL_KEYS, *({"key": key_of(number), "prev_kv": number % 2 == 0} for number in range(stalled))]
        with self.sampling() as peaks, Caller(self.member) as writer:
            watches = [(self.watch(**fields), fields, revisions) for fields in [*[ALL_KEYS] * stalled, *kinds]]
            for revision in revisions:
                writer.call("KV/Put", key=key_of(revision), value=os.urandom(value_bytes))
            # These start before the ring, each at another revision. The newest come first, so that a running catch-up
            # has passed the start of the next.
            for number, fields in reversed(list(enumerate(kinds))):
                wanted = revisions[number * puts // 2 // stalled:]
                watches.append((self.watch(**fields, start_revision=wanted[0]), fields, wanted))
            # While the others still stall, a few read at the same time and miss nothing.
            readers = watches[::len(watches) // READERS]
            with concurrent.futures.ThreadPoolExecutor(len(readers)) as pool:
                list(pool.map(lambda reader: self.read_all(*reader), readers))
        self.assertGreater(self.relay.metric("troupe_relay_catch_ups_total"), 1)
        return peaks


class Accounting(Overload):
    def test_ring_output_and_catch_ups_stay_within_their_limits(self):
        self.start(budget_mib=16, max_catch_ups=4)
        peaks = self.overload(stalled=10, puts=600, value_bytes=60_000)
        ring = self.relay.metric("troupe_relay_ring_limit_bytes")
        output = self.relay.metric("troupe_client_unsent_limit_bytes")
        self.assertLessEqual(ring + output, 16 * MIB)
        for name, limit in zip(GAUGES, (ring, output, self.max_catch_ups), strict=True):
            with self.subTest(name):
                self.assertLessEqual(peaks[name], limit)
                self.assertGreater(peaks[name], limit / 4, "the load did not approach the limit")


class ResidentSet(Overload):
    def peak_mib(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.relay.pid}/status").read_text())[1]) / 1024

    def check(self, budget_mib, max_catch_ups, **load):
        self.start(budget_mib, max_catch_ups)
        idle = self.peak_mib()
        self.overload(**load)
        print(f"peak RSS {self.peak_mib():.0f} MiB, idle {idle:.0f} MiB, budget {budget_mib} MiB, {load}")
        self.assertLessEqual(self.peak_mib() - idle, budget_mib)

    def test_values_of_a_128th_of_the_budget(self):
        self.check(budget_mib=128, max_catch_ups=8, stalled=20, puts=500, value_bytes=1_000_000)

    def test_many_stalled_subscribers(self):
        self.check(budget_mib=128, max_catch_ups=4, stalled=100, puts=2500, value_bytes=100_000)


if __name__ == "__main__":
    TROUPE = os.path.abspath(sys.argv.pop(1))
    raise_descriptor_limit()
    unittest.main()
