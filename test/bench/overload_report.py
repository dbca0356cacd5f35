"""Turns the results of the overload benchmark into Markdown and an SVG chart.

The results are {scenario: {server: series}}, as in the JSON file. A series has its setup, capacity and points.
"""

import math
from typing import Any

from matrix_chart import MARGIN, document, rectangle, text
from matrix_table import NONE, number, table

Results = dict[str, dict[str, Any]]

SERVERS = ("Troupe", "etcd")
SCENARIOS = {
    "equal": "equal members",
    "slow": "leader and a follower at 1/5 CPU time",
    "slow-followers": "both followers at 1/5 CPU time",
    "link": "peer links of 10 Mbit/s",
}
# One row of panels each: the heading, and the value of a point in a series.
PANELS = {
    "successful writes, % of own capacity": lambda point, series: 100 * point["per_second"] / series["capacity"],
    "p99 latency of successful writes, ms": lambda point, _: point["p99_ms"],
    "writes with an unknown outcome, %": lambda point, _: 100 * point["unknown_share"],
    "polls that a majority answered, %": lambda point, _: 100 * point["majority_share"],
}
LEFT, TOP, PLOT_WIDTH, PLOT_HEIGHT, COLUMN, ROW = 60, 124, 250, 100, 290, 160
STYLE = """
polyline { fill: none; stroke-width: 2 } polyline.etcd { stroke-dasharray: 5 3 }
.Troupe { stroke: #2f6fd0 } circle.Troupe { fill: #2f6fd0 } .etcd { stroke: #d9730d } circle.etcd { fill: #d9730d }
"""


def series_of(results: Results) -> list[tuple[str, str, dict[str, Any]]]:
    """Returns each series with its scenario and server, in the order of the report."""
    pairs = [(scenario, server) for scenario in SCENARIOS for server in SERVERS]
    return [(name, server, results[name][server]) for name, server in pairs if server in results.get(name, {})]


def percent(share: float) -> str:
    return f"{number(100 * share)} %"


def markdown(results: Results, chart: str | None = None) -> str:
    """Returns the description of the runs and the table. `chart` is the path of an image to show between them."""
    setups: dict[str, None] = {}
    lines = [["scenario", "server", "each write", "capacity, writes/s", "offered", "successful writes/s", "p99, ms",
              "refused", "unknown", "leader changes", "failed probes", "majority answered", "ended watches",
              "lost leases"]]
    for scenario, server, series in series_of(results):
        retries = ", immediate retries" if series["retry"] else ""
        rounds = f", the median of {series['rounds']} runs" if series.get("rounds", 1) > 1 else ""
        setups[f"{series['version']}: {series['seconds']:g} s per point{rounds}{retries}; {series['machine']}."] = None
        labels = [f"`{scenario}`", server, series["write"], number(series["capacity"])]
        for point in series["points"]:
            lines.append([
                *labels,
                f"{point['factor']:g}×",
                number(point["per_second"]),
                number(point["p99_ms"]) if point["p99_ms"] else NONE,
                percent(point["refused_share"]),
                percent(point["unknown_share"]),
                str(point["leader_changes"]),
                percent(sum(point["probe_errors"].values()) / point["probes"]),
                percent(point["majority_share"]),
                str(point["ended_watches"]),
                str(point["lost_leases"]),
            ])
            labels = [""] * len(labels)
    image = [f"![Successful writes, latency, unknown outcomes and availability by offered load]({chart})"]
    return "\n\n".join(["\n".join(setups), *(image if chart else []), table(lines)])


def line(server: str, points: list[tuple[float, float]]) -> list[str]:
    path = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
    dots = [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3" class="{server}"/>' for x, y in points]
    return [f'<polyline points="{path}" class="{server}"/>', *dots]


def svg(results: Results) -> str:
    """One column per scenario and one row per figure. The panels of a row share their scale."""
    every = series_of(results)
    scenarios = [name for name in SCENARIOS if name in results]
    factors = sorted({point["factor"] for _, _, series in every for point in series["points"]})
    span = math.log(factors[-1] / factors[0]) or 1

    def x_of(scenario: str, factor: float) -> float:
        offset = (PLOT_WIDTH - 2 * MARGIN) * math.log(factor / factors[0]) / span
        return LEFT + COLUMN * scenarios.index(scenario) + MARGIN + offset

    title = "Three members under overload, by offered load as a multiple of capacity"
    parts = [text(MARGIN, 24, title, style="heading")]
    for index, (server, version) in enumerate({server: series["version"] for _, server, series in every}.items()):
        left = MARGIN + 1.5 * COLUMN * index  # Troupe's version is wider than a column
        parts += [*line(server, [(left + 3, 44), (left + 33, 44)]), text(left + 44, 48, version)]
    for column, scenario in enumerate(scenarios):
        parts.append(text(LEFT + COLUMN * column + PLOT_WIDTH / 2, TOP - 42, SCENARIOS[scenario], "middle", "heading"))
    for row, (heading, value_of) in enumerate(PANELS.items()):
        top = TOP + ROW * row
        bottom = top + PLOT_HEIGHT
        curves = [[(point["factor"], value_of(point, series)) for point in series["points"]] for _, _, series in every]
        highest = max(100, *(value or 0 for curve in curves for _, value in curve))
        step = 10 ** math.floor(math.log10(highest)) / 2
        limit = math.ceil(highest / step) * step
        parts.append(text(MARGIN, top - 14, heading))
        for share in 0, 0.5, 1:
            parts.append(text(LEFT - 6, bottom - share * PLOT_HEIGHT + 4, f"{share * limit:,.0f}", "end", "note"))
        for column, scenario in enumerate(scenarios):
            parts.append(rectangle(LEFT + COLUMN * column, top, PLOT_WIDTH, PLOT_HEIGHT, "stripe"))
            parts += [text(x_of(scenario, each), bottom + 18, f"{each:g}×", "middle", "note") for each in factors]
        for (scenario, server, _), curve in zip(every, curves, strict=True):
            points = [(x_of(scenario, x), bottom - PLOT_HEIGHT * y / limit) for x, y in curve if y is not None]
            parts += line(server, points)
    return document(title, LEFT + COLUMN * max(len(scenarios), 2), bottom + 18 + MARGIN, parts, STYLE)
