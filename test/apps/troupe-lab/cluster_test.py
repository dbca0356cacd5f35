"""troupe-lab cluster, as a user runs it.

Usage: cluster_test.py TROUPE_LAB [TEST...]
"""

import concurrent.futures
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
sys.path.insert(0, str(ROOT / "test/support"))
from server_process import DIE_WITH_PARENT, wait_until

EXAMPLES = ROOT / "apps/examples/clients"
REGISTRY = [sys.executable, EXAMPLES / "python/registry.py"]
FAULTS = ["compacted_watch", "silent_connection", "unknown_outcome", "lost_lease", "new_leader", "stale_member",
          "no_quorum", "full_store"]


def client(bug, *faults):
    return [sys.executable, HERE / "buggy_client.py", bug, *faults]


def is_running(pid):
    try:
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class ClusterCase(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.temporary = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen(
            [*DIE_WITH_PARENT, LAB, "cluster", *arguments], cwd=self.home, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=os.environ | {"TMPDIR": str(self.temporary)}))
        self.addCleanup(process.kill)
        return process

    def finish(self, process, status):
        output = process.communicate()[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def lab(self, status, *arguments):
        return self.finish(self.start(*arguments), status)

    def in_parallel(self, check, cases):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(check, cases))

    def passes_30_seeds(self, *arguments):
        def check(first):
            output = self.lab(0, "--seeds", f"{first}-{first + 9}", "--timeout=150", *arguments)
            print(re.search(rf"PASSED: seeds {first}-{first + 9}, with \d+ faults", output)[0])

        self.in_parallel(check, [1, 11, 21])


class Command(ClusterCase):
    def tearDown(self):
        self.assertEqual(list(self.temporary.iterdir()), [])

    def serve(self, *arguments):
        process = self.start("--faults=none", *arguments)
        return process, dict(process.stdout.readline().split()[1].split("=") for _ in range(3))

    def test_returns_the_status_and_lists_the_proxies_as_members(self):
        output = self.lab(7, "--faults=none", "--", "sh", "-c", 'echo "$ETCD_ENDPOINTS"; etcdctl member list; exit 7')
        endpoints = re.search(r"(?m)^http://.*", output)[0].split(",")
        self.assertCountEqual(re.findall(r"(http://\S+), false", output), endpoints)
        self.assertEqual(len(endpoints), 3)
        self.assertIn("The program fails without any fault.", output)
        self.assertEqual(list(self.home.iterdir()), [])

    def test_a_seed_fixes_the_faults(self):
        def faults(seed):
            program = 'etcdctl endpoint status; until grep -q "begins" "$0"; do sleep 0.1; done'
            log = self.home / f"{seed[0]}.txt"
            with log.open("w") as output:
                subprocess.run([LAB, "cluster", "--seed", seed[1], "--", "sh", "-c", program, log], check=True,
                               stdout=output, stderr=output)
            return re.search(r" s: (.*) begins", log.read_text())[1]

        first, again, other = map(faults, enumerate("117"))
        self.assertEqual(first, again)
        self.assertNotEqual(first, other)

    def test_kills_what_the_program_has_left(self):
        output = self.lab(125, "--", "sh", "-c", "setsid sh -c 'sleep 600 & echo $! >pid; wait' & "
                          "until test -s pid; do sleep 0.1; done")
        self.assertFalse(is_running((self.home / "pid").read_text().strip()))
        self.assertIn("the program never connected", output)

    def test_spares_the_children_of_the_shell_that_it_replaces(self):
        output = subprocess.getoutput(shlex.join(["bash", "-c", 'exec "$0" cluster -- false > >(cat) 2>&1', LAB]))
        self.assertIn("the program failed", output)

    def test_an_interrupt_or_another_status_while_shrinking_keeps_the_failure(self):
        program = """echo >>runs; case $(wc -l <runs) in
            1) until etcdctl get a -w json | grep -q 'revision":3'; do sleep 0.1; done; echo first; exit 3;;
            2) exit 4;;
            *) kill $PPID; exec sleep 600;; esac"""
        script = "--script=0 silent_connection; 0 compacted_watch"
        output = self.lab(3, "--seeds=1", script, "--", "bash", "-c", program)
        self.assertRegex(output, r"(?s)stopped shrinking: interrupted.*FAILED with seed 1: exit status 3.*  first")

    def test_stops_a_program_after_the_timeout(self):
        self.assertIn("still running after 1 s", self.lab(124, "--timeout=1", "--", "sleep", "600"))

    def test_the_timeout_does_not_count_the_time_of_faults(self):
        program = "until etcdctl put a 1; do :; done; curl -sd '' $TROUPE_LAB_URL/faults/no_quorum?lasts=11000"
        self.assertIn("no fault hit anything",
                      self.lab(0, "--timeout=10", "--faults=none", "--", "sh", "-c", program))

    def test_faults_resume_for_the_next_test_and_a_missing_resume_is_reported(self):
        one_test = """revision=$(etcdctl put a 1 -w fields | sed -n 's/"Revision" : //p')
            curl -sd '' $TROUPE_LAB_URL/resume
            while etcdctl get a --rev $revision; do sleep 0.1; done
            curl -sd '' $TROUPE_LAB_URL/calm
            """
        arguments = ["--script=1000 compaction", "--", "sh", "-c"]
        self.assertNotIn("without /resume", self.lab(0, *arguments, one_test * 2))
        self.assertIn("without /resume", self.lab(0, *arguments, one_test + "curl -sd '' $TROUPE_LAB_URL/calm"))

    def test_a_grpc_watcher_is_cut_off_while_another_client_writes(self):
        program = """etcdctl watch a >seen 2>&1 &
            until test -s seen; do etcdctl put a 1; done
            curl -sd '' $TROUPE_LAB_URL/faults/compaction
            (while :; do etcdctl put a 2 || touch failed; done) &
            curl -sd '' $TROUPE_LAB_URL/faults/compacted_watch
            until grep -q compacted seen; do sleep 0.1; done; test ! -e failed"""
        self.assertRegex(self.lab(0, "--seeds=1", "--faults=none", "--", "sh", "-c", program),
                         r"\n  hit: compacted_watch 1, compaction 1\n  never hit, so not tested: silent_connection, ")

    def test_a_grpc_lock_changes_hands_while_its_waiter_keeps_its_lease(self):
        program = """etcdctl lock --ttl=5 mutex >first & until test -s first; do sleep 0.1; done
            etcdctl lock --ttl=10 mutex >second &
            until test $(etcdctl get mutex --prefix --keys-only | grep -c mutex) = 2; do sleep 0.1; done
            curl -sd '' $TROUPE_LAB_URL/faults/one_lost_lease
            until test -s second; do sleep 0.1; done
            test "$(etcdctl get mutex --prefix --keys-only)" = "$(cat second)" """
        self.assertIn("hit: one_lost_lease 1", self.lab(0, "--faults=none", "--", "sh", "-c", program))

    def test_a_refused_connection_is_a_hit_and_a_full_store_is_none_for_a_reader(self):
        program = """while :; do curl -so /dev/null -d '{"key":"YQ=="}' ${ETCD_ENDPOINTS%%,*}/v3/kv/range; sleep 0.1
            done &
            for fault in 'no_quorum?member=1' full_store; do curl -sd '' "$TROUPE_LAB_URL/faults/$fault"; done"""
        self.assertIn("hit: no_quorum 1\n", self.lab(0, "--faults=none", "--", "sh", "-c", program))

    def test_advises_by_what_a_fault_has_hit(self):
        program = """etcdctl watch a >seen & until test -s seen; do etcdctl put a 1; done
            curl -sd '' $TROUPE_LAB_URL/faults/lost_lease; exit 1"""
        self.assertRegex(self.lab(1, "--faults=none", "--", "sh", "-c", program),
                         "does:\n  lost_lease: After a closed connection")

    def test_draws_the_output_of_a_single_run(self):
        self.assertIn("42\n", self.lab(0, "--timeline=run.html", "--", "sh", "-c", "etcdctl get a; expr 6 '*' 7"))
        self.assertIn('"42"', (self.home / "run.html").read_text())

    def test_a_signal_reaches_the_program_and_ends_a_fault(self):
        program = 'trap "echo cleaned up; exit" INT TERM; etcdctl get a & while :; do sleep 0.1; done'
        for number in (signal.SIGINT, signal.SIGTERM):
            process = self.start("--script=0 no_quorum lasts=3600000", "--", "sh", "-c", program)
            next(line for line in process.stdout if "begins" in line)
            process.send_signal(number)
            self.assertRegex(self.finish(process, 128 + number), r"(?s)cleaned up.*interrupted by signal")

    def test_the_program_ends_with_a_killed_command(self):
        process = self.start("--", "sh", "-c", "echo $$; exec sleep 600")
        pid = next(line for line in process.stdout if line.strip().isdigit()).strip()
        process.kill()
        wait_until(lambda: not is_running(pid), "the end of the program")
        for left in self.temporary.iterdir():
            shutil.rmtree(left)

    def test_reports_bad_input(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for status, arguments, message in [
            (127, ["--", "no-such-program"], 'cannot run "no-such-program": No such file'),
            (126, ["--", "/dev/null"], "Permission denied"),
            (125, [f"--port={taken}"], rf"127.0.0.1:{taken}.*in use"),
            (125, ["--script=5 lost_lease; 9 lost_leese"], "line 1, fault 2: unknown fault 'lost_leese'; expected"),
            (125, ["--script=soon new_leader"], "time in milliseconds must be an integer .*, not 'soon'"),
            (125, ["--script=0 no_quorum member=3"], "member must be busiest or an integer from 0 to 2"),
            (125, ["--script=0 silent_connection lasts=5"], "silent_connection takes no fields"),
            (125, ["--script=@."], 'cannot read ".": Is a directory'),
            (125, ["--faults=cut"], "unknown fault 'cut'"),
            (125, ["--faults=all,-cut"], "unknown fault 'cut'"),
            (125, ["--seeds=1", "--script=0 one_lost_lease", "--", "sh", "-c", "etcdctl get a; sleep 1"], "hit any"),
            (125, ["--seeds=3"], "name the program"),
            (125, ["go", "test"], "put ' -- ' before the program"),
            (125, ["--timeline=missing/a.html"], "cannot write in"),
            (125, ["--", "true"], "never connected"),
            (125, ["--seeds=1", "--", "true"], "never connected"),
            (125, ["--seeds=1", "--faults=none", "--", "etcdctl", "get", "a"], "no run met a fault"),
        ]:
            with self.subTest(arguments):
                self.assertRegex(self.lab(status, *arguments).splitlines()[-1], "^troupe-lab: .*" + message)

    def test_serves_until_interrupted_and_causes_a_fault_on_request(self):
        process, variables = self.serve()

        def post(path, headers=()):
            try:
                request = urllib.request.Request(variables["TROUPE_LAB_URL"] + path, b"", dict(headers))
                with urllib.request.urlopen(request) as response:
                    return response.status, response.read().decode()
            except urllib.error.HTTPError as error:
                return error.status, error.read().decode()

        def etcdctl(*arguments):
            return subprocess.check_output(["etcdctl", *arguments], text=True, env=os.environ | variables)

        etcdctl("put", "short", "", "--lease", etcdctl("lease", "grant", "4").split()[1])
        etcdctl("put", "long", "", "--lease", etcdctl("lease", "grant", "600").split()[1])
        self.assertRegex(post("/faults/lost_lease?lasts=9000")[1], "let (1 lease expire, of 2|0 leases expire, of 1)")
        self.assertEqual(post("/faults/compacted_watch?ms=0")[0], 200)
        self.assertEqual(etcdctl("get", "--prefix", "", "--keys-only").split(), ["long"])
        self.assertEqual(post("/faults/full_store?lasts=soon")[0], 400)
        self.assertEqual(post("/")[0], 404)
        self.assertEqual(post("/faults/no_quorum", {"Origin": "http://example.com"})[0], 403)
        self.assertEqual(post("/faults/no_quorum", {"Host": "example.com"})[0], 421)
        process.send_signal(signal.SIGINT)
        self.assertNotIn("no_quorum", self.finish(process, 130))


class StandIn(ClusterCase):
    SUITE = (sys.executable, "-B", HERE / "own_etcd_suite.py")

    def tearDown(self):
        self.assertEqual(list(self.temporary.iterdir()), [])

    def test_a_suite_that_starts_etcd_passes_without_faults(self):
        self.assertIn("Ran 6 tests", self.lab(0, "--faults=none", "--", *self.SUITE, "Calm"))

    def test_a_fault_hits_its_etcd(self):
        self.assertRegex(self.lab(1, "--script=1000 compaction", "--", *self.SUITE, "Naive"),
                         r"(?s)etcd at http://127.0.0.1:0: ended: compaction.*HTTP Error 400")

    def test_serves_v2(self):
        program = 'curl -sf "${ETCD_ENDPOINTS%%,*}/v2/keys/a" -XPUT -d value=1'
        self.assertIn('"action":"set"', self.lab(0, "--enable-v2", "--faults=none", "--", "sh", "-c", program))


class Page(unittest.TestCase):
    def test_excerpts_are_in_the_examples_and_the_table_has_all_faults(self):
        page = (ROOT / "docs/develop/faults.md").read_text()
        excerpt = re.search(r"(?s)```python\n(.*?)```", page)[1]
        self.assertIn(" ".join(excerpt.split()), " ".join((EXAMPLES / "python/registry.py").read_text().split()))
        refusal = subprocess.run([LAB, "cluster", "--faults=x"], capture_output=True, text=True, check=False).stderr
        self.assertEqual(re.findall(r"(?m)^\| `(\w+)`", page), refusal.strip().split(" one of ")[1].split(", "))


class Faults(ClusterCase):
    def test_each_fault_fails_the_client_with_its_bug(self):
        def check(fault):
            lasts = "?lasts=5000" if fault in ("stale_member", "no_quorum", "unknown_outcome") else ""
            output = self.lab(1, "--faults=none", "--", *client(fault, fault + lasts))
            self.assertRegex(output, rf"(?s)\n(wrote \d+|read \d+|not registered|gave up).*does:\n  {fault}: ")

        self.in_parallel(check, FAULTS)

    def test_the_correct_client_passes_each_fault(self):
        output = self.lab(0, "--faults=none", "--", *client("none", *FAULTS))
        self.assertEqual(re.findall(r"ended: (\w+)", output), FAULTS)

    def test_a_search_shrinks_the_faults_and_explains_them(self):
        program = """etcdctl put a 1 || exit 2
            for n in $(seq 80); do etcdctl get a --rev 2 2>&1 | grep -q 'been compacted' && break; sleep 0.1; done
            curl -sd '' $TROUPE_LAB_URL/calm; seq 20000; echo '<b>output</b>'; etcdctl get a --rev 2"""
        script = "3000 silent_connection; 3000 compacted_watch lasts=0; 3600000 no_quorum"
        output = self.lab(1, "--seeds=5", "--script", script, "--", "sh", "-c", program)
        self.assertRegex(output, r"(?s)FAILED with seed 1: exit status 1.*required revision has been compacted.*"
                         r"does:\n  compacted_watch: [^\n]*\n\nRepeat .* timing is not replayed.* in \d of 5 runs")
        command = shlex.split(re.search(r"(?s)\n  (troupe-lab cluster .*)\nThey failed", output)[1])
        self.assertEqual(command[2:], ["--script", "3000 compacted_watch lasts=0", "--", "sh", "-c", program])
        page = (self.home / "troupe-lab-1.html").read_text()
        self.assertIn("compacted_watch lasts=0", page)
        self.assertIn("&lt;b&gt;output", page)
        self.assertNotIn("output</b>", page)


class Searches(ClusterCase):
    def test_shrinks_the_faults_of_a_suite_that_starts_etcd(self):
        output = self.lab(1, "--seeds=1", "--script=500 full_store lasts=100; 1000 compaction", "--",
                          *StandIn.SUITE, "Naive")
        self.assertRegex(output, r"(?s)Last output:.*HTTP Error 400.*Last steps of the lab:.*"
                         r"--script '1000 compaction' ")

    def test_each_bug_is_found_within_10_seeds(self):
        def check(fault):
            output = self.lab(1, "--seeds=10", f"--faults={fault}", "--", *client(fault))
            self.assertIn(f"\n  {fault}: ", output)
            print(fault, re.search("FAILED with seed .*", output)[0], re.search("--script (.*) -- ", output)[1])

        self.in_parallel(check, FAULTS)

    def test_the_correct_client_passes(self):
        self.passes_30_seeds("--", *client("none"))

    def test_python_example(self):
        self.assertIn("\n  lost_lease: ", self.lab(1, "--seeds=10", "--", *REGISTRY, "--naive"))
        self.passes_30_seeds("--", *REGISTRY)


class Go(ClusterCase):
    def build(self, package):
        module = self.home / "go"
        shutil.copytree(EXAMPLES / "go", module)
        (module / "recipes").mkdir()
        shutil.copy(HERE / "recipes_test.go", module / "recipes")
        for command in ("go vet ./...", "gofmt -d . | diff /dev/null -", f"go test -c ./{package}"):
            subprocess.run(command, shell=True, cwd=module, check=True)
        return module / f"{package}.test"

    def test_example(self):
        program = self.build("registry")
        self.assertIn("the list lacks a running service", self.lab(1, "--seeds=10", "--", program, "-naive"))
        self.passes_30_seeds("--", program)

    def test_mutex_election_and_watch_pass(self):
        self.passes_30_seeds("--", self.build("recipes"))


if __name__ == "__main__":
    LAB = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main()
