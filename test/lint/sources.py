"""Lists the files to check. Paths are relative to the current directory, the root of the source tree."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tools import SetupError

EXEMPT_LIST = Path("test/lint/exempt.txt")
LAST_RELEASE = Path("test/lint/last_release.txt")
BENCHMARKS = Path("test/bench")
LANGUAGES = {
    **dict.fromkeys((".cpp", ".hpp", ".cc", ".cxx"), "c++"),
    **dict.fromkeys((".c", ".h"), "c"),
    **dict.fromkeys((".sh", ".bash"), "shell"),
    ".js": "javascript",
    ".py": "python",
    ".ts": "typescript",
}


def language_of(path: Path) -> str | None:
    """Decides by the suffix, or else by the #! line."""
    if path.suffix in LANGUAGES:
        return LANGUAGES[path.suffix]
    with path.open("rb") as file:
        line = file.readline(200)
    if re.match(rb"#!.*\bpython", line):
        return "python"
    return "shell" if re.match(rb"#!.*\b(ba|da)?sh\b", line) else None


def is_generated(directory: Path) -> bool:
    """True for git's directory, build trees and virtual environments."""
    markers = ("CMakeCache.txt", "pyvenv.cfg")
    return directory in (Path(".git"), Path("build")) or any((directory / name).exists() for name in markers)


def all_files() -> Iterator[Path]:
    """Walks the tree instead of asking git, so that a source archive can be checked too."""
    for parent, directories, names in os.walk("."):
        directories[:] = [name for name in directories if not is_generated(Path(parent, name))]
        yield from (path for name in names if (path := Path(parent, name)).is_file())


def exempt_files() -> set[Path]:
    exempt = {Path(line) for line in EXEMPT_LIST.read_text().splitlines() if line and not line.startswith("#")}
    if missing := sorted(str(path) for path in exempt if not path.is_file()):
        raise SetupError(f"{EXEMPT_LIST} lists files that do not exist; update or remove: {', '.join(missing)}")
    return exempt


def checked_files() -> dict[str, list[Path]]:
    """Returns the files that are not exempt, sorted, by language."""
    result: dict[str, list[Path]] = {language: [] for language in LANGUAGES.values()}
    for path in sorted(set(all_files()) - exempt_files()):
        if language := language_of(path):
            result[language].append(path)
    return result


def changed_among(files: list[Path]) -> list[Path]:
    """Returns the files that differ from the commit in LAST_RELEASE. Returns all of them if git cannot tell, as in a
    source archive or a shallow clone, or if the checks have changed.
    """
    if not LAST_RELEASE.exists() or not shutil.which("git"):
        return files
    commit = LAST_RELEASE.read_text().split()[-1]

    def paths(*arguments: str) -> set[Path]:
        listed = subprocess.run(["git", *arguments], capture_output=True, text=True, check=True).stdout
        return set(map(Path, listed.split("\0")))

    try:
        unchanged = paths("ls-tree", "-rz", "--name-only", commit)
        unchanged -= paths("diff", "-z", "--name-only", "--no-renames", "--relative", commit, "--")
    except subprocess.CalledProcessError:
        return files
    return [path for path in files if path not in unchanged] if Path(".clang-tidy") in unchanged else files


def is_test(path: Path) -> bool:
    """Everything under test/ is test code, except for the linter and the benchmarks."""
    is_tool = path.parent in (EXEMPT_LIST.parent, BENCHMARKS) and not path.stem.endswith("_test")
    return path.is_relative_to("test") and not is_tool
