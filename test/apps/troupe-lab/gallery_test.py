"""troupe-lab cluster, with its default faults, fails each program of the gallery and passes its twin.

Usage: gallery_test.py TROUPE_LAB [Sample|Mistakes|Twins]
"""

import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "test/support"))
from server_process import DIE_WITH_PARENT

GALLERY = ROOT / "apps/examples/clients/python/gallery"
PROGRAMS = sorted(path.stem for path in GALLERY.glob("*.py") if path.stem != "harness")
# A run mostly waits.
JOBS = 13 * min(len(os.sched_getaffinity(0)), 4)


def search(program, *flags, fixed=False):
    """Returns the exit status and the output. It does not wait for the shrinking."""
    command = [*DIE_WITH_PARENT, LAB, "cluster", *flags, "--", sys.executable, "-B", GALLERY / f"{program}.py"]
    command += ["--fixed"] * fixed
    with tempfile.TemporaryDirectory() as home, subprocess.Popen(
            command, cwd=home, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as lab:
        output = ""
        for line in lab.stdout:
            output += line
            if "shrinking the faults" in line:
                lab.send_signal(signal.SIGINT)
    return lab.returncode, output


class GalleryCase(unittest.TestCase):
    def check_all(self, check, cases):
        with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
            for case, result in [(case, pool.submit(check, *case)) for case in cases]:
                with self.subTest(case):
                    result.result()

    def assert_found(self, program, *flags):
        status, output = search(program, *flags)
        self.assertEqual(status, 1, output)
        self.assertNotIn("a worker has failed", output)
        print(program, re.search("FAILED with seed .*", output)[0], flush=True)

    def assert_passes(self, program, *flags):
        status, output = search(program, *flags, fixed=True)
        self.assertEqual(status, 0, output)
        print(program, re.search("PASSED.*", output)[0], flush=True)


class Sample(GalleryCase):
    def test_a_lock_changes_hands_and_a_watcher_misses_writes(self):
        faults = {"unfenced_write": "one_lost_lease", "compaction_skipped": "compacted_watch"}
        self.check_all(lambda check, program, fault: check(program, "--seeds=1", f"--script=1000 {fault}"),
                       [(check, *case) for case in faults.items() for check in (self.assert_found, self.assert_passes)])

    def test_the_manual_counts_the_programs(self):
        page = (ROOT / "docs/develop/faults.md").read_text()
        self.assertIn(f"each of {len(PROGRAMS)} common mistakes", page)


class Mistakes(GalleryCase):
    def test_each_is_found_within_20_seeds(self):
        self.check_all(self.assert_found, [(program, "--seeds=20") for program in PROGRAMS])


class Twins(GalleryCase):
    def test_each_passes_100_seeds(self):
        self.check_all(self.assert_passes, [(program, f"--seeds={first}-{first + 9}")
                                            for first in range(1, 100, 10) for program in PROGRAMS])


if __name__ == "__main__":
    LAB = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main()
