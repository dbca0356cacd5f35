"""Draws the results of compare_etcd as an SVG bar chart: one line per row, one panel per ratio."""

import math
from xml.sax.saxutils import escape

from matrix_table import NONE, Results, factor, ratio

# (figure, heading, 1 if a higher value is better and -1 if a lower one is)
PANELS = (("rate", "calls per second", 1), ("p99_us", "p99 latency", -1), ("cpu_us", "CPU per call", -1))
LABEL_WIDTH, PANEL_WIDTH, VALUE_WIDTH = 280, 220, 50
TOP, LINE, BAR, MARGIN = 92, 22, 12, 14
# The chart paints its own background, so it stays readable where a page's theme differs from the system's.
STYLE = """
text { font: 13px sans-serif; fill: #1f2328 } .heading { font-weight: bold } .note { fill: #59636e }
.page { fill: #ffffff } .stripe { fill: #f3f5f7 } .bar { fill: #2f6fd0 } .axis { stroke: #59636e }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .note { fill: #9ba5b0 }
  .page { fill: #0d1117 } .stripe { fill: #181e26 } .bar { fill: #5b9cf5 } .axis { stroke: #9ba5b0 }
}
"""


def text(x: float, y: float, content: str, anchor: str = "start", style: str = "") -> str:
    attribute = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{attribute}>{escape(content)}</text>'


def rectangle(x: float, y: float, width: float, height: float, style: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" class="{style}"/>'


def document(title: str, width: int, height: int, parts: list[str], style: str = "") -> str:
    size = f'width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    head = [f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img">', f"<title>{escape(title)}</title>"]
    page = rectangle(0, 0, width, height, "page")
    return "\n".join([*head, f"<style>{STYLE}{style}</style>", page, *parts, "</svg>\n"])


def svg(results: Results) -> str:
    """All panels share one logarithmic scale. A bar starts at parity and points right if the first server is better."""
    rows = list(results["rows"].values())
    ours, theirs = results["setup"]["servers"]
    ratios = [[ratio(row, figure) for row in rows] for figure, _, _ in PANELS]
    panels = list(zip(PANELS, ratios, strict=True))
    lengths = [sign * math.log2(value) for (_, _, sign), values in panels for value in values if value]
    worst, best = min(-1.0, *lengths), max(1.0, *lengths)
    pixels = (PANEL_WIDTH - VALUE_WIDTH - 2 * MARGIN) / (best - worst)
    width, bottom = LABEL_WIDTH + len(PANELS) * PANEL_WIDTH, TOP + LINE * len(rows)
    title = f"{ours['version']} divided by {theirs['version']}"
    legend = f"A bar to the right of the line: {ours['name']} is better. To the left: worse. Logarithmic scale."

    parts = [
        text(MARGIN, 24, title, style="heading"),
        text(MARGIN, 44, legend, style="note"),
    ]
    for index, row in enumerate(rows):
        if index % 2 == 0:
            parts.append(rectangle(0, TOP + index * LINE, width, LINE, "stripe"))
        parts.append(text(MARGIN, TOP + index * LINE + 15.5, row["title"]))
    for panel, ((_, heading, sign), values) in enumerate(panels):
        left = LABEL_WIDTH + panel * PANEL_WIDTH
        parity = left + VALUE_WIDTH + MARGIN - worst * pixels
        parts.append(text(left, TOP - 12, heading, style="heading"))
        for index, value in enumerate(values):
            y = TOP + index * LINE
            parts.append(text(left + VALUE_WIDTH, y + 15.5, factor(value) if value else NONE, "end"))
            if value:
                length = sign * math.log2(value) * pixels
                parts.append(rectangle(parity + min(length, 0), y + (LINE - BAR) / 2, abs(length), BAR, "bar"))
        parts.append(f'<line x1="{parity:.1f}" y1="{TOP}" x2="{parity:.1f}" y2="{bottom}" class="axis"/>')
    return document(title, width, bottom + MARGIN, parts)
