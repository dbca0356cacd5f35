"""Runs clang-tidy on batches of files, and caches the files that pass.

Most of clang-tidy's time goes into the headers of CAF, protobuf and GoogleTest. A batch is one generated
translation unit that includes many sources and headers, and so pays that cost once. Files whose local names
clash are moved to another batch: findings are taken only from a batch that compiles.
"""

import hashlib
import json
import math
import re
import shlex
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

import tools

COMPILE_COMMANDS = Path("build/release/compile_commands.json")
CONFIG = Path(".clang-tidy")
# Fewer files are not worth a second process; more need too much memory.
MIN_BATCH_FILES = 8
MAX_BATCH_FILES = 80
CACHE_LIFETIME_SECONDS = 30 * 24 * 3600
DIAGNOSTIC = re.compile(r"^(.+?):\d+:\d+: (warning|error|fatal error|note): .*$", re.MULTILINE)


@dataclass
class BatchResult:
    checked: list[Path] = field(default_factory=list)
    # Files that need another batch.
    deferred: list[Path] = field(default_factory=list)
    # The text of each finding, with its notes, and the file it is in.
    findings: dict[str, Path] = field(default_factory=dict)


def run(command: list[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, errors="replace")


def compiler_flags() -> list[str]:
    """Returns the union of the build's language standard, macros and include directories.

    One set of flags lets any files share a batch, and covers headers and the sources inside unity files, which
    have no compile command. GCC's precompiled headers are left out: clang cannot read them, and their
    `#pragma GCC system_header` would hide the findings in every header they include.
    """
    if not COMPILE_COMMANDS.exists():
        raise tools.SetupError(f"{COMPILE_COMMANDS} not found; configure and build first, as ./test/run does")
    flags: dict[str, str] = {}
    for entry in json.loads(COMPILE_COMMANDS.read_text()):
        if entry["file"].endswith(".c"):
            continue
        words = iter(shlex.split(entry["command"]))
        for word in words:
            flag = word + next(words) if word == "-isystem" else word
            if flag.startswith(("-D", "-I", "-isystem", "-std=", "-pthread")):
                # A macro that has several values keeps the first.
                flags.setdefault(flag.partition("=")[0], flag)
    # Compiler warnings are the build's job.
    return [*flags.values(), "-w", "-xc++"]


def diagnostics(output: str) -> list[tuple[Path, str, str]]:
    """Returns the file, severity and line of text of each diagnostic."""
    return [(Path(match[1]).resolve(), match[2], match[0]) for match in DIAGNOSTIC.finditer(output)]


class Tidy:
    """Checks `files`, given as absolute paths. Findings in other files are dropped."""

    def __init__(self, files: list[Path], scratch: Path) -> None:
        self.files = files
        self.scratch = scratch
        self.clang_tidy = [tools.find("clang-tidy-19"), f"--config-file={CONFIG}"]
        self.compiler = [tools.find("clang++-19", "clang-tools-19"), *compiler_flags()]
        verified = run([*self.clang_tidy, "--verify-config"])
        if verified.returncode != 0:
            raise tools.SetupError(f"{CONFIG} is invalid:\n{verified.stderr}")

    def dependencies(self) -> dict[Path, list[Path]]:
        """Returns each file's transitive includes and itself. A file with a missing include has no entry."""
        database = self.scratch / "scan.json"
        commands = [
            {"directory": str(Path.cwd()), "file": str(path), "arguments": [*self.compiler, "-c", str(path)]}
            for path in self.files
        ]
        database.write_text(json.dumps(commands))
        scanner = tools.find("clang-scan-deps-19", "clang-tools-19")
        scan = run([scanner, f"--compilation-database={database}", "--format=experimental-full"])
        if not scan.stdout:
            raise tools.SetupError(f"clang-scan-deps failed:\n{scan.stderr}")
        resolve = cache(lambda name: Path(name).resolve())
        return {
            Path(command["input-file"]): [resolve(name) for name in command["file-deps"]]
            for unit in json.loads(scan.stdout)["translation-units"]
            for command in unit["commands"]
        }

    def cache_keys(self, dependencies: dict[Path, list[Path]]) -> dict[Path, str]:
        """Hashes everything that a file's result depends on, except for the location of the source tree."""
        root = str(Path.cwd())

        @cache
        def fingerprint(path: Path) -> str:
            return f"{str(path).replace(root, '')} {hashlib.sha256(path.read_bytes()).hexdigest()}"

        common = [fingerprint(Path(self.clang_tidy[0])), fingerprint(CONFIG), fingerprint(Path(__file__))]
        common += [flag.replace(root, "") for flag in self.compiler]
        return {
            path: hashlib.sha256("\n".join([*common, *map(fingerprint, included)]).encode()).hexdigest()
            for path, included in dependencies.items()
        }

    def translation_unit(self, batch: list[Path]) -> str:
        with tempfile.NamedTemporaryFile("w", dir=self.scratch, suffix=".cpp", delete=False) as unit:
            unit.writelines(f'#include "{path}"\n' for path in batch)
        return unit.name

    def compile_errors(self, batch: list[Path]) -> str:
        """Returns the compiler's output, or "" if the batch compiles. Much faster than clang-tidy."""
        done = run([*self.compiler, "-fsyntax-only", "-ferror-limit=0", self.translation_unit(batch)])
        return "" if done.returncode == 0 else done.stderr or f"the compiler ended with status {done.returncode}"

    def findings(self, batch: list[Path]) -> dict[str, Path]:
        options = ["--quiet", "--header-filter=.*", self.translation_unit(batch), "--", *self.compiler[1:]]
        done = run([*self.clang_tidy, *options])
        if done.returncode != 0:
            raise tools.SetupError(f"clang-tidy ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
        found: list[tuple[Path, list[str]]] = []
        for path, severity, line in diagnostics(done.stdout):
            if severity != "note":
                found.append((path, []))
            found[-1][1].append(line)
        return {"\n".join(lines): path for path, lines in found if path in self.files}

    def check_batch(self, batch: list[Path]) -> BatchResult:
        deferred: list[Path] = []
        while errors := self.compile_errors(batch):
            clashing = suspects(batch, errors)
            if own_errors := self.compile_errors(clashing[:1]):
                # A real error, not a clash. The rest of the batch is checked once it is fixed.
                text = f"{clashing[0]}: error: clang cannot compile this file alone:\n{own_errors}"
                return BatchResult(findings={text: clashing[0]})
            deferred += clashing
            batch = [path for path in batch if path not in clashing]
        return BatchResult(batch, deferred, self.findings(batch))


def suspects(batch: list[Path], errors: str) -> list[Path]:
    """Returns the files to remove from a batch that does not compile: at least one, and all only if there is one."""
    reported = diagnostics(errors)
    with_errors = {path for path, severity, _ in reported if severity != "note"}
    mentioned = {path for path, _, _ in reported}
    blamed = [path for path in batch if path in with_errors] or [path for path in batch if path in mentioned][-1:]
    return blamed if 0 < len(blamed) < len(batch) else batch[len(batch) // 2 :]


def batches(files: list[Path], jobs: int) -> list[list[Path]]:
    """Deals the files out in turn. That balances the batches and separates neighbors, which clash most often."""
    count = max(min(jobs, math.ceil(len(files) / MIN_BATCH_FILES)), math.ceil(len(files) / MAX_BATCH_FILES))
    return [files[first::count] for first in range(count)]


def cache_of_passes() -> Path:
    """Returns the directory that has an empty file for each key that passed, after deleting unused ones."""
    directory = tools.cache_directory() / "clang-tidy"
    directory.mkdir(exist_ok=True)
    for entry in directory.iterdir():
        if entry.stat().st_mtime < time.time() - CACHE_LIFETIME_SECONDS:
            entry.unlink(missing_ok=True)
    return directory


def check(files: list[Path], jobs: int) -> bool:
    """Prints the findings in `files`, and returns whether there are none."""
    if not files:
        return True
    passes = cache_of_passes()
    with tempfile.TemporaryDirectory(prefix="troupe-lint-") as scratch, ThreadPoolExecutor(jobs) as pool:
        tidy = Tidy([path.resolve() for path in files], Path(scratch))
        dependencies = tidy.dependencies()
        keys = tidy.cache_keys(dependencies)
        passed = {path for path, key in keys.items() if (passes / key).exists()}
        pending = [path for path in tidy.files if path not in passed]
        print(f"clang-tidy: {len(pending)} files to check, {len(passed)} cached", flush=True)
        findings: dict[str, Path] = {}
        while pending:
            results = list(pool.map(tidy.check_batch, batches(pending, jobs)))
            pending = [path for result in results for path in result.deferred]
            for result in results:
                findings |= result.findings
                # A finding in a header can depend on the file that includes it, as in a template.
                failed = set(result.findings.values())
                passed |= {path for path in result.checked if path in keys and failed.isdisjoint(dependencies[path])}
        # A file that was edited during the run has a new key, and is not cached.
        for path, key in tidy.cache_keys(dependencies).items():
            if path in passed and key == keys[path]:
                (passes / key).touch()
    for text in sorted(findings):
        print(text.replace(f"{Path.cwd()}/", ""))
    return not findings
