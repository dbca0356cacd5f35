"""commands.md, from the help of troupectl."""

import re
import textwrap
from collections.abc import Iterator

from man_pages import entry, help_of

from .markdown import code, fenced, link, prose, table

INTRODUCTION = """\
Every command takes the [global flags](#global-flags), and a flag is shown with its default.
[troupectl](../operate/troupectl.md) has worked examples and the exit codes, and
[Setup](setup.md#differences-from-etcdctl) the differences from etcdctl."""


def entries(text: str, pattern: str) -> dict[str, str]:
    """The lines of two columns whose first column matches."""
    return {found["term"]: prose(found["text"]) for found in map(entry, text.splitlines())
            if found and re.fullmatch(pattern, found["term"])}


def flag_table(text: str) -> str:
    return table(["flag", "meaning"], ([code(flag), meaning] for flag, meaning in entries(text, "-.*").items()
                                       if not flag.startswith("-h,")))


def page(troupectl: str) -> Iterator[str]:
    commands = dict(sorted(entries(help_of([troupectl], ""), "(?!help$)[a-z][a-z -]*").items()))
    yield from ["# troupectl commands", INTRODUCTION]
    yield table(["command", "purpose"], ([link(code(name), name), summary] for name, summary in commands.items()))
    for name, summary in commands.items():
        parts = re.split(r"(?m)^([A-Z][A-Z ]+):\n", help_of([troupectl], name))
        sections = dict(zip(parts[1::2], (textwrap.dedent(text).strip("\n") for text in parts[2::2]), strict=True))
        yield from [f"## {name}", f"{summary}."]
        yield fenced("text", "\n\n".join(sections[title] for title in ("USAGE", "DESCRIPTION") if title in sections))
        yield flag_table(textwrap.indent(sections.get("OPTIONS", ""), " "))
        if "EXAMPLES" in sections:
            yield from ["Examples:", fenced("sh", sections["EXAMPLES"])]
    yield from ["## Global flags", flag_table(help_of([troupectl], "get").partition("GLOBAL OPTIONS:")[2])]
