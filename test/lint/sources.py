"""Lists the files to check. Paths are relative to the current directory, the root of the source tree."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

from tools import SetupError

EXEMPT_LIST = Path("test/lint/exempt.txt")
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


def is_test(path: Path) -> bool:
    """Everything under test/ is test code, except for the linter itself."""
    return path.is_relative_to("test") and (path.parent != EXEMPT_LIST.parent or path.stem.endswith("_test"))
