"""Checks the Markdown files: links, the README's length, the index, and the RPC table. Usage: pages_test.py ROOT"""

import collections
import pathlib
import re
import sys
import tempfile
import unittest

MAX_README_LINES = 160
SOURCE_DIRECTORIES = ("actors", "apps", "deploy", "docs", "messages", "storage", "test")


def prose(page):
    """The text of a page without its code blocks."""
    return re.sub(r"(?ms)^ *```.*?^ *```", "", page.read_text())


def anchors(page):
    """The anchors that GitHub gives to the headings of a page."""
    seen = collections.Counter()
    for heading in re.findall(r"(?m)^#+ (.*)$", prose(page)):
        name = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{name}-{seen[name]}" if seen[name] else name
        seen[name] += 1


def relative_links(page):
    targets = re.findall(r"\]\(([^)\s]+)", re.sub(r"`[^`]*`", "", prose(page)))
    return [target for target in targets if not re.match(r"\w+:", target)]


def broken_links(page):
    for link in relative_links(page):
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
            yield link


def documented_rpcs():
    """{(service, method)}, from the headings in docs/reference/api.md."""
    return set(re.findall(r"(?m)^### ([\w.]+)/(\w+)$", (ROOT / "docs/reference/api.md").read_text()))


def served_rpcs():
    """The same, from the server's table, without the internal methods of the package troupe."""
    methods = (ROOT / "messages/rpc_table.cpp").read_text()
    return set(re.findall(r'\{\w+,\s*"(?!troupe\.)([\w.]+)",\s*"(\w+)"', methods))


class Pages(unittest.TestCase):
    maxDiff = None

    def test_relative_links_and_anchors_resolve(self):
        pages = [*ROOT.glob("*.md"), *(page for name in SOURCE_DIRECTORIES for page in (ROOT / name).rglob("*.md"))]
        self.assertIn(ROOT / "storage/format.md", pages)
        self.assertEqual([f"{page.relative_to(ROOT)}: {link}" for page in pages for link in broken_links(page)], [])

    def test_link_check_reports_missing_files_and_anchors(self):
        with tempfile.TemporaryDirectory() as directory:
            page = pathlib.Path(directory) / "a.md"
            page.write_text(
                "# The `log`, 2\n```\n# code\n[x](in-code.md)\n```\n"
                "[ok](a.md#the-log-2) [`b`](b.md) [c](#code) [web](https://etcd.io)\n"
            )
            self.assertEqual(list(broken_links(page)), ["b.md", "#code"])

    def test_readme_is_short(self):
        self.assertLessEqual(len((ROOT / "README.md").read_text().splitlines()), MAX_README_LINES)

    def test_index_links_every_page(self):
        pages = {str(page.relative_to(ROOT / "docs")) for page in ROOT.glob("docs/*/*.md")}
        self.assertEqual(pages - set(relative_links(ROOT / "docs/README.md")), set())

    def test_installed_manual_links_only_to_installed_files(self):
        installed = {*ROOT.glob("*.md"), ROOT / "LICENSE", ROOT / "NOTICE", ROOT / "storage/format.md",
                     *ROOT.glob("docs/**/*")}
        self.assertEqual([f"{page.relative_to(ROOT)}: {link}" for page in installed if page.suffix == ".md"
                          for link in relative_links(page)
                          if link[0] != "#" and (page.parent / link.partition("#")[0]).resolve() not in installed], [])

    def test_rpc_table_matches_the_server(self):
        served = served_rpcs()
        self.assertGreater(len(served), 45)
        self.assertEqual(documented_rpcs(), served)


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
