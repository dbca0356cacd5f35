"""A member stays within the memory that the manual recommends, under large writes, lists and stalled watchers at once.

Usage: memory_test.py TROUPE Sample|Full
"""

import base64
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sys
import tempfile
import threading
import unittest
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "test/support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from raw_grpc import RawCall, RawWatch, raise_descriptor_limit
from server_process import Server

API = EtcdApi()
MIB = 1 << 20
# A member needs FACTOR times its budget plus FIXED_MIB.
FACTOR, FIXED_MIB = 3, 256
# Just below the default of --max-request-bytes.
VALUE_BYTES = 1_570_000
KEYS = 64
LIST_KEYS, LIST_VALUE_BYTES = 40, 100_000
TOO_MANY = "etcdserver: too many requests"
ALL_KEYS = {"key": b"k/", "range_end": b"k0"}


def put_request(key, value_bytes):
    return API.PutRequest(key=key, value=os.urandom(value_bytes)).SerializeToString()


class LoadCase(unittest.TestCase):
    def start(self, budget_mib, *flags):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.server = self.enterContext(Server(TROUPE, directory, [f"--memory-budget-bytes={budget_mib}M", *flags]))

    def closing(self, thing):
        return self.enterContext(contextlib.closing(thing))

    def check(self, budget_mib, writers, puts, watchers, flags=()):
        """Sends `puts` large puts from `writers` connections, while others list and watch."""
        self.start(budget_mib, f"--quota-backend-bytes={2 * puts * VALUE_BYTES}", *flags)
        client = self.closing(Client(self.server.address))
        for number in range(LIST_KEYS):
            self.assertTrue(client.call("KV/Put", put_request(b"list/%d" % number, LIST_VALUE_BYTES), 120).ok)
        listing = API.RangeRequest(key=b"list/", range_end=b"list0").SerializeToString()
        stalled = []
        for number in range(watchers):
            # Half of them share all events, and half share few.
            keys = ALL_KEYS if number % 2 else {"key": b"k/%d" % (number // 2 % KEYS)}
            stalled.append(self.closing(RawWatch(API, self.server.address, **keys)))
            if number % 10 == 0:
                stalled.append(self.closing(RawCall(self.server.address, "KV/Range", listing)))
        requests = [put_request(b"k/%d" % number, VALUE_BYTES) for number in range(KEYS)]
        done = threading.Event()

        def write(first):
            with contextlib.closing(Client(self.server.address)) as writer:
                answers = (writer.call("KV/Put", requests[n % KEYS], 120) for n in range(first, puts, writers))
                return [answer.text or answer.code for answer in answers]

        def read():
            with contextlib.closing(Client(self.server.address)) as reader:
                sizes = []
                while not (sizes and done.is_set()):
                    sizes.append(len(reader.call("KV/Range", listing, 120).payload))
                return sizes

        with concurrent.futures.ThreadPoolExecutor(writers + 4) as pool:
            readers = [pool.submit(read) for _ in range(4)]
            try:
                outcomes = collections.Counter(each for some in pool.map(write, range(writers)) for each in some)
            finally:
                done.set()
                for call in stalled:  # else a waiting list completes only after their eviction
                    call.close()
        lists = [size for reader in readers for size in reader.result()]
        peak_mib = self.server.peak_resident_bytes() / MIB
        print(f"budget {budget_mib} MiB: peak RSS {peak_mib:.0f} MiB, {len(lists)} lists, puts {dict(outcomes)}")
        self.assertLessEqual(peak_mib, FACTOR * budget_mib + FIXED_MIB)
        self.assertLessEqual(set(outcomes), {"OK", TOO_MANY})
        self.assertGreaterEqual(outcomes["OK"], 20)
        self.assertGreater(min(lists), LIST_KEYS * LIST_VALUE_BYTES)


class Sample(LoadCase):
    def test_every_place_states_the_same_rule(self):
        words = f"{['once', 'twice', 'three times', 'four times'][FACTOR - 1]} the budget plus {FIXED_MIB} MiB"
        for path, text in (
            ("actors/admission/memory_plan.hpp", f"member_memory_per_budget = {FACTOR};"),
            ("actors/admission/memory_plan.hpp", f"member_fixed_memory = std::uint64_t{{{FIXED_MIB}}} << 20;"),
            ("apps/troupe/flags/flag_table.cpp", words),
            ("apps/troupe/serve.cpp", words.replace("budget", "memory budget")),
            ("deploy/helm/troupe/values.yaml", words),
            ("deploy/kubernetes/base/statefulset.yaml", words),
            ("deploy/monitoring/alerts.yml", f"({FACTOR} * troupe_memory_budget_bytes + {FIXED_MIB} * 1024 * 1024)"),
            ("deploy/monitoring/dashboard.json", words),
            ("docs/operate/monitoring.md", words),
            ("docs/operate/sizing.md", words),
        ):
            self.assertTrue(text in (ROOT / path).read_text(), f"{path} lacks {text!r}")

    def test_the_largest_request_fits_the_smallest_budget(self):
        self.start(64, f"--max-request-bytes={20 * MIB}", "--client-io-threads=4")
        value = bytes(20 * MIB - 1000)
        answer = self.closing(Client(self.server.address)).call(
            "KV/Put", API.PutRequest(key=b"k", value=value).SerializeToString())
        self.assertTrue(answer.ok, answer)
        body = json.dumps({"key": "aw==", "value": base64.b64encode(value).decode()}).encode()
        with urllib.request.urlopen(f"{self.server.url}/v3/kv/put", body, timeout=PATIENCE_SECONDS) as response:
            self.assertEqual(json.load(response)["header"]["revision"], "3")

    def test_smallest_budget(self):
        self.check(budget_mib=64, writers=100, puts=300, watchers=200)


class Full(LoadCase):
    def test_smallest_budget(self):
        self.check(budget_mib=64, writers=300, puts=3000, watchers=1000)

    def test_smallest_budget_with_several_io_threads(self):
        self.check(budget_mib=64, writers=300, puts=3000, watchers=1000, flags=["--client-io-threads=4"])

    def test_budget_of_the_kubernetes_manifests(self):
        self.check(budget_mib=256, writers=300, puts=3000, watchers=1000)

    def test_default_budget(self):
        self.check(budget_mib=512, writers=400, puts=3000, watchers=1000)


if __name__ == "__main__":
    TROUPE = os.path.abspath(sys.argv.pop(1))
    raise_descriptor_limit()
    unittest.main()
