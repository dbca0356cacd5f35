"""Checks that every numbered citation in the sources resolves to a page of the manual.

`DESIGN N` needs a heading with that number in docs/internals/design.md. Every other document needs a section of
its name in docs/internals/references.md, with a table row for each cited number and for no other.

Usage: citations_test.py ROOT
"""

import pathlib
import re
import sys
import tempfile
import unittest

SOURCES = ("actors", "apps", "deploy", "messages", "storage", "test")
NUMBER = r"(?:figure )?\d+(?:\.\d+)*"
NUMBERS = rf"{NUMBER}(?:(?:, and |, | and | to |-){NUMBER})*"
DOCUMENT = r"(?-i:DESIGN)|checklist|paper|thesis|etcd-(?:semantics|cli|observability)"
CITATIONS = [
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        rf"\b(?P<document>{DOCUMENT})(?:\.md)? (?P<numbers>{NUMBERS})",
        # In the name of a test.
        r"_(?P<document>checklist)_(?P<numbers>\d+(?:_\d+)*)",
        rf"\bsections? (?P<numbers>{NUMBERS}) of (?P<document>etcd's API)",
        # A whole document.
        r"\b(?P<document>etcd-[\w-]+)\.(?:md|tsv)\b(?P<numbers>)",
    )
]
ALIASES = {"etcd's api": "etcd-semantics"}
COMMENT_BREAK = re.compile(r"[ \t]*\n[ \t]*(?:///?|#)?[ \t]*")


def expand(numbers):
    """Returns the single numbers of a list such as "1-3, 5.2 and figure 8"; [""] for an empty one."""
    result = []
    for item in re.split(r", and |, | and |_", numbers.lower()):
        span = re.fullmatch(r"(\d+)(?:-| to )(\d+)", item)
        result += map(str, range(int(span[1]), int(span[2]) + 1)) if span else [item]
    return result


def citations_in(text):
    """Returns the (document, number) pairs that a text cites. The number of a whole document is ""."""
    text = COMMENT_BREAK.sub(" ", text)
    return {
        (ALIASES.get(match["document"].lower(), match["document"].lower()), number)
        for pattern in CITATIONS
        for match in pattern.finditer(text)
        for number in expand(match["numbers"])
    }


def cited(root):
    """Maps each (document, number) that the sources cite to one file that cites it."""
    result = {}
    for directory in SOURCES:
        for file in sorted((root / directory).rglob("*")):
            if file.is_file() and file.suffix != ".pyc" and file.name != pathlib.Path(__file__).name:
                for citation in citations_in(file.read_text(errors="replace")):
                    result.setdefault(citation, file.relative_to(root))
    return result


def design_sections(root):
    headings = re.findall(r"^#+ (\d+(?:\.\d+)*)\.? ", (root / "docs/internals/design.md").read_text(), re.MULTILINE)
    return {("design", number) for number in headings}


def reference_entries(root):
    """Returns the (document, number) of each row that has a text, and (document, "") for each section."""
    result = set()
    for section in re.split(r"^## ", (root / "docs/internals/references.md").read_text(), flags=re.MULTILINE)[1:]:
        document = section.split()[0].removesuffix(".tsv")
        rows = re.findall(rf"^\| ({NUMBER}) \| [^|\s]", section, re.MULTILINE)
        result |= {(document, number) for number in ["", *rows]}
    return result


def problems(root):
    citations = cited(root)
    entries = reference_entries(root)
    used = citations.keys() | {(document, "") for document, _ in citations}
    unresolved = citations.keys() - entries - design_sections(root)
    return [f"{citations[key]}: {' '.join(key).strip()} does not resolve" for key in sorted(unresolved)] + [
        f"docs/internals/references.md: {' '.join(key).strip()} is not cited" for key in sorted(entries - used)
    ]


class ThisTree(unittest.TestCase):
    maxDiff = None

    def test_citations_and_entries_match(self):
        self.assertEqual(problems(ROOT), [])

    def test_finds_the_sources(self):
        self.assertLessEqual({"design", "checklist", "etcd-semantics"}, {document for document, _ in cited(ROOT)})


class Spellings(unittest.TestCase):
    def test_reads_every_spelling(self):
        for text, document, numbers in [
            ("(DESIGN 6.1, format.md)", "design", ["6.1"]),
            ("Checklist 36.", "checklist", ["36"]),
            ("(checklist 1-3, 28)", "checklist", ["1", "2", "3", "28"]),
            ("(checklist 69 to 71)", "checklist", ["69", "70", "71"]),
            ("(checklist 45,\n/// 46).", "checklist", ["45", "46"]),
            ("TEST(joining, is_refused_checklist_32_35) {", "checklist", ["32", "35"]),
            ("(etcd-semantics\n  /// 13).", "etcd-semantics", ["13"]),
            ("etcd-semantics 2 and 14: since 3.6", "etcd-semantics", ["2", "14"]),
            ("Sections 2 to 4 of etcd's API", "etcd-semantics", ["2", "3", "4"]),
            ("(etcd-cli.md 6, defrag)", "etcd-cli", ["", "6"]),
            ("etcd-rpc.tsv: fields since 3.6", "etcd-rpc", [""]),
            ("(paper 5.1, and figure 2)", "paper", ["5.1", "figure 2"]),
        ]:
            with self.subTest(text):
                self.assertEqual(citations_in(text), {(document, number) for number in numbers})

    def test_ignores_ordinary_words(self):
        self.assertEqual(citations_in("by design 3 members; a hypothesis 2; the etcd-client 3.4 package"), set())


class CanFail(unittest.TestCase):
    def problems_of(self, comment, references="## checklist\n\n| 7 | The commit index never decreases. |\n"):
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            files = {"actors/a.hpp": comment, "docs/internals/design.md": "## 5. Actors\n",
                     "docs/internals/references.md": references}
            for name, text in files.items():
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text(text)
            return problems(root)

    def test_accepts_a_consistent_tree(self):
        self.assertEqual(self.problems_of("// DESIGN 5, checklist 7"), [])

    def test_reports_a_missing_design_section(self):
        self.assertEqual(self.problems_of("// DESIGN 5.1, checklist 7"), ["actors/a.hpp: design 5.1 does not resolve"])

    def test_reports_a_missing_entry(self):
        self.assertEqual(self.problems_of("// checklist 7-8"), ["actors/a.hpp: checklist 8 does not resolve"])

    def test_reports_an_entry_without_text(self):
        self.assertEqual(
            self.problems_of("// checklist 7", "## checklist\n\n| 7 | |\n"),
            ["actors/a.hpp: checklist 7 does not resolve"],
        )

    def test_reports_an_unknown_document(self):
        self.assertEqual(self.problems_of("// checklist 7, etcd-v2.md"), ["actors/a.hpp: etcd-v2 does not resolve"])

    def test_reports_an_uncited_entry(self):
        self.assertEqual(
            self.problems_of("// DESIGN 5"),
            ["docs/internals/references.md: checklist is not cited",
             "docs/internals/references.md: checklist 7 is not cited"],
        )


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
