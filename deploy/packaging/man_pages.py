#!/usr/bin/env python3
"""Writes compressed man pages for one of Troupe's programs and its commands, from their --help output.

Usage: man_pages.py PROGRAM VERSION DIRECTORY [EMULATOR]
"""

import gzip
import itertools
import re
import subprocess
import sys
import textwrap
from pathlib import Path

# The commands that have a help text of their own, where these are not the ones that the program's help lists.
COMMANDS: dict[str, list[str]] = {"troupe": ["relay", "grpc-proxy start"], "troupe-lab": ["cluster"]}

HEADING = re.compile(r"[A-Z][\w ,/()-]*:")
# The start of an entry in a list of flags or commands, in each of the programs' layouts.
ENTRIES = [
    re.compile(r" +(?P<term>\S[^\t]*)\t+(?P<text>.*)"),
    re.compile(r"  (?P<term>--[\w-]+(?: '.*')?)(?P<text>)"),
    re.compile(r"  (?P<term>--[\w-]+(?: \S+)?(?: \(=[^)]*\))?) +(?P<text>[A-Z].*)"),
    re.compile(r"  (?P<term>[a-z-]+)  +(?P<text>[A-Z].*)"),
]


def escape(text: str) -> str:
    """Makes text literal for roff, and keeps hyphens and quotes in ASCII so that they can be copied."""
    special = {"\\": r"\e", "-": r"\-", "'": r"\(aq", '"': r"\(dq", "`": r"\(ga", "~": r"\(ti", "^": r"\(ha"}
    escaped = "".join(special.get(c, c if c.isascii() else rf"\[u{ord(c):04X}]") for c in text)
    return rf"\&{escaped}" if escaped.startswith(".") else escaped


def entry(line: str) -> re.Match[str] | None:
    return next(filter(None, (pattern.fullmatch(line) for pattern in ENTRIES)), None)


def indented_block(lines: list[str]) -> list[str]:
    """A list of entries becomes tagged paragraphs. Other indented text, such as an example, keeps its layout."""
    if not entry(lines[0]):
        return [".PP", ".nf", *map(escape, textwrap.dedent("\n".join(lines)).splitlines()), ".fi"]
    result = []
    for line in lines:
        if found := entry(line):
            result += [".TP", rf"\fB{escape(found['term'])}\fR"]
            line = found["text"]
        if line.strip():
            result.append(escape(line.strip()))
    return result


def body(text: str) -> list[str]:
    result = []
    for paragraph in re.split(r"\n\s*\n", text.strip()):
        for indented, group in itertools.groupby(paragraph.splitlines(), lambda line: line.startswith(" ")):
            lines = list(group)
            if indented:
                result += indented_block(lines)
                continue
            heading = lines.pop() if HEADING.fullmatch(lines[-1]) else None
            if lines:
                result += [".PP", *map(escape, lines)]
            if heading:
                result.append(f'.SH "{escape(heading[:-1].upper())}"')
    return result


def page(words: list[str], text: str, version: str, related: list[str]) -> str:
    """`words` is the program's name and the command, `text` its help, and `related` the names of other pages."""
    name = "-".join(words)
    if named := re.match(r"NAME:\n.*? - (.*)\n", text):
        summary, text = named[1], text[named.end():]
    else:
        first_sentence = re.split(r"\.\s", text)[0]
        summary = " ".join(first_sentence.removeprefix(f"{name} ").removeprefix("is ").split())
        text = f"Description:\n\n{text}"
    text = re.sub(r"(?m)^Usage: (.*)", r"Usage:\n  \1", text)
    if len(words) > 1:
        text = re.sub(r"(?m)^GLOBAL OPTIONS:\n( .*\n)+", f"GLOBAL OPTIONS:\n\nSee {words[0]}(1).\n", text)
    # groff 1.23 resets hyphenation and adjustment to HY and AD at each paragraph.
    lines = [".nr HY 0", ".ds AD l", f'.TH "{escape(name.upper())}" 1 "" "Troupe {version}" "Troupe Manual"']
    lines += [".nh", ".ad l"]
    lines += [".SH NAME", rf"{escape(name)} \- {escape(summary)}", *body(text)]
    if related:
        lines += ['.SH "SEE ALSO"', ",\n".join(f".BR {escape(other)} (1)" for other in related)]
    return "\n".join(lines) + "\n"


def help_of(program: list[str], command: str) -> str:
    # Without the caller's environment, because the programs read settings from variables.
    return subprocess.check_output([*program, *command.split(), "--help"], text=True, env={"LC_ALL": "C"})


def commands_in(text: str) -> list[str]:
    listings = re.findall(r"(?mi)^commands[\w ]*:\n((?: .*\n)+)", text)
    entries = map(entry, "".join(listings).splitlines())
    return [found["term"] for found in entries if found and found["term"] != "help"]


def write_pages(program: Path, version: str, directory: Path, emulator: list[str]) -> None:
    runner = [*emulator, str(program)]
    overview = help_of(runner, "")
    pages = {}
    for command in COMMANDS.get(program.name, commands_in(overview)):
        words = [program.name, *command.split()]
        pages["-".join(words)] = page(words, help_of(runner, command), version, [program.name])
    pages[program.name] = page([program.name], overview, version, list(pages))
    directory.mkdir(parents=True, exist_ok=True)
    for name, source in pages.items():
        (directory / f"{name}.1.gz").write_bytes(gzip.compress(source.encode(), compresslevel=9, mtime=0))


if __name__ == "__main__":
    if len(sys.argv) not in (4, 5):
        sys.exit(__doc__)
    write_pages(Path(sys.argv[1]).absolute(), sys.argv[2], Path(sys.argv[3]), sys.argv[4:])
