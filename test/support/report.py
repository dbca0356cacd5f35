"""Summarizes ctest runs: measured figures, the slowest and the skipped tests, failure messages, and a last line
"N passed, N failed".

Usage: report.py JUNIT_FILE...

The files come from `ctest --output-junit`. A GoogleTest program counts as its test cases. The failures fit into the
last 60 lines, because CI keeps only the end of the output. Exit status: 0 if tests ran and none failed, else 1.
"""

import contextlib
import re
import sys
from collections import Counter
from collections.abc import Iterator
from typing import Literal, NamedTuple
from xml.etree import ElementTree

FAILURE_LINES = 57
MIN_LINES_PER_FAILURE = 6
MAX_LINE_LENGTH = 400
SLOWEST_TESTS = 10
CASE_START = re.compile(r"\[ RUN      \] (\S+)")
MESSAGE_START = re.compile(r": Failure$|^(FAIL|ERROR): |(ERROR|WARNING): \w+Sanitizer|runtime error: ")
UNITTEST_START = re.compile(r"^\w+ \(__main__\.(\S+)\)", re.MULTILINE)
DECORATION = re.compile(r"[-=^~\s]*")

Outcome = Literal["passed", "failed", "skipped"]
CASE_ENDS: dict[str, Outcome] = {"[       OK ]": "passed", "[  FAILED  ]": "failed", "[  SKIPPED ]": "skipped"}


class Result(NamedTuple):
    name: str
    outcome: Outcome
    output: str


def googletest_cases(test: str, output: str) -> Iterator[Result]:
    """Yields the cases that `output` shows, if any. A case without a result crashed or timed out."""
    parts = CASE_START.split(output)
    for case, text in zip(parts[1::2], parts[2::2], strict=True):
        name = case if test.startswith(case) else f"{test}: {case}"
        for marker, outcome in CASE_ENDS.items():
            message, found, _ = text.partition(f"{marker} {case}")
            if found:
                yield Result(name, outcome, message)
                break
        else:
            yield Result(name, "failed", f"{text}\nThe program crashed or timed out in this case.")


def unittest_skips(test: str, output: str) -> list[Result]:
    """Returns the cases that a Python script skipped. Skipping one without printing the reason is a failure."""
    parts = UNITTEST_START.split(output)
    skips = [
        Result(f"{test}: {case}", "skipped", reason)
        for case, text in zip(parts[1::2], parts[2::2], strict=True)
        for reason in re.findall(r"\bskipped ['\"](.*)['\"]$", text, re.MULTILINE)
    ]
    if len(skips) < sum(map(int, re.findall(r"^OK \(skipped=(\d+)", output, re.MULTILINE))):
        skips.append(Result(test, "failed", "A case was skipped silently. Call unittest.main(verbosity=2)."))
    return skips


def results_of(test: ElementTree.Element) -> list[Result]:
    """Returns the results of one ctest test."""
    name, output = test.attrib["name"], test.findtext("system-out", "")
    cases = list(googletest_cases(name, output))
    if test.attrib["status"] == "run":
        return cases or [Result(name, "passed", output), *unittest_skips(name, output)]
    # ctest also reports a missing program as skipped.
    reason = "".join(child.get("message", "") for child in test)
    if reason.startswith("SKIP_"):
        return cases or [Result(name, "skipped", output)]
    if any(case.outcome == "failed" for case in cases):
        return cases
    return [*cases, Result(name, "failed", f"{output}\n{reason}\nFailed after {float(test.attrib['time']):.0f} s.")]


def results_in(path: str) -> list[Result]:
    """Returns the results of one ctest run. A run that left no readable file is one failure."""
    try:
        return [result for test in ElementTree.parse(path).iter("testcase") for result in results_of(test)]
    except (OSError, ElementTree.ParseError) as error:
        return [Result(path, "failed", f"Cannot read ctest's results: {error}\nThe build or ctest did not finish.")]


def slowest_in(paths: list[str]) -> list[tuple[float, str]]:
    """Returns the seconds and the names of the slowest ctest tests."""
    tests: list[tuple[float, str]] = []
    for path in paths:
        with contextlib.suppress(OSError, ElementTree.ParseError):  # results_in reports it
            for test in ElementTree.parse(path).iter("testcase"):
                tests.append((float(test.get("time", 0)), test.attrib["name"]))
    return sorted(tests, reverse=True)[:SLOWEST_TESTS]


def excerpt(output: str, limit: int) -> list[str]:
    """Returns at most `limit` lines: the start of the first failure message and the end of the output."""
    lines = [line[:MAX_LINE_LENGTH] for line in output.splitlines() if not DECORATION.fullmatch(line)]
    if len(lines) <= limit:
        return lines
    start = next((number for number, line in enumerate(lines) if MESSAGE_START.search(line)), None)
    if start is None:
        return lines[-limit:]
    lines = lines[start:]
    if len(lines) <= limit:
        return lines
    head = limit // 2
    return [*lines[:head], "...", *lines[head + 1 - limit :]]


def failure_lines(failures: list[Result]) -> Iterator[str]:
    """Names every failure. As many as fit into FAILURE_LINES come last, with their messages."""
    detailed = failures[: FAILURE_LINES // MIN_LINES_PER_FAILURE]
    for failure in failures[len(detailed) :]:
        yield f"FAILED {failure.name}"
    for failure in detailed:
        yield f"FAILED {failure.name}"
        for line in excerpt(failure.output, FAILURE_LINES // len(detailed) - 1):
            yield f"    {line}"


def main(paths: list[str]) -> int:
    results = [result for path in paths for result in results_in(path)]
    if not results:
        sys.exit("no test ran")
    for result in results:
        for figure in re.findall(r"^figure: (.*)", result.output, re.MULTILINE):
            print(figure)
    print("slowest:", ", ".join(f"{name} {seconds:.0f} s" for seconds, name in slowest_in(paths)))
    for result in results:
        if result.outcome == "skipped":
            reason = re.sub(r"(?i)^skipped: ", "", result.output.strip().rpartition("\n")[2])
            print(f"SKIPPED {result.name}: {reason}")
    for line in failure_lines([result for result in results if result.outcome == "failed"]):
        print(line)
    counts = Counter(result.outcome for result in results)
    skipped = f", {counts['skipped']} skipped" if counts["skipped"] else ""
    print(f"{counts['passed']} passed, {counts['failed']} failed{skipped}")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
