"""Reads a Callgrind profile and sums it up by component."""

import pathlib
import re
from collections import Counter
from typing import NamedTuple

# The first pattern that matches a function's name or its object file decides. Templates are compiled into the server,
# so their names matter too.
COMPONENTS = {
    "RocksDB": r"^rocksdb::|/librocksdb",
    "CAF": r"^caf::|/libcaf",
    "Protobuf": r"^(google::protobuf|etcdserverpb|mvccpb)::|/libprotobuf",
    "nghttp2": r"/libnghttp2",
    "OpenSSL": r"/lib(ssl|crypto)\.",
    "allocator": r"/libjemalloc",
    "Troupe: service": r"^troupe::(service|read|auth|metrics)::",
    "Troupe: Raft and peers": r"^troupe::(raft|peer)::",
    "Troupe: applier and store": r"^troupe::(apply|mvcc|storage|watch)::",
    "Troupe: inline execution": r"^troupe::inlining::",
    "Troupe: edge and other": r"^troupe::",
    "C and C++ libraries": r"",
}
ALLOCATION = re.compile(r"(malloc|calloc|realloc|posix_memalign|aligned_alloc)$|operator new")
CLOCK_READ = re.compile(r"(clock_gettime|gettimeofday|time)(@|$)")
MESSAGE = re.compile(r"(caf::scheduled_actor|troupe::watch::compact_actor)::enqueue\(")
PRELOADED = "stopped_clock"


class Function(NamedTuple):
    name: str
    file: str

    def component(self) -> str:
        # A template's name starts with its return type.
        name, nested = self.name.replace("(anonymous namespace)", "anonymous"), 1
        while nested:
            name, nested = re.subn(r"<[^<>]*>", "", name)
        name = name.split("(")[0].split(" ")[-1]
        return next(key for key, regex in COMPONENTS.items() if re.search(regex, f"{name} {self.file}"))


def read(path: pathlib.Path) -> tuple[dict[Function, Counter[str]], Counter[tuple[Function, Function]]]:
    """Returns each function's own events, and the number of calls by caller and callee.

    The profile must have been written with --compress-strings=no.
    """
    events: dict[Function, Counter[str]] = {}
    calls: Counter[tuple[Function, Function]] = Counter()
    fields: dict[str, str] = {}
    names: list[str] = []
    with path.open(errors="replace") as lines:
        for line in lines:
            if line.startswith("events:"):
                names = line.split()[1:]
            elif field := re.match(r"(\w+)=(.*)", line):
                fields[field[1]] = field[2]
            elif line[0] in "0123456789+-*":
                function = Function(fields["fn"], fields["ob"])
                if "calls" in fields:  # then the line has the inclusive cost of those calls
                    callee = Function(fields["cfn"], fields.pop("cob", fields["ob"]))
                    calls[function, callee] += int(fields.pop("calls").split()[0])
                else:
                    # Trailing zeros are omitted.
                    costs = dict(zip(names, map(int, line.split()[1:]), strict=False))
                    events.setdefault(function, Counter()).update(costs)
    return events, calls


def totals(path: pathlib.Path) -> Counter[str]:
    """Returns the figures of call_cost's table."""
    events, calls = read(path)
    result: Counter[str] = Counter()
    for function, own in events.items():
        if PRELOADED in function.file:
            continue
        result.update({"instructions": own["Ir"], function.component(): own["Ir"], "system calls": own["sysCount"]})
        result["instruction cache misses"] += own["I1mr"]
    for (caller, callee), count in calls.items():
        for figure, regex in ("actor messages", MESSAGE), ("allocations", ALLOCATION), ("clock reads", CLOCK_READ):
            if regex.match(callee.name) and not regex.match(caller.name):
                result[figure] += count
        # Outside Valgrind, reading the clock needs no system call.
        if callee.name.startswith("syscall") and PRELOADED in caller.file:
            result["system calls"] -= count
    return result
