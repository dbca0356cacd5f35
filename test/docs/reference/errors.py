"""errors.md, from the server's status table."""

import re
from collections.abc import Iterator

from .markdown import code
from .sources import source

INTRODUCTION = """\
The errors of the [API](api.md), by gRPC code. etcd's clients recognize an error by its exact message. The JSON routes
return the same code and message, with the HTTP status in the heading. Some calls replace the message with a more
specific one.

A write that fails with `request timed out`, or whose deadline or connection ends, may still be applied; see
[Guarantees](../start/guarantees.md). On watch, keep-alive and observe streams, `too many requests` has the code
`UNAVAILABLE`, so that clients retry."""
LITERAL = r'R"\((.*?)\)"|"(.*?)"'


def page() -> Iterator[str]:
    text = source("actors", "status_table.cpp")
    rows = re.findall(r"(?s)\{errc::\w+,\s*(\w+),(.*?)\},\n", text)
    yield from ["# Errors", INTRODUCTION]
    for name, number in re.findall(r"(?m)^  (\w+) = ([1-9]\d*),$", source("actors", "status_table.hpp")):
        messages = sorted("".join(raw + plain for raw, plain in re.findall(LITERAL, literals))
                          for row_code, literals in rows if row_code == name)
        if messages:
            (http_status,) = re.findall(rf"case grpc_code::{name}:\D*(\d+);", text)
            yield f"## {name.upper().replace('CANCELED', 'CANCELLED')} (code {number}, HTTP {http_status})"
            yield "\n".join(f"- {code(message)}" for message in messages)
