"""Markdown syntax. Each page is a sequence of blocks, which starts with its title."""

import re
from collections.abc import Iterable, Sequence


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def prose(text: str) -> str:
    """Puts a comment or help text on one line, and escapes markup outside of its `code` spans."""
    return re.sub(r"`[^`]*`|[*<\[$\\]", lambda found: found[0] if found[0][1:] else rf"\{found[0]}",
                  " ".join(text.split()))


def link(text: str, heading: str) -> str:
    """A link to a heading of the same page."""
    anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
    return f"[{text}](#{anchor})"


def fenced(language: str, text: str) -> str:
    return f"```{language}\n{text.strip()}\n```"


def table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Returns nothing if there are no rows."""
    lines = ["|" + "".join(f" {cell}".replace("|", r"\|").rstrip() + " |" for cell in row)
             for row in [columns, ["---"] * len(columns), *rows]]
    return "\n".join(lines) if lines[2:] else ""
