"""The load generator against a node of ours and against real etcd, in loads that take a moment.

Usage: program_test.py TROUPE_BENCH TROUPE ETCD [TEST ...]
"""

import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller  # noqa: E402
from deadlines import PATIENCE_SECONDS  # noqa: E402
from etcd_api import Client, EtcdApi  # noqa: E402
from server_process import Server, free_port, wait_until  # noqa: E402

BENCH, TROUPE, ETCD = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]


def bench(*arguments):
    # Less than the silence after which a run that waits for nothing would end.
    return subprocess.run([BENCH, *map(str, arguments)], capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                          check=False)


class Load(unittest.TestCase):
    """Puts and ranges; subclasses name the server."""

    program = None

    @classmethod
    def setUpClass(cls):
        if cls.program is None:
            raise unittest.SkipTest("the base of the others")
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.server = cls.enterClassContext(Server(cls.program, cls.directory))

    def run_bench(self, *arguments, status=0):
        done = bench(*arguments, "--endpoints", self.server.address, "--output", "json",
                     "--server-pid", self.server.pid)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertEqual(done.stderr, "")
        return json.loads(done.stdout)

    def assert_in_order(self, times):
        names = ("p50_us", "p90_us", "p99_us", "p99_9_us", "max_us")
        values = [times[name] for name in names]
        self.assertEqual(values, sorted(values))
        self.assertGreater(values[0], 0)

    def test_puts_and_ranges(self):
        put = self.run_bench("put", "--total", 2000, "--key-space", 500, "--threads", 2)["put"]
        self.assertEqual((put["calls"], put["failed"]), (2000, 0))
        self.assertGreater(put["per_second"], 0)
        self.assert_in_order(put)
        for more in ((), ("--serializable",), ("--keys-per-range", 10)):
            one = self.run_bench("range", "--total", 1000, "--key-space", 500, "--verify", 1000, *more)
            self.assertEqual((one["range"]["calls"], one["range"]["failed"]), (1000, 0))
        self.assertGreater(one["server"]["resident_bytes"], 1 << 20)

    def test_each_call_is_noted(self):
        with tempfile.NamedTemporaryFile("r") as noted:
            begin = time.monotonic_ns()
            put = self.run_bench("put", "--rate", 500, "--duration", 1, "--calls-to", noted.name)["put"]
            calls = [[int(number) for number in line.split()] for line in noted]
        self.assertEqual(len(calls), put["calls"] + put.get("never_started", 0))
        self.assertGreater(min(due for due, _ in calls), begin)
        self.assertAlmostEqual(max(due for due, _ in calls) - min(due for due, _ in calls), 1e9, delta=1e7)
        self.assertAlmostEqual(max(took for _, took in calls) / 1000, put["max_us"], delta=1)

    def test_the_file_of_calls_cannot_be_written(self):
        for path, why in (("/nowhere/calls", "No such file"), ("/dev/full", "No space left")):
            done = bench("put", "--total", 100, "--calls-to", path, "--endpoints", self.server.address)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertRegex(done.stderr, f"^troupe-bench: --calls-to {path}: {why}")

    def test_a_wrong_value_is_noticed(self):
        self.run_bench("put", "--total", 50, "--key-space", 50, "--prefix", "other/")
        result = self.run_bench("range", "--total", 50, "--key-space", 50, "--prefix", "other/",
                                "--value-size", 255, "--verify", 10, status=1)
        self.assertEqual(result["range"]["failed"], 10)
        self.assertEqual(list(result["range_errors"].values()), [10])

    def test_the_servers_refusals_are_counted_by_status(self):
        result = self.run_bench("put", "--total", 20, "--value-size", 3_000_000, "--connections", 1,
                                "--streams", 2, status=1)
        self.assertEqual(result["put"]["failed"], 20)
        self.assertEqual(sum(result["put_errors"].values()), 20)
        self.assertRegex(next(iter(result["put_errors"])), "^(INVALID_ARGUMENT|RESOURCE_EXHAUSTED): ")

    def test_a_pause_of_the_server_is_seen_by_every_call_that_was_meant_to_start(self):
        pause = 0.3
        api, client = EtcdApi(), Client(self.server.address)
        self.addCleanup(client.close)

        def revision():
            answer = client.call("KV/Range", api.RangeRequest(key=b"any").SerializeToString())
            return api.RangeResponse.FromString(answer.payload).header.revision

        before = revision()

        def stop_and_go():
            deadline = time.monotonic() + PATIENCE_SECONDS
            while revision() == before and time.monotonic() < deadline:
                time.sleep(0.01)  # until the load has begun
            self.server.signal(signal.SIGSTOP)
            time.sleep(pause)
            self.server.signal(signal.SIGCONT)

        pauser = threading.Thread(target=stop_and_go)
        pauser.start()
        # Two streams: a closed loop would have had two slow calls of 200.
        put = self.run_bench("put", "--rate", 200, "--duration", 1, "--connections", 1, "--streams", 2)["put"]
        pauser.join()
        self.assertEqual(put["calls"] + put.get("never_started", 0), 200)
        self.assertGreater(put["max_us"], pause * 0.6e6)  # a busy machine may stop it later
        self.assertGreater(put["p90_us"], pause * 0.4e6)  # about 60 of them waited, 0 to 0.3 s


class WatchAndLease(Load):
    """Also watches and leases."""

    def test_watchers_are_created(self):
        result = self.run_bench("watch-create", "--watchers", 500, "--connections", 3, "--streams", 7, "--keys", 2)
        self.assertEqual((result["creation"]["watchers"], result["creation"]["failed"]), (500, 0))
        self.assertIn("resident_per_watcher_bytes", result["creation"])

    def test_every_watcher_gets_every_put_once(self):
        result = self.run_bench("watch-fanout", "--watchers", 300, "--on-key", 100, "--connections", 3,
                                "--streams", 30, "--puts", 4)
        self.assertEqual(result["events"], {"watchers_of_the_key": 100, "received": 400, "missing": 0,
                                            "repeated": 0, "unexpected": 0})
        self.assert_in_order(result["put_to_the_last_watcher"])
        self.assertLessEqual(result["put_to_the_first_watcher"]["p50_us"], result["put_to_the_last_watcher"]["max_us"])

    def test_puts_of_others_are_unexpected_events(self):
        # Both put the same watched key.
        arguments = ("watch-fanout", "--watchers", 5, "--connections", 1, "--streams", 2, "--steady", "--rate", 100,
                     "--duration", 3, "--timeout", 2, "--prefix", "shared/")
        done = []
        both = [threading.Thread(target=lambda: done.append(
            bench(*arguments, "--endpoints", self.server.address, "--output", "json"))) for _ in range(2)]
        for each in both:
            each.start()
        for each in both:
            each.join()
        self.assertEqual([each.returncode for each in done], [1, 1])
        self.assertGreater(json.loads(done[0].stdout)["events"]["unexpected"], 0)

    def test_a_stalled_stream_gets_one_window_and_is_not_counted(self):
        result = self.run_bench("watch-fanout", "--watchers", 20, "--on-key", 4, "--connections", 2, "--streams", 10,
                                "--steady", "--rate", 500, "--duration", 0.5, "--stall", 1, "--value-size", 1000)
        calls = result["put"]["calls"]
        self.assertEqual(calls + result["put"].get("never_started", 0), 250)
        self.assert_in_order(result["put_to_a_watcher"])
        stalled = result["events"].pop("received_on_stalled_streams")
        self.assertEqual(result["events"], {"watchers_of_the_key": 3, "received": 3 * calls, "missing": 0,
                                            "repeated": 0, "unexpected": 0})
        self.assertTrue(0 < stalled <= 65, stalled)  # of 64 KiB

    def test_leases(self):
        grant = self.run_bench("lease-grant", "--total", 500)["lease_grant"]
        self.assertEqual((grant["calls"], grant["failed"]), (500, 0))
        renewal = self.run_bench("lease-keepalive", "--leases", 50, "--total", 500, "--streams", 20)["lease_renewal"]
        self.assertEqual((renewal["calls"], renewal["failed"]), (500, 0))
        self.assert_in_order(renewal)

    def test_kubernetes_mix_on_new_and_on_existing_keys(self):
        for _ in range(2):
            result = self.run_bench("kubernetes", "--duration", 0.3, "--key-space", 25, "--keys-per-range", 10,
                                    "--streams", 1, "--page-rate", 40, "--leases", 3)
            updates, pages = result["update"]["calls"], result["page"]["calls"]
            self.assertGreater(min(updates, pages, result["lease_renewal"]["calls"]), 0)
            self.assertEqual(result["checks"], {"applied_updates": updates, "conflicts": 0,
                                                "complete_lists": pages // 3, "missing_events": 0,
                                                "repeated_events": 0, "unexpected_events": 0})

    def run_with_lost_keys(self, prefix, *arguments):
        """Deletes the load's keys right before its measured phase. The run must fail; returns its report."""
        line = [BENCH, *map(str, arguments), "--prefix", f"{prefix}/", "--handshake", "--output", "json",
                "--endpoints", self.server.address]
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            self.assertEqual(process.stdout.readline(), "begin\n")
            with Caller(self.server) as caller:
                caller.call("KV/DeleteRange", key=f"{prefix}/".encode(), range_end=f"{prefix}0".encode())
            output = process.communicate()[0]
        self.assertEqual(process.returncode, 1)
        return json.loads(output.removeprefix("end\n"))

    def test_range_from_prefix_returns_the_first_key(self):
        for prefix, status in (("first/", 0), ("first/-", 1)):
            self.run_bench("put", "--total", 1, "--prefix", prefix)
            self.run_bench("range", "--from-prefix", "--prefix", "first/", "--key-space", 1, "--total", 1,
                           "--verify", 1, status=status)

    def test_queue_makes_three_calls_per_item_and_refuses_a_used_prefix(self):
        self.assertEqual(self.run_bench("queue", "--items", 20, "--backlog", 3)["queue"]["calls"], 60)
        done = bench("queue", "--endpoints", self.server.address)
        self.assertEqual(done.returncode, 2)
        self.assertIn("keys with the prefix bench/queue/ exist", done.stderr)

    def test_queue_detects_lost_items(self):
        self.assertEqual(self.run_with_lost_keys("lost-items", "queue", "--items", 5)["queue"]["failed"], 5)

    def test_node_model_makes_every_scheduled_call(self):
        result = self.run_bench("kubernetes-nodes", "--nodes", 400, "--value-size", 10, "--duration", 0.5,
                                "--compact-other-keys")
        self.assertEqual((result["pods"]["calls"], result["watches_of_pods"]["writes"]), (8, 6))
        self.assertEqual((result["leases"]["calls"], result["checks"]["lists"]), (20, 6))
        if self.program == TROUPE:
            self.assertIn("streamed_list", result)

    def test_scale_model_fills_the_store_and_checks_its_lists(self):
        result = self.run_bench("kubernetes-scale", "--nodes", 20, "--prefix", "scale/", "--duration", 1, "--speed", 300,
                                "--compact-other-keys")
        self.assertGreater(result["checks"]["live_bytes"], 20 * 160_000)
        self.assertGreater(result["events"]["calls"], 0)
        self.assertEqual(result["checks_of_pods"]["wrong_lists"], 0)

    def test_models_keep_the_history_of_other_keys(self):
        with Caller(self.server) as caller:
            revision = caller.call("KV/Put", key=b"config", value=b"old").header.revision
            caller.call("KV/Put", key=b"config", value=b"new")
            for model in "kubernetes-nodes", "kubernetes-scale":
                done = bench(model, "--nodes", 2, "--duration", 0.1, "--prefix", "beside/",
                             "--endpoints", self.server.address)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn("the store has other keys", done.stderr)
            self.assertEqual(caller.call("KV/Range", key=b"config", revision=revision).kvs[0].value, b"old")

    def test_node_model_detects_lost_objects(self):
        result = self.run_with_lost_keys("lost-objects", "kubernetes-nodes", "--nodes", 2, "--duration", 0.1,
                                         "--compact-other-keys")
        self.assertEqual((result["checks"]["wrong_lists"], result["checks"]["wrong_counts"]), (6, 3))
        self.assertEqual((result["leases"]["failed"], result["watches_of_pods"]["wrong_final_states"]), (1, 3))

    def test_handshake_brackets_the_measured_phase(self):
        def puts():
            return self.server.metric("etcd_mvcc_put_total")

        line = [BENCH, "put", "--total", "30", "--handshake", "--output", "json", "--endpoints", self.server.address]
        before = puts()
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            for word, expected in (("begin\n", before), ("end\n", before + 30)):
                self.assertEqual(process.stdout.readline(), word)
                wait_until(lambda expected=expected: puts() == expected, f"{expected} puts")
                print(file=process.stdin, flush=True)
            self.assertEqual(json.load(process.stdout)["put"]["calls"], 30)

    def test_leases_expire(self):
        def expire(*how):
            return self.run_bench("lease-expire", "--leases", 20, "--ttl", 2, "--together", *how)

        begin = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as both:
            results = list(both.map(lambda how: expire(*how), ([], ["--attach"])))
        for result in results:
            expiry = result["expiry"]
            self.assertEqual([expiry[name] for name in ("gone", "still_there", "too_early", "gone_twice")],
                             [20, 0, 0, 0])
            self.assertTrue(begin + 2 <= expiry["last_gone_on_the_monotonic_clock_seconds"] <= time.monotonic())


class Etcd(WatchAndLease):
    program = ETCD


class Troupe(WatchAndLease):
    program = TROUPE

    def test_draws_a_labelled_progress_bar_on_a_terminal(self):
        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        subprocess.run([BENCH, "put", "--total", "2000", "--endpoints", self.server.address],
                       stdout=subprocess.DEVNULL, stderr=terminal, timeout=PATIENCE_SECONDS, check=True)
        os.close(terminal)
        self.assertRegex(os.read(screen, 4096), rb"put  \[[# ]{30}\] +\d+ %  \d+ of 2000  \d+/s")


class Usage(unittest.TestCase):
    def test_a_wrong_flag_is_one_line(self):
        done = bench("put", "--totl", "5")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertEqual(done.stderr, "troupe-bench: unknown flag --totl; did you mean --total?\n")

    def test_help_goes_to_stdout(self):
        done = bench("watch-fanout", "--help")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn("--stall", done.stdout)

    def test_nobody_listens(self):
        done = bench("put", "--endpoints", f"127.0.0.1:{free_port()}")
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("cannot connect to 127.0.0.1:", done.stderr)

    def test_a_server_that_ends(self):
        with tempfile.TemporaryDirectory() as directory, Server(TROUPE, directory) as server:

            def kill_under_load():
                wait_until(lambda: server.metric("etcd_mvcc_put_total") > 0, "the first put")
                server.kill()

            killer = threading.Thread(target=kill_under_load)
            killer.start()
            done = bench("put", "--endpoints", server.address, "--duration", 20)
            killer.join()
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, r"^troupe-bench: \S+: the server (closed|is closing) the connection.*\n$")


if __name__ == "__main__":
    unittest.main(verbosity=2)
