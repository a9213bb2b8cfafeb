"""Draws the comparisons as an SVG bar chart. It has its own background, so it is readable on any page."""

from html import escape
from statistics import median

from harness.comparison.rows import CONCURRENCY, IN_FLIGHT
from harness.output import summary
from harness.services.slow_api import DELAY

# Each panel's title, workload and `callers`. Producers that wait for each call get a panel of their own.
PANELS = [
    ("Enqueues alone, one call at a time", "enqueue", {1}),
    (f"One job per enqueue call, {IN_FLIGHT} calls at once", "single", {IN_FLIGHT}),
    ("One job per enqueue call, one call at a time", "single", {1}),
    (f"{IN_FLIGHT} jobs per enqueue call", "bulk", {1}),
    (f"Each job waits {DELAY * 1000:.0f} ms for an HTTP response, {CONCURRENCY} jobs at once", "http", {1, IN_FLIGHT}),
]
CAPTION = "Jobs per second at full durability. Bars are medians, and lines are ranges. Each panel has its own scale."
LEGEND = {"sandbox": "jobq, sandboxed", "external": "jobq, external worker", "peer": "other queues"}

WIDTH, MARGIN, LINE = 900, 16, 22
DETAIL_X, BAR_X, BAR_WIDTH = 250, 520, 310

STYLE = """
  text { font: 13px system-ui, sans-serif; fill: #1f2328 } .title { font-size: 15px; font-weight: 600 }
  .page { fill: #ffffff } .detail { fill: #59636e }
  .sandbox { fill: #1f6feb } .external { fill: #d9822b } .peer { fill: #8c959f } .range { fill: #1f2328 }
  @media (prefers-color-scheme: dark) {
    text, .range { fill: #e6edf3 } .page { fill: #0d1117 } .detail { fill: #9198a1 } .sandbox { fill: #4493f8 }
  }
"""


def draw(figures: dict) -> str:
    shapes, y = [], MARGIN + LINE / 2
    for index, (kind, label) in enumerate(LEGEND.items()):
        x = MARGIN + 190 * index
        shapes += [_bar(x, y, 14, kind), _text(x + 20, y, label)]
    y += LINE
    shapes.append(_text(MARGIN, y, CAPTION, "detail"))
    for title, workload, callers in PANELS:
        rows = [row for row in summary.ranked(figures.get(workload, [])) if row["callers"] in callers]
        if rows:
            y += 2 * LINE
            shapes.append(_text(MARGIN, y, title, "title"))
        scale = BAR_WIDTH / max((rate for row in rows for rate in summary.rates(row)), default=1)
        for row in rows:
            y += LINE
            shapes += _row(row, y, scale)
    size = f'width="{WIDTH}" height="{y + MARGIN:.0f}"'
    root = f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {y + MARGIN:.0f}">'
    return "\n".join([root, f"<style>{STYLE}</style>", f'<rect class="page" {size}/>', *shapes, "</svg>\n"])


def _row(row: dict, y: float, scale: float) -> list[str]:
    labels = [_text(MARGIN, y, row["name"]), _text(DETAIL_X, y, f"{row['store']}; {row['producer']}", "detail")]
    if not (rates := summary.rates(row)):
        return [*labels, _text(BAR_X, y, "failed")]
    low, high = min(rates) * scale, max(rates) * scale
    return [
        *labels,
        _bar(BAR_X, y, median(rates) * scale, {None: "peer", "external": "external"}.get(row["handler"], "sandbox")),
        _bar(BAR_X + low, y, high - low, "range", height=2),
        _text(BAR_X + high + 6, y, f"{median(rates):,.0f}"),
    ]


def _bar(x: float, baseline: float, width: float, kind: str, height=14) -> str:
    top = baseline - 5 - height / 2
    return f'<rect class="{kind}" x="{x:.1f}" y="{top:.0f}" width="{width:.1f}" height="{height}"/>'


def _text(x: float, baseline: float, text: str, kind="label") -> str:
    return f'<text class="{kind}" x="{x:.0f}" y="{baseline:.0f}">{escape(text)}</text>'
