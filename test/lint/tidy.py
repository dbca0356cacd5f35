"""Runs clang-tidy on batches of files, and caches the batches that pass.

Most of clang-tidy's time goes into parsing the headers of CAF, protobuf and GoogleTest. A batch is one generated
translation unit that includes the files of one folder, and so pays that cost once. Batches depend only on the source
tree, so neither the cache nor the number of jobs can change a verdict.
"""

import hashlib
import json
import re
import shlex
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

import tools

COMPILE_COMMANDS = Path("build/release/compile_commands.json")
CONFIG = Path(".clang-tidy")
CACHE_LIFETIME_SECONDS = 30 * 24 * 3600
DIAGNOSTIC = re.compile(r"^(.+?):\d+:\d+: (warning|error|fatal error|note): .*$", re.MULTILINE)
FORWARD_DECLARATION = re.compile(r"\s*(class|struct) \w*[A-Z]\w*;(?!.*NOLINT)")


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
        self.clang_tidy = [tools.find("clang-tidy-22"), f"--config-file={CONFIG}"]
        self.compiler = [tools.find("clang++-22", "clang-tools-22"), *compiler_flags()]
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
        scanner = tools.find("clang-scan-deps-22", "clang-tools-22")
        scan = run([scanner, f"--compilation-database={database}", "--format=experimental-full"])
        if not scan.stdout:
            raise tools.SetupError(f"clang-scan-deps failed:\n{scan.stderr}")
        resolve = cache(lambda name: Path(name).resolve())
        return {
            Path(command["input-file"]): [resolve(name) for name in command["file-deps"]]
            for unit in json.loads(scan.stdout)["translation-units"]
            for command in unit["commands"]
        }

    def cache_keys(self, groups: list[list[Path]], dependencies: dict[Path, list[Path]]) -> list[str]:
        """Hashes everything that each batch's result depends on, except for the location of the source tree."""
        checked = set(self.files)
        root = str(Path.cwd())

        @cache
        def fingerprint(path: Path) -> str:
            return f"{str(path).replace(root, '')} {path in checked} {hashlib.sha256(path.read_bytes()).hexdigest()}"

        common = [fingerprint(Path(self.clang_tidy[0])), fingerprint(CONFIG), fingerprint(Path(__file__))]
        common += [flag.replace(root, "") for flag in self.compiler]
        inputs = ([fingerprint(each) for path in batch for each in dependencies.get(path, [path])] for batch in groups)
        return [hashlib.sha256("\n".join(common + each).encode()).hexdigest() for each in inputs]

    def translation_unit(self, batch: list[Path]) -> str:
        with tempfile.NamedTemporaryFile("w", dir=self.scratch, suffix=".cpp", delete=False) as unit:
            unit.writelines(f'#include "{path}"\n' for path in batch)
        return unit.name

    def findings(self, batch: list[Path]) -> list[str]:
        """Returns the text of each finding, with its notes. A batch whose local names clash is split."""
        options = ["--quiet", "--header-filter=.*", self.translation_unit(batch), "--", *self.compiler[1:]]
        done = run([*self.clang_tidy, *options, "-ferror-limit=0"])
        if "[clang-diagnostic-error]" in done.stdout:
            if len(batch) == 1:
                return [f"{batch[0]}: error: clang cannot compile this file alone:\n{done.stdout}"]
            clashing = suspects(batch, done.stdout)
            return self.findings(clashing) + self.findings([path for path in batch if path not in clashing])
        if done.returncode != 0:
            raise tools.SetupError(f"clang-tidy ended with status {done.returncode}:\n{done.stdout}{done.stderr}")
        found: list[tuple[Path, list[str]]] = []
        for path, severity, line in diagnostics(done.stdout):
            if severity != "note":
                found.append((path, []))
            found[-1][1].append(line)
        return ["\n".join(lines) for path, lines in found if path in self.files]


def suspects(batch: list[Path], errors: str) -> list[Path]:
    """Returns the files to remove from a batch that does not compile: at least one, but not all."""
    with_errors = {path for path, severity, _ in diagnostics(errors) if "error" in severity}
    blamed = [path for path in batch if path in with_errors]
    return blamed if 0 < len(blamed) < len(batch) else batch[len(batch) // 2 :]


def batches(files: list[Path]) -> list[list[Path]]:
    """Groups the files by folder, such as storage, actors/api or test/actors/api. The largest batch comes first.
    A file with a program's entry point is a batch of its own.
    """
    folders: dict[str, list[Path]] = {}
    for path in files:
        folder = re.match(r"(test/)?(actors/|apps/)?[^/]+/", str(path))
        is_program = re.search(rb"\bint (main|LLVMFuzzerTestOneInput)\(", path.read_bytes())
        folders.setdefault(str(path) if is_program else folder[0] if folder else "", []).append(path.resolve())
    return sorted(folders.values(), key=len, reverse=True)


def forward_declarations(files: list[Path]) -> list[str]:
    """The naming check sees only a type's first declaration, so it misses these if another file of the batch has
    already included the library's header.
    """
    return [
        f"{path}:{number}: include the header of this type, or add NOLINT(readability-identifier-naming) to the line"
        for path in files
        for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1)
        if FORWARD_DECLARATION.match(line)
    ]


def cache_of_passes() -> Path:
    """Returns the directory that has an empty file for each key that passed, after deleting unused ones."""
    directory = tools.cache_directory() / "clang-tidy"
    directory.mkdir(exist_ok=True)
    for entry in directory.iterdir():
        if entry.stat().st_mtime < time.time() - CACHE_LIFETIME_SECONDS:
            entry.unlink(missing_ok=True)
    return directory


def check(files: list[Path], jobs: int, follows_includes: bool) -> bool:
    """Prints the findings in `files`, and returns whether there are none. With `follows_includes`, a cached pass also
    ends with a change of a header that the batch includes.
    """
    if not files:
        return True
    passes = cache_of_passes()
    with tempfile.TemporaryDirectory(prefix="troupe-lint-") as scratch, ThreadPoolExecutor(jobs) as pool:
        tidy = Tidy([path.resolve() for path in files], Path(scratch))
        groups, dependencies = batches(files), tidy.dependencies() if follows_includes else {}
        keys = tidy.cache_keys(groups, dependencies)
        pending = {key: batch for key, batch in zip(keys, groups, strict=True) if not (passes / key).exists()}
        count = sum(map(len, pending.values()))
        print(f"clang-tidy: {count} files to check, {len(files) - count} cached", flush=True)
        for key in set(keys) - set(pending):
            (passes / key).touch()

        def check_batch(key: str) -> list[str]:
            """Caches a pass at once, so that an interrupted run keeps its work."""
            found = tidy.findings(pending[key])
            # A batch that was edited during the run has a new key, and is not cached.
            if not found and tidy.cache_keys([pending[key]], dependencies) == [key]:
                (passes / key).touch()
            return found

        findings = set(forward_declarations(files)).union(*pool.map(check_batch, pending))
    for text in sorted(findings):
        print(text.replace(f"{Path.cwd()}/", ""))
    return not findings
