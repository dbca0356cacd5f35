"""Runs the tests of build/coverage, and reports the lines and branches that they reach, and the unused functions."""

import json
import os
import re
import subprocess
import sys
from collections import Counter, defaultdict
from pathlib import Path

from gcov_counts import ROOT, Counts, source_of

TREE = ROOT / "build/coverage"
REPORT = TREE / "report"
JOBS = int(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))
CORE = ("actors/raft/core", "storage/raft_log", "storage/mvcc", "storage/requests")
LEAST_CORE_BRANCHES = 90


def run_tests(directory: str, *selection: str) -> bool:
    ctest = ["ctest", "--test-dir", TREE / directory, f"-j{3 * JOBS}", "--no-tests=error", "--output-on-failure"]
    with open(REPORT / "tests.log", "a") as log:
        print(f"running ctest {' '.join(selection)} in {directory}; see {log.name}", flush=True)
        return subprocess.run([*ctest, *selection], stdout=log, stderr=log).returncode == 0


def take_counts(*sums: Counts) -> None:
    """Adds the counters to each sum, and resets them."""
    for counts in sums:
        counts.read(TREE)
    for path in TREE.rglob("*.gcda"):
        path.unlink()


def totals_by_folder(counts: Counts) -> dict[str, Counter[str]]:
    totals = defaultdict(Counter)
    for path, lines in counts.lines.items():
        parent = Path(path).parent
        folder = str(parent if str(parent) in CORE else Path(*parent.parts[:2]))
        for number, count in lines.items():
            taken = [count > 0 for count in counts.branches[path, number].values()]
            for group in (folder, "~total", *(["~the four core folders"] if folder in CORE else [])):
                totals[group].update({"lines": 1, "lines hit": count > 0})
                totals[group].update({"branches": len(taken), "branches hit": sum(taken)})
    return totals


def percent(totals: Counter[str], kind: str) -> float:
    return 100 * totals[f"{kind} hit"] / totals[kind] if totals[kind] else 100


def unused_functions(counts: Counts) -> list[str]:
    """Returns the functions that the linker drops from every program and example, except the compiler's own."""
    programs = [path for path in (TREE / "apps").rglob("*") if path.is_file() and os.access(path, os.X_OK)]
    linked = set(subprocess.run(["nm", "-j", *programs], check=True, capture_output=True, text=True).stdout.split())
    return [
        f"{path}:{line}: {name}"
        for (path, line), names in sorted(counts.functions.items())
        if linked.isdisjoint(names)
        and "{lambda" not in (name := min(names.values()))
        and not re.search(r"= default|^(struct|class) ", source_of(path)[line])
    ]


def report(columns: dict[str, Counts], everything: Counts) -> list[str]:
    """Returns the core folders in which the default suite takes too few branches."""
    tables = {title: totals_by_folder(counts) for title, counts in columns.items()}
    print(f"{'% of lines, branches':22}{'branches':>8}", *(f"{title:>19}" for title in tables))
    for folder, totals in sorted(tables["default suite"].items()):
        cells = [(percent(table[folder], "lines"), percent(table[folder], "branches")) for table in tables.values()]
        print(f"{folder.lstrip('~'):22}{totals['branches']:8}", *(f"{a:12.1f}{b:7.1f}" for a, b in cells))
    (REPORT / "counts.json").write_text(json.dumps(everything.for_gcovr()))
    gcovr = [Path(sys.executable).with_name("gcovr"), f"--root={ROOT}", f"--add-tracefile={REPORT}/counts.json"]
    subprocess.run([*gcovr, f"--html-nested={REPORT}/index.html"], check=True)
    (REPORT / "unused.txt").write_text("".join(f"{function}\n" for function in unused_functions(everything)))
    print(f"In {REPORT}, index.html shows each line, and unused.txt the functions that no program links.")
    core = {folder: tables["default suite"][folder] for folder in CORE}
    return [name for name, row in core.items() if not row["branches"] or percent(row, "branches") < LEAST_CORE_BRANCHES]


def main() -> int:
    REPORT.mkdir(exist_ok=True)
    (REPORT / "tests.log").write_text("")
    os.environ["TROUPE_COVERED_SERVER"] = str(TREE / "apps/troupe/troupe")
    simulator, default, everything = Counts(), Counts(), Counts()
    take_counts()
    passed = run_tests("test/sim", "-L", "^unit$", "-E", "planted")
    take_counts(simulator, everything)
    passed &= run_tests("test", "-L", "^smoke$")
    take_counts(default, everything)
    for directory in ("actors", "apps", "fuzz", "messages"):
        passed &= run_tests(f"test/{directory}", "-L", "^unit$", "-LE", "^smoke$")
    take_counts(everything)
    columns = {"simulator alone": simulator, "default suite": default, "and all unit tests": everything}
    short = report(columns, everything)
    if short:
        print(f"below {LEAST_CORE_BRANCHES} % of branches: {', '.join(short)}")
    if not passed:
        print("some tests failed")
    return 0 if passed and not short else 1


if __name__ == "__main__":
    sys.exit(main())
