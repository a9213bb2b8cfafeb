#!/usr/bin/env python3
"""Prints the manual's llms.txt, an index for language models in the format of https://llmstxt.org.

It has the sections and pages of docs/SUMMARY.md, and describes each page by its headings. The links are relative, so
the output belongs next to the Markdown files.
"""

import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1] / "docs"
CODE_BLOCK = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\[(.+)\]\((.+)\)")


def read(path: str) -> str:
    return (DOCS / path).read_text(encoding="utf-8")


def entry(title: str, path: str) -> str:
    prose = CODE_BLOCK.sub("", read(path))
    headings = re.findall(r"^## (.+)$", prose, re.MULTILINE)
    if not headings:
        return f"- [{title}]({path})"
    return f"- [{title}]({path}): {'; '.join(headings)}"


def main() -> None:
    _title, summary, concepts, *_ = read("README.md").split("\n\n")
    print(f"# jobq\n\n> {summary}\n\n{concepts}")

    # The first section only links to the introduction, which is quoted above.
    _introduction, *sections = read("SUMMARY.md").split("\n# ")
    for section in sections:
        heading, _, pages = section.partition("\n")
        print(f"\n## {heading}\n")
        for title, path in LINK.findall(pages):
            print(entry(title, path))


if __name__ == "__main__":
    main()
