"""Turns the results of compare_etcd into Markdown.

The results are {"setup": {...}, "rows": {name: {"title": ..., "samples": [ours, theirs]}}}, as in the JSON file.
Each side is a list with one sample per round, and setup["servers"] describes the two sides.
"""

import math
import statistics
from typing import Any

Results = dict[str, Any]

BEGIN = "<!-- compare_etcd: begin -->"
END = "<!-- compare_etcd: end -->"
NONE = "–"


def medians(row: dict[str, Any], figure: str) -> list[float] | None:
    """Returns the median over the rounds for each of the two servers, or None if the row lacks the figure."""
    sides = [[sample[figure] for sample in samples] for samples in row["samples"]]
    return None if None in sides[0] else [statistics.median(side) for side in sides]


def ratio(row: dict[str, Any], figure: str) -> float | None:
    """Returns the first server's median divided by the second's, or None if either is missing or zero."""
    pair = medians(row, figure)
    return pair[0] / pair[1] if pair and all(pair) else None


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
        lines.append([f"`{name}`", row["title"], both(row, "rate"), factor(ratio(row, "rate")), *latencies])
    return table(lines)


def cost_table(results: Results) -> str:
    lines = [["row", "CPU per call, µs", "ratio", "context switches per call", "KiB written per call", "peak RSS, MiB"]]
    for name, row in results["rows"].items():
        cpu = [both(row, "cpu_us"), factor(ratio(row, "cpu_us"))]
        sizes = [both(row, "written_bytes", 1 << 10), both(row, "peak_rss_bytes", 1 << 20)]
        lines.append([f"`{name}`", *cpu, both(row, "switches"), *sizes])
    return table(lines)


def noise(results: Results) -> str:
    """Describes how far the rounds of one server differ in CPU per call."""
    spreads = []
    for name, row in results["rows"].items():
        for samples in row["samples"]:
            values = [sample["cpu_us"] for sample in samples]
            spreads.append((100 * (max(values) - min(values)) / statistics.median(values), name))
    typical = statistics.median(spread for spread, _ in spreads)
    widest, name = max(spreads)
    return f"Between rounds, CPU per call typically varied by {typical:.0f} %, at most by {widest:.0f} % (`{name}`)."


def markdown(results: Results, chart: str | None = None) -> str:
    """Returns the description of the run and both tables. `chart` is the path of an image to show above them."""
    setup = results["setup"]
    ours, theirs = setup["servers"]
    rounds = f"Medians of {setup['rounds']} rounds." if setup["rounds"] > 1 else "One round."
    if setup["rounds"] > 1:
        rounds += f" {noise(results)}"
    parts = [
        f"{ours['version']} beside {theirs['version']}.\nMachine: {setup['machine']}.\n{rounds}\n"
        f"Each cell is {ours['name']} / {theirs['name']}, and a ratio is the first divided by the second."
    ]
    if setup["short"]:
        parts.append("This was a smoke run with reduced loads. Its figures mean nothing.")
    if chart:
        parts.append(f"![The ratios of rate, p99 latency and CPU per call for each row]({chart})")
    return "\n\n".join([*parts, speed_table(results), cost_table(results)])


def replace_marked(page: str, text: str) -> str:
    """Returns the page with `text` between its two markers. Raises ValueError if they are missing."""
    if page.count(BEGIN) != 1 or page.count(END) != 1 or page.index(END) < page.index(BEGIN):
        raise ValueError(f"the page needs one line {BEGIN} and after it one line {END}")
    return f"{page[: page.index(BEGIN)]}{BEGIN}\n\n{text}\n\n{page[page.index(END) :]}"


def over_cpu_limit(results: Results, percent: float) -> list[str]:
    """Returns the rows in which the first server's CPU per call is more than `percent` above the second's."""
    return [name for name, row in results["rows"].items() if ratio(row, "cpu_us") > 1 + percent / 100]
