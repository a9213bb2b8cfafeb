"""Fills the generated sections of a Markdown document."""

import re

from harness.output import tables

SECTION = re.compile(r"(<!-- generated: ([\w-]+) -->\n).*?(<!-- end -->)", re.DOTALL)

# The sections that draw on several parts, and render whichever of those have been measured.
COMBINED = {"chart", "ratios", "versions"}


def fill(document: str, figures: dict) -> str:
    """Replaces the text between each pair of markers. A section whose part wasn't measured is left empty."""

    def section(match: re.Match) -> str:
        start, name, end = match.groups()
        body = getattr(tables, name.replace("-", "_"))(figures) if name in figures or name in COMBINED else ""
        return f"{start}\n{body}\n\n{end}" if body else start + end

    return SECTION.sub(section, document)
