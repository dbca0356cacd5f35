"""Reads gcov's counters, without the branches that only exceptions and failing invariants take.

gcovr reads the text output of gcov 12. That hides which branches of unexecuted code are exception edges, and shows the
normal return of each call as a covered branch. The JSON output has neither problem.
"""

import functools
import json
import re
import subprocess
from collections import Counter, defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = re.compile(r"(actors|apps(?!/examples)|messages|storage)/")


@functools.cache
def source_of(path: str) -> list[str]:
    """The lines by their number. Those of an invariant or with only brackets are empty."""
    invariant = re.compile(r"\b(ensure|fail_invariant)\(.*?\);$", re.DOTALL | re.MULTILINE)
    text = invariant.sub(lambda found: "\n" * found[0].count("\n"), (ROOT / path).read_text())
    return ["", *(line.strip(" {}();") for line in text.split("\n"))]


def decisions(branches: list[dict]) -> list[int]:
    """Returns the counts without the two edges of each call that may throw."""
    throws = [branch["throw"] for branch in branches] + [False]
    return [branch["count"] for i, branch in enumerate(branches) if not throws[i] and not throws[i + 1]]


class Counts:
    """Sums over runs, translation units and the instances of a template."""

    def __init__(self) -> None:
        self.lines: dict[str, Counter[int]] = defaultdict(Counter)
        self.branches: dict[tuple[str, int], Counter[tuple]] = defaultdict(Counter)
        self.functions: dict[tuple[str, int], dict[str, str]] = defaultdict(dict)
        """By file and line: the mangled and the readable names."""

    def read(self, tree: Path) -> None:
        for notes in tree.rglob("*.gcno"):
            gcov = ["gcov", "--json-format", "--stdout", "--branch-probabilities", notes]
            for file in json.loads(subprocess.run(gcov, check=True, capture_output=True).stdout)["files"]:
                if PRODUCT.match(path := file["file"].removeprefix(f"{ROOT}/")):
                    self.add_file(path, file)

    def add_file(self, path: str, file: dict) -> None:
        starts = {}
        for function in file["functions"]:
            starts[function["name"]] = (function["start_line"], function["start_column"])
            self.functions[path, function["start_line"]][function["name"]] = function["demangled_name"]
        for line in file["lines"]:
            if source_of(path)[number := line["line_number"]]:
                self.lines[path][number] += line["count"]
                counts = decisions(line["branches"])
                for index, count in enumerate(counts):
                    self.branches[path, number][starts.get(line.get("function_name")), len(counts), index] += count

    def for_gcovr(self) -> dict:
        def line(path: str, number: int, count: int) -> dict:
            plain = {"fallthrough": False, "throw": False, "source_block_id": 0}
            counts = enumerate(self.branches[path, number].values())
            branches = [{"branchno": index, "count": taken, **plain} for index, taken in counts]
            return {"line_number": number, "function_name": "", "count": count, "branches": branches}

        files = [
            {"file": path, "functions": [], "lines": [line(path, *each) for each in sorted(lines.items())]}
            for path, lines in self.lines.items()
        ]
        return {"gcovr/format_version": "0.15", "files": files}
