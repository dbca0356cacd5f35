"""Finds source files."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def source(directory: str, name: str) -> str:
    """The text of the only file with this name, at any depth."""
    (path,) = (ROOT / directory).rglob(name)
    return path.read_text()
