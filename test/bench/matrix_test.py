"""Tests compare_etcd without servers: its reports from saved results, and its usage sampling."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

import matrix_rows
import matrix_table
import measure
from process_usage import usage_of

BEGIN, END = "<!-- compare_etcd: begin -->", "<!-- compare_etcd: end -->"
SCRIPT = pathlib.Path(__file__).with_name("compare_etcd")


def samples(rates, cpu_us):
    fixed = {"p50_us": 250, "p99_us": 12_340, "switches": 4.1, "written_bytes": 0, "peak_rss_bytes": 50 << 20}
    return [{"calls": 10, "rate": rate, "cpu_us": cpu_us, **fixed} for rate in rates]


def results(**setup):
    """Troupe has twice etcd's rate at half its CPU, except in get-1, and cluster-idle has no rate."""
    special = {"get-1": samples([500] * 3, 130), "cluster-idle": samples([None] * 3, 50)}
    rows = {
        row.name: {
            "title": row.title,
            "samples": [special.get(row.name, samples([9000, 2000, 1500], 50)), samples([1000] * 3, 100)],
        }
        for row in matrix_rows.rows(1, 1)
    }
    servers = [{"name": "Troupe", "version": "Troupe <a&b>"}, {"name": "etcd", "version": "etcd 3"}]
    return {"setup": {"servers": servers, "machine": "m", "rounds": 3, "short": False, **setup}, "rows": rows}


class SavedResults(unittest.TestCase):
    def setUp(self):
        self.docs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "docs")
        self.readme = self.docs.parent / "README.md"
        self.page = self.docs / "reference/benchmarks.md"
        self.summary = self.docs / "start/performance.md"
        self.original = f"before\n{BEGIN}\nstale\n{END}\nafter\n"
        for page in (self.page, self.summary, self.readme):
            page.parent.mkdir(parents=True, exist_ok=True)
            page.write_text(self.original)

    def report(self, content, *arguments, status=0):
        saved = self.docs / "saved.json"
        saved.write_text(json.dumps(content))
        line = [sys.executable, "-B", SCRIPT, "--saved", "--results", saved, *arguments]
        done = subprocess.run(line, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def test_shows_medians_and_ratios_of_the_selected_rows(self):
        output = self.report(results(), "put-1", "*-idle")
        self.assertIn("| `put-1` | put, 1 client | 2,000 / 1,000 | 2.00× | 0.250 / 0.250 | 12.3 / 12.3 |", output)
        self.assertIn("| `put-1` | 50.0 / 100 | 0.50× | 4.10 / 4.10 | 0 / 0 | 50.0 / 50.0 |", output)
        self.assertIn("idle, per second | – | – |", output)
        self.assertNotIn("put-16", output)

    def test_figures_within_their_noise_are_about_equal(self):
        content = results()
        content["rows"]["put-1"]["samples"][0] = samples([990, 1200, 1300], 97)
        self.report(content, "--publish", self.docs)
        self.assertIn("| 1,200 / 1,000 | about equal |", self.page.read_text())
        self.assertIn("| `put-1` | 97.0 / 100 | about equal |", self.page.read_text())
        self.assertIn("one client (about equal) | 1,200 | 1,000 |", self.readme.read_text())

    def test_shows_the_details_that_both_servers_have(self):
        content = results()
        (sample,) = samples([None], 50)
        content["rows"]["nodes-5000"]["samples"] = [
            [sample | {"count_us": 3000, "streamed_list_us": 5}],
            [sample | {"count_us": 1000, "streamed_list_us": None}],
        ]
        output = self.report(content)
        self.assertIn("| count of all pods, median | 3.00 / 1.00 | 3.00× |", output)
        self.assertNotIn("RangeStream", output)

    def test_shows_the_plain_build_beside_the_headline_figures(self):
        content = results(plain="Troupe at commit 1")
        content["rows"]["put-1"]["plain"] = samples([1, 1500, 1600], 60)
        output = self.report(content, "put-1", "queue")
        self.assertIn("Medians of 3 rounds.", output)
        self.assertIn("| durable puts per second, one client | 2,000 | 1,500 | 1,000 |", output)
        self.assertNotIn("plain build", self.report(results()))

    def test_shows_the_floor_beside_the_rows_that_have_one(self):
        content = results()
        content["rows"]["put-1"]["floor"] = samples([1, 4000, 5000], 20)
        self.assertIn("| `put-1` | 4,000 | 0.50× / 0.25× | 20.0 | 2.50× / 5.00× |", self.report(content))
        self.assertNotIn("floor", self.report(content, "get-1"))

    def test_publishing_without_kube_apiserver_fails_before_the_first_row(self):
        line = [sys.executable, "-B", SCRIPT, "--publish", self.docs]
        done = subprocess.run(line, capture_output=True, text=True, env=os.environ | {"KUBE_APISERVER": "/nowhere"})
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, r"\Acompare_etcd: .*cannot find kube-apiserver")

    def test_cpu_limit_names_the_rows_above_it(self):
        self.assertIn("CPU per call: get-1\n", self.report(results(), "--cpu-limit", "25", status=1))
        self.assertIn("CPU per call: none\n", self.report(results(), "--cpu-limit", "35"))

    def test_publishing_replaces_only_the_marked_part_and_can_be_repeated(self):
        self.report(results(), "--publish", self.docs)
        page = self.page.read_text()
        self.assertRegex(page, r"(?s)\Abefore\n.*\(benchmarks\.svg\).*`cluster-idle`.*\nafter\n\Z")
        self.assertNotIn("stale", page)
        for short in (self.readme, self.summary):
            self.assertIn("| durable puts per second, one client | 2,000 | 1,000 |", short.read_text())
        self.report(json.loads((self.docs / "reference/benchmarks.json").read_text()), "--publish", self.docs)
        self.assertEqual(self.page.read_text(), page)

    def test_publishes_only_a_full_comparison_with_etcd(self):
        baseline = results(servers=[{"name": name, "version": "v"} for name in ("Troupe", "baseline")])
        for content, rows in ((results(short=True), []), (baseline, []), (results(), ["put-1"])):
            self.assertIn("cannot publish", self.report(content, *rows, "--publish", self.docs, status=2))
        self.assertEqual(self.page.read_text(), self.original)

    def test_reports_bad_input(self):
        self.assertIn("no row matches 'putt'", self.report(results(), "putt", status=2))
        self.assertIn("cannot read results", self.report([], status=2))
        self.page.write_text("no markers\n")
        self.assertIn(BEGIN, self.report(results(), "--publish", self.docs, status=2))

    def test_chart_draws_a_loss_as_long_as_an_equal_gain(self):
        self.report(results(), "put-1", "get-1", "--chart", self.docs / "chart.svg")
        chart = ElementTree.parse(self.docs / "chart.svg")
        parity = float(chart.find("{*}line").get("x1"))
        gain, loss = chart.findall("{*}rect[@class='bar']")[:2]
        self.assertEqual(gain.get("width"), loss.get("width"))
        self.assertEqual(float(gain.get("x")), parity)
        self.assertAlmostEqual(float(loss.get("x")) + float(loss.get("width")), parity, delta=0.2)

    def test_the_manual_and_the_readme_have_the_markers(self):
        for path in ("docs/reference/benchmarks.md", "docs/start/performance.md", "README.md"):
            page = (measure.ROOT / path).read_text()
            self.assertIn("\nnew tables\n", matrix_table.replace_marked(page, "new tables"))


CHILD = """
import threading, time
def work():
    for _ in range(200):
        time.sleep(0.002)
input()
thread = threading.Thread(target=work)
thread.start()
thread.join()
print(flush=True)
input()
"""


class ProcessUsage(unittest.TestCase):
    def test_counts_the_switches_of_a_thread_that_has_ended(self):
        line = [sys.executable, "-c", CHILD]
        child = self.enterContext(subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(child.kill)
        before = usage_of(child.pid)
        print(file=child.stdin, flush=True)
        child.stdout.readline()
        used = usage_of(child.pid).since(before)
        self.assertGreater(used.switches, 100)
        self.assertGreater(used.cpu_seconds, 0)
        self.assertGreater(used.peak_rss_bytes, 1 << 20)


if __name__ == "__main__":
    unittest.main()
