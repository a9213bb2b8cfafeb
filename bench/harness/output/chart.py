"""Draws the comparisons as an SVG bar chart. It has its own background, so it is readable on any page."""

from html import escape

from harness.output import summary

TITLES = {
    "single": "One job per enqueue call",
    "bulk": "Bulk enqueue",
    "http": "Each job waits for an HTTP response",
}
LEGEND = {"sandbox": "jobq, sandboxed", "external": "jobq, external worker", "peer": "other queues"}

WIDTH, MARGIN, LINE = 900, 16, 22
DETAIL_X, BAR_X, BAR_WIDTH = 220, 480, 350

STYLE = """
  text { font: 13px system-ui, sans-serif; fill: #1f2328 } .title { font-size: 15px; font-weight: 600 }
  .page { fill: #ffffff } .detail { fill: #59636e }
  .sandbox { fill: #1f6feb } .external { fill: #d9822b } .peer { fill: #8c959f }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 } .page { fill: #0d1117 } .detail { fill: #9198a1 } .sandbox { fill: #4493f8 }
  }
"""


def draw(figures: dict) -> str:
    shapes, y = [], MARGIN + LINE / 2
    for index, (kind, label) in enumerate(LEGEND.items()):
        x = MARGIN + 190 * index
        shapes += [_bar(x, y, 14, kind), _text(x + 20, y, label)]
    for name, title in TITLES.items():
        rows = [row for row in summary.ranked(figures.get(name, [])) if "error" not in row]
        if rows:
            y += 2 * LINE
            shapes.append(_text(MARGIN, y, f"{title}, in jobs per second", "title"))
        for row in rows:
            y += LINE
            shapes += _row(row, y, BAR_WIDTH * summary.rate(row) / summary.rate(rows[0]))
    size = f'width="{WIDTH}" height="{y + MARGIN:.0f}"'
    root = f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {y + MARGIN:.0f}">'
    return "\n".join([root, f"<style>{STYLE}</style>", f'<rect class="page" {size}/>', *shapes, "</svg>\n"])


def _row(row: dict, y: float, width: float) -> list[str]:
    kind = {None: "peer", "external": "external"}.get(row["handler"], "sandbox")
    return [
        _text(MARGIN, y, row["name"]),
        _text(DETAIL_X, y, f"{row['store']}; {summary.producer(row).replace('`', '')}", "detail"),
        _bar(BAR_X, y, width, kind),
        _text(BAR_X + width + 6, y, f"{summary.rate(row):,.0f}"),
    ]


def _bar(x: float, baseline: float, width: float, kind: str) -> str:
    return f'<rect class="{kind}" x="{x}" y="{baseline - 12:.0f}" width="{width:.1f}" height="14"/>'


def _text(x: float, baseline: float, text: str, kind="label") -> str:
    return f'<text class="{kind}" x="{x:.0f}" y="{baseline:.0f}">{escape(text)}</text>'
