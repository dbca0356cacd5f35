"""cpp.md, from the public headers. It relies on their layout by clang-format instead of parsing C++."""

import re
from collections.abc import Iterator

from .markdown import code, fenced, link
from .sources import ROOT

INTRODUCTION = """\
The declarations of the [stable](../start/compatibility.md#stability-across-releases) headers, without private members,
function bodies and internal namespaces. [The C++ library](../develop/library.md) shows how to use and link them.
`<troupe/node.hpp>` includes the first three headers under `actors/`."""
OTHER_HEADERS = ("actors/node/node.hpp", "actors/node/node_config.hpp", "actors/watch/subscription.hpp",
                 "actors/watch/remote_subscription.hpp", "messages/subscription.hpp")
COMMENT = r"(?:^ *//.*\n)*"
# Each pattern is replaced in this order.
EDITS = [
    (r"^#pragma once\n|^#include [<\"](?!troupe/).*\n", ""),
    (r"^(#define .*?) *\\\n(?:.*\\\n)*.*", r"\1"),
    (r"^#include <troupe/mesh/std_inspect.hpp>\n", ""),
    (COMMENT + r"^namespace ((?:\S+::)?(?:detail|meshes|caf)) \{\n(?:.*\n)*?\} // namespace \1\n", ""),
    # Forward declarations, and the namespaces that hold nothing else.
    (COMMENT + r"^(?:template <.*>\n)?(?:class|struct) \w+;\n", ""),
    (r"^namespace \S+ \{\n+\} // namespace.*\n", ""),
    # A class starts with a private section.
    (r"^( *)(class .*\{\n)(?!\1public:)", r"\1\2\1private:\n"),
    (r"\n*^( *)(?:private|protected):\n(?:.*\n)*?(?=\1(?:public:|\};))", "\n"),
    # Function bodies end in a brace without a semicolon.
    (r"^( *)(\S.*?(?:\n\1 .*?)*?) \{\n(?:(?:\1 .*)?\n)*?\1\}$", r"\1\2;"),
    # Member initializers.
    (r"\)\s+: \w+[{(][^;]*?(?: \{\}|;)$", ");"),
    (r"\n{3,}", "\n\n"),
]


def declarations(text: str) -> str:
    for pattern, replacement in EDITS:
        text = re.sub(pattern, replacement, text, flags=re.MULTILINE)
    # Only a header that declares nothing keeps its includes.
    return re.sub(r"(?m)^#include .*\n+", "", text) if "\nnamespace " in text else text


def page() -> Iterator[str]:
    include = ROOT / "actors/include"
    paths = {str(path.relative_to(include)): path for path in sorted(include.rglob("*.hpp"), key=str)}
    paths |= {name: ROOT / name for name in OTHER_HEADERS}
    headers = {name: declarations(path.read_text()) for name, path in paths.items()}
    headers = {name: text for name, text in headers.items() if re.search(r"(?m)^(namespace|///)", text)}
    yield from ["# C++ API", INTRODUCTION, "\n".join(f"- {link(code(name), name)}" for name in headers)]
    for name, text in headers.items():
        yield from [f"## {name}", fenced("cpp", text)]
