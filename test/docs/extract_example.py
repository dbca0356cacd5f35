"""Copies the C++ block that starts with `// NAME` out of a page. Usage: extract_example.py PAGE DIRECTORY/NAME

Without such a block, applies the page's diff block that produces NAME. Its hunks have no line numbers.
An unchanged file keeps its time stamp, so editing the page's prose recompiles nothing.
"""

import pathlib
import re
import sys


def source_of(page: str, name: str) -> str:
    if block := re.search(rf"(?ms)^```cpp\n(// {re.escape(name)}\n.*?)^```", page):
        return block[1]
    diff = re.search(rf"(?ms)^```diff\n--- (\S+)\n\+\+\+ {re.escape(name)}\n@@\n(.*?)^```", page)
    if diff is None:
        sys.exit(f"the page has no cpp block that starts with '// {name}', and no diff block for it")
    source = source_of(page, diff[1])
    for hunk in diff[2].split("@@\n"):
        old, new = ("".join(line[1:] for line in hunk.splitlines(keepends=True) if line[0] != mark) for mark in "+-")
        if source.count(old) != 1:
            sys.exit(f"this hunk does not apply to {diff[1]}:\n{hunk}")
        source = source.replace(old, new)
    return source


def main(page: pathlib.Path, target: pathlib.Path) -> None:
    source = source_of(page.read_text(), target.name)
    if not target.exists() or target.read_text() != source:
        target.write_text(source)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
