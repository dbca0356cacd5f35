"""Turns the results of compare_etcd into Markdown.

The results are {"setup": {...}, "rows": {name: {"title": ..., "samples": [ours, theirs]}}}, as in the JSON file.
Each side is a list with one sample per round, and setup["servers"] describes the two sides. A row of lone puts also
has "floor", with the samples of put_floor, and a row of the README may have "plain", with those of the plain build.
"""

import math
import statistics
from typing import Any

Results = dict[str, Any]

NONE = "–"
# Latencies that only some rows have.
DETAILS = {
    "pod_p99_us": "read or write of a pod, p99",
    "paged_list_us": "paged list of all pods, median",
    "streamed_list_us": "`RangeStream` of all pods, median",
    "count_us": "count of all pods, median",
}
# The README's table: (text, row, figure, unit).
HEADLINES = (
    ("durable puts per second, 1,000 requests in flight", "put-1000", "rate", 1),
    ("durable puts per second, one client", "put-1", "rate", 1),
    ("linearizable gets per second, one client", "get-1", "rate", 1),
    ("lists per second of 500 keys with 30 old versions each", "list-500-aged", "rate", 1),
    ("KiB written per put of 64 KiB, with compactions", "fill-64k", "written_bytes", 1 << 10),
    ("one put delivered to 10,000 watchers, median in ms", "watch-10000", "p50_us", 1000),
    ("10,000 leases expire together: delay after the deadline, p99 in ms", "lease-expire", "p99_us", 1000),
    ("three members under kube-apiserver, % of a core", "apiserver-busy", "cpu_us", 10_000),
    ("model of a Kubernetes cluster with 5,000 nodes, % of a core", "nodes-5000", "cpu_us", 10_000),
)


def medians(row: dict[str, Any], figure: str) -> list[float]:
    """Returns the median over the rounds for each of the two servers, or [] if the row lacks the figure."""
    sides = [[sample.get(figure) for sample in samples] for samples in row["samples"]]
    return [] if None in sides[0] + sides[1] else [statistics.median(side) for side in sides]


def ratio(row: dict[str, Any], figure: str) -> float | None:
    """Returns the first server's median divided by the second's, or None if either is missing or zero."""
    pair = medians(row, figure)
    return pair[0] / pair[1] if pair and all(pair) else None


def about_equal(row: dict[str, Any], figure: str) -> bool:
    """Returns whether the two servers' ranges over the rounds overlap, or their medians are within 5 %."""
    if not (quotient := ratio(row, figure)):
        return False
    ours, theirs = ([sample[figure] for sample in samples] for samples in row["samples"])
    return max(min(ours), min(theirs)) <= min(max(ours), max(theirs)) or max(quotient, 1 / quotient) < 1.05


def number(value: float) -> str:
    """Formats with three significant digits, at most three decimals, and no exponent."""
    if round(value, 3) == 0:
        return "0"
    decimals = min(3, 2 - math.floor(math.log10(float(f"{value:.3g}"))))
    return f"{round(value, decimals):,.{max(decimals, 0)}f}"


def factor(value: float | None) -> str:
    if value is None:
        return NONE
    return f"{value:.{1 if value >= 10 else 2 if value >= 0.1 else 3}f}×"


def comparison(row: dict[str, Any], figure: str) -> str:
    return "about equal" if about_equal(row, figure) else factor(ratio(row, figure))


def both(row: dict[str, Any], figure: str, unit: float = 1) -> str:
    pair = medians(row, figure)
    return " / ".join(number(value / unit) for value in pair) if pair else NONE


def table(lines: list[list[str]]) -> str:
    header, *body = lines
    return "\n".join(f"| {' | '.join(line)} |" for line in [header, ["---"] * len(header), *body])


def speed_table(results: Results) -> str:
    lines = [["row", "load", "calls per second", "ratio", "p50, ms", "p99, ms"]]
    for name, row in results["rows"].items():
        latencies = [both(row, figure, 1000) for figure in ("p50_us", "p99_us")]
        lines.append([f"`{name}`", row["title"], both(row, "rate"), comparison(row, "rate"), *latencies])
    return table(lines)


def cost_table(results: Results) -> str:
    lines = [["row", "CPU per call, µs", "ratio", "context switches per call", "KiB written per call", "peak RSS, MiB"]]
    for name, row in results["rows"].items():
        cpu = [both(row, "cpu_us"), comparison(row, "cpu_us")]
        sizes = [both(row, "written_bytes", 1 << 10), both(row, "peak_rss_bytes", 1 << 20)]
        lines.append([f"`{name}`", *cpu, both(row, "switches"), *sizes])
    return table(lines)


def floor_tables(results: Results) -> list[str]:
    """Returns the table of the rows that have a floor, if there are any."""
    names = [server["name"] for server in results["setup"]["servers"]]
    lines = []
    for name, row in results["rows"].items():
        if "floor" not in row:
            continue
        cells = [f"`{name}`"]
        for figure in "rate", "cpu_us":
            floor = statistics.median(sample[figure] for sample in row["floor"])
            cells += [number(floor), " / ".join(factor(value / floor) for value in medians(row, figure))]
        lines.append(cells)
    share = f"{' / '.join(names)}, times the floor"
    header = ["row", "floor: puts per second", share, "floor: CPU per put, µs", share]
    return [table([header, *lines])] if lines else []


def detail_tables(results: Results) -> list[str]:
    tables = []
    for name, row in results["rows"].items():
        lines = [
            [text, both(row, key, 1000), comparison(row, key)] for key, text in DETAILS.items() if ratio(row, key)
        ]
        if lines:
            tables.append(table([[f"in `{name}`", "latency, ms", "ratio"], *lines]))
    return tables


def headline_table(results: Results) -> str:
    builds = ["Troupe, packaged", "Troupe, plain build"] if results["setup"].get("plain") else ["Troupe"]
    lines = [["", *builds, results["setup"]["servers"][1]["version"]]]
    for text, name, figure, unit in HEADLINES:
        if row := results["rows"].get(name):
            ours, theirs = medians(row, figure)
            plain = [statistics.median(sample[figure] for sample in row["plain"])] if "plain" in row else []
            label = f"{text} (about equal)" if about_equal(row, figure) else text
            lines.append([label, *(number(value / unit) for value in (ours, *plain, theirs))])
    return table(lines)


def noise(rows: dict[str, Any]) -> str:
    """Describes how far the rounds of one server differ in CPU per call."""
    spreads = []
    for name, row in rows.items():
        for samples in row["samples"]:
            values = [sample["cpu_us"] for sample in samples]
            spreads.append((100 * (max(values) - min(values)) / statistics.median(values), name))
    typical = statistics.median(spread for spread, _ in spreads)
    widest, name = max(spreads)
    return f"Between rounds, CPU per call typically varied by {typical:.0f} %, at most by {widest:.0f} % (`{name}`)."


def describe_rounds(results: Results) -> str:
    rounds = results["setup"]["rounds"]
    return f"Medians of {rounds} rounds.\n{noise(results['rows'])}" if rounds > 1 else "One round."


def markdown(results: Results, chart: str | None = None) -> str:
    """Returns the description of the run and the tables. `chart` is the path of an image to show above them."""
    setup = results["setup"]
    ours, theirs = setup["servers"]
    client = f", with the kube-apiserver of {setup['kubernetes']}" if setup.get("kubernetes") else ""
    parts = [
        f"{ours['version']} beside {theirs['version']}{client}.\n"
        f"Machine: {setup['machine']}.\n{describe_rounds(results)}\n"
        f"Each cell is {ours['name']} / {theirs['name']}, and a ratio is the first divided by the second.\n"
        "Figures are about equal if their rounds overlap, or if they differ by less than 5 %."
    ]
    if setup["short"]:
        parts.append("This was a smoke run with reduced loads. Its figures mean nothing.")
    if chart:
        parts.append(f"![The ratios of rate, p99 latency and CPU per call for each row]({chart})")
    parts += [speed_table(results), cost_table(results), *floor_tables(results), *detail_tables(results)]
    return "\n\n".join(parts)


def summary(results: Results) -> str:
    setup = results["setup"]
    plain = f"\nThe plain build is {setup['plain']}, measured in the same rounds." if setup.get("plain") else ""
    return f"{headline_table(results)}\n\n{setup['servers'][0]['version']}; {setup['machine']}.{plain}"


def replace_marked(page: str, text: str, script: str = "compare_etcd") -> str:
    """Returns the page with `text` between the script's two markers. Raises ValueError if they are missing."""
    begin, end = f"<!-- {script}: begin -->", f"<!-- {script}: end -->"
    if page.count(begin) != 1 or page.count(end) != 1 or page.index(end) < page.index(begin):
        raise ValueError(f"the page needs one line {begin} and after it one line {end}")
    return f"{page[: page.index(begin)]}{begin}\n\n{text}\n\n{page[page.index(end) :]}"


def over_cpu_limit(results: Results, percent: float) -> list[str]:
    """Returns the rows in which the first server's CPU per call is more than `percent` above the second's."""
    cpu_us = {name: medians(row, "cpu_us") for name, row in results["rows"].items()}
    return [name for name, (ours, theirs) in cpu_us.items() if ours > theirs * (1 + percent / 100)]
