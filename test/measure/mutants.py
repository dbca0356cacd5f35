"""Runs the unit tests and a short simulation against a sample of mutants, and lists those that survive.

The seed puts all mutants into an order. Each runs only against the test cases that reach it, the fastest first.
"""

import argparse
import fcntl
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from mutation import Mutant, Mutator

ROOT = Path(__file__).resolve().parents[2]
TREE = ROOT / "build/release"
COPY = ROOT / "build/mutants"
SURVIVORS = COPY / "survivors.txt"
FOLDERS = ("actors/raft/core", "storage/raft_log", "storage/mvcc", "storage/requests")
# With a GoogleTest filter.
PROGRAMS = {
    "raft_test": "*",
    "raft_cluster_test": "*",
    "storage_test": "*",
    "storage_actor_test": "*",
    "apply_test": "*",
    "read_test": "*",
    "lease_test": "*",
    "watch_test": "*",
    "api_test": "*",
    "simulation_test": "members.several*:witness_pair.*:*leader_priorities*/0:overload.*slow*:partial_faults.*member*",
}
JOBS = int(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))
PATIENCE = float(os.environ.get("TROUPE_PATIENCE") or 1)


@dataclass(frozen=True, order=True)
class Case:
    milliseconds: int
    program: str
    name: str


def shell(command: str) -> str:
    return subprocess.run(command, shell=True, cwd=TREE, check=True, stdout=subprocess.PIPE, text=True).stdout


def instrument() -> list[Mutant]:
    mutator = Mutator()
    for folder in FOLDERS:
        (COPY / folder).mkdir(parents=True, exist_ok=True)
        for path in sorted((ROOT / folder).glob("*.cpp")):
            name = f"{folder}/{path.name}"
            (COPY / name).write_bytes(mutator.instrument(name, path.read_bytes()))
    return mutator.mutants


def build(pool: ThreadPoolExecutor) -> None:
    """Repeats the commands of the release build with the copied sources. Their objects precede the libraries."""
    subprocess.run(["flock", TREE / "build.lock", "ninja", "-C", TREE, f"-j{JOBS}", *PROGRAMS], check=True)
    commands = shell(f"ninja -t commands {' '.join(PROGRAMS)}").splitlines()
    objects, compilations = {}, []
    for command in commands:
        if found := re.fullmatch(r"(.*) -MD .* -c (\S+/(\w+)\.dir/Unity/\S+)", command):
            unit = Path(found[2])
            text = re.sub(f"{re.escape(str(ROOT))}(?=/({'|'.join(FOLDERS)})/)", str(COPY), unit.read_text())
            if text != unit.read_text():
                (COPY / unit.name).write_text(text)
                objects[f"{COPY / unit.name}.o"] = f"lib{found[3]}.a"
                compilations.append(f"{found[1]} -w -o {COPY / unit.name}.o -c {COPY / unit.name}")
    compilations.append(f"c++ -std=c++23 -O2 -I{ROOT} -o {COPY}/switch.o -c {ROOT}/test/measure/mutant_switch.cpp")
    list(pool.map(shell, compilations))
    links = []
    for program in PROGRAMS:
        head, tail = next(x.groups() for c in commands if (x := re.match(rf"(.*) -o \S+/{program} (.*?) &&", c)))
        own = " ".join(path for path, library in objects.items() if library in tail)
        links.append(f"{head} {own} {COPY}/switch.o -o {COPY / program} {tail}")
    list(pool.map(shell, links))


def failure_of(program: str, pattern: str, seconds: float, **environment: str) -> str:
    """Runs some cases of a program. Returns the name of the first that fails or hangs, or an empty string."""
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)  # one test changes its user
        Path(directory, "flags").write_text(f"--gtest_filter={pattern}\n--gtest_fail_fast\n")
        limits = ["timeout", "--signal=KILL", str(seconds), "prlimit", f"--data={6 << 30}", "--core=0"]
        command = [*limits, ROOT / "test/support/isolated", COPY / program, "--gtest_flagfile=flags"]
        options = {"cwd": directory, "env": {**os.environ, "TMPDIR": directory, **environment}}
        run = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, **options)
    last = re.findall(rb"\[ (?:RUN     | FAILED ) \] ([\w/]+\.[\w/]+)", run.stdout) or [b""]
    return f"{program} {last[-1].decode()}" if run.returncode != 0 else ""


def trace(program: str) -> Path:
    """Runs a program without a mutant, unless it is unchanged. Returns the file of mutant_switch.cpp."""
    digest = hashlib.sha256((COPY / program).read_bytes() + PROGRAMS[program].encode()).hexdigest()[:16]
    path = COPY / f"{program}.{digest}.reached"
    if not path.exists():
        if failure := failure_of(program, PROGRAMS[program], 3600, TROUPE_REACHED=f"{path}.part"):
            sys.exit(f"{failure} fails without a mutant")
        Path(f"{path}.part").rename(path)
    return path


def killer_of(mutant: Mutant, cases: list[Case]) -> str:
    batches = defaultdict(list)
    for case in sorted(cases):
        batches[len(str(case.milliseconds // 3)), case.program].append(case)
    for (_, program), batch in batches.items():
        seconds = PATIENCE * (5 + 4 * sum(case.milliseconds for case in batch) / 1000)
        pattern = ":".join(case.name for case in batch)
        if failure := failure_of(program, pattern, seconds, TROUPE_MUTANT=str(mutant.number)):
            if also := failure_of(program, pattern, seconds):
                sys.exit(f"{also} also fails or times out without a mutant")
            return failure
    return ""


def read_equivalents(mutants: list[Mutant]) -> set[str]:
    lines = Path(__file__).with_name("equivalent_mutants.txt").read_text().splitlines()
    names = {line for line in lines if line and not line.startswith("#")}
    for name in sorted(names - {mutant.name for mutant in mutants}):
        print(f"equivalent_mutants.txt names a mutant that no longer exists: {name}")
    return names


def main() -> int:
    parser = argparse.ArgumentParser(prog="test/run mutants", description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--skip", type=int, default=0, help="leave out this many mutants at the start of the order")
    parser.add_argument("--count", type=int, default=100, help="the size of the sample (default: 100)")
    parser.add_argument("--only", default="", metavar="TEXT", help="of the sample, the names that contain this")
    parser.add_argument("--again", action="store_true", help="of the sample, the ones that survived their last run")
    parser.add_argument("--quick", action="store_true", help="leave out the test cases that take 30 ms or longer")
    options = parser.parse_args()
    COPY.mkdir(parents=True, exist_ok=True)
    print("waiting for other runs, building, and finding the tests that reach each mutant", flush=True)
    fcntl.flock(os.open(COPY, os.O_RDONLY), fcntl.LOCK_EX)
    mutants = instrument()
    equivalents = read_equivalents(mutants)
    order = sorted(mutants, key=lambda mutant: hashlib.sha256(f"{options.seed} {mutant.name}".encode()).digest())
    sample = [x for x in order[options.skip : options.skip + options.count] if options.only in x.name]
    survivors = set(SURVIVORS.read_text().splitlines()) if SURVIVORS.exists() else set()
    sample = [mutant for mutant in sample if mutant.name in survivors or not options.again]
    if not sample or min(options.skip, options.count) < 0:
        parser.error(f"these options select none of the {len(mutants)} mutants; --seed, --skip and --count come first")
    reaching = defaultdict(list)

    def judge(mutant: Mutant) -> str:
        killer = "" if mutant.name in equivalents else killer_of(mutant, reaching[mutant.number])
        verdict = "killed" if killer else "equivalent" if mutant.name in equivalents else "survived"
        detail = killer or f"reached by {len(reaching[mutant.number])} cases"
        print(f"{verdict:10} {mutant.name}  (line {mutant.line}, {detail})\n", end="", flush=True)
        (survivors.add if verdict == "survived" else survivors.discard)(mutant.name)
        return verdict

    with ThreadPoolExecutor(JOBS) as pool:
        build(pool)
        for program, path in zip(PROGRAMS, pool.map(trace, PROGRAMS), strict=True):
            for name, milliseconds, *numbers in map(str.split, path.read_text().splitlines()):
                for number in [] if options.quick and int(milliseconds) >= 30 else numbers:
                    reaching[int(number)].append(Case(int(milliseconds), program, name))
        try:
            counts = Counter(pool.map(judge, sample))
        finally:
            SURVIVORS.write_text("\n".join(sorted(survivors)))
    verdicts = ", ".join(f"{counts[verdict]} {verdict}" for verdict in ("killed", "equivalent", "survived"))
    print(f"{len(sample)} of {len(mutants)} mutants: {verdicts}")
    if options.again or options.quick or options.only:
        print("this is no score: --again, --only and --quick leave out mutants or tests")
        return 0
    return 1 if counts["survived"] * 10 > len(sample) else 0


if __name__ == "__main__":
    sys.exit(main())
