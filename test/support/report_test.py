"""Runs ctest on small shell scripts and checks what report.py makes of its results."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

REPORT = pathlib.Path(__file__).resolve().with_name("report.py")


def case(name, result, message=""):
    """Shell commands that print what GoogleTest prints for one case."""
    return f"echo '[ RUN      ] {name}'; echo '{message}'; echo '[{result}] {name} (0 ms)'; "


class Report(unittest.TestCase):
    def report(self, scripts, more=""):
        """Returns the exit status and the lines of report.py for tests given as {name: shell script}."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        tests = "".join(f"add_test({name} sh -c [=[{script}]=])\n" for name, script in scripts.items())
        (directory / "CTestTestfile.cmake").write_text(tests + more)
        results = directory / "results.xml"
        subprocess.run(["ctest", "--test-dir", directory, "--output-junit", results], capture_output=True, check=False)
        done = subprocess.run([sys.executable, REPORT, results], capture_output=True, text=True, check=False)
        lines = (done.stdout + done.stderr).splitlines()
        self.slowest = [line for line in lines if line.startswith("slowest: ")]
        return done.returncode, [line for line in lines if line not in self.slowest]

    def test_names_the_ten_slowest_tests(self):
        self.report({f"t{number}": "true" for number in range(12)} | {"slow": "sleep 1"})
        self.assertRegex(self.slowest[0], r"^slowest: (\w+ \d+ s, ){9}\w+ \d+ s$")
        self.assertRegex(self.slowest[0], r"slow [1-9]")

    def test_counts_cases_and_prints_figures(self):
        program = case("s.a", "       OK ", "figure: 7 ms") + case("s.b", "       OK ")
        program += case("s.c", "  SKIPPED ", "needs root")
        self.assertEqual(
            self.report({"program": program, "script": "true"}),
            (0, ["7 ms", "SKIPPED program: s.c: needs root", "3 passed, 0 failed, 1 skipped"]),
        )

    def test_names_a_failed_case_with_its_message(self):
        program = case("s.a", "  FAILED  ", "1 is not 2") + case("s.b", "       OK ")
        self.assertEqual(
            self.report({"program": f"{program} echo '[  FAILED  ] s.a'; exit 1"}),
            (1, ["FAILED program: s.a", "    1 is not 2", "1 passed, 1 failed"]),
        )

    def test_a_crash_fails_the_running_case(self):
        status, lines = self.report({"program": "echo '[ RUN      ] s.a'; kill -KILL $$"})
        self.assertEqual((status, lines[0], lines[-1]), (1, "FAILED program: s.a", "0 passed, 1 failed"))

    def test_a_program_can_fail_after_its_last_case(self):
        status, lines = self.report({"program": case("s.a", "       OK ") + "echo leak; exit 1"})
        self.assertEqual((status, lines[-1]), (1, "1 passed, 1 failed"))
        self.assertIn("    leak", lines)

    def test_a_missing_program_is_a_failure_and_not_a_skip(self):
        more = "add_test(missing /no/such/program)\nset_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)\n"
        status, lines = self.report({"skips": "echo skipped: needs Go; exit 77"}, more)
        self.assertEqual(lines[0], "SKIPPED skips: needs Go")
        self.assertEqual((status, lines[-1]), (1, "0 passed, 1 failed, 1 skipped"))

    def test_lists_a_skipped_python_case_and_fails_if_its_reason_is_hidden(self):
        script = (f"{sys.executable} -c 'import unittest\nclass A(unittest.TestCase):\n def test_a(self): pass\n"
                  " def test_b(self): self.skipTest(\"needs root\")\nunittest.main()'")
        self.assertEqual(self.report({"script": f"{script} -v"}),
                         (0, ["SKIPPED script: A.test_b: needs root", "1 passed, 0 failed, 1 skipped"]))
        self.assertEqual(self.report({"script": script})[0], 1)

    def test_a_run_without_tests_fails(self):
        self.assertEqual(self.report({})[0], 1)

    def test_messages_fit_into_the_last_60_lines(self):
        scripts = {f"t{number:02}": f"seq 100; echo 'FAIL: reason {number}'; seq 100; exit 1" for number in range(30)}
        _, lines = self.report(scripts)
        self.assertIn("    FAIL: reason 0", lines[-60:])
        self.assertEqual(sum(line.startswith("FAILED t") for line in lines), 30)


if __name__ == "__main__":
    unittest.main()
