#!/usr/bin/env bash
# Builds the manual as HTML, with an llms.txt, and fails if a link or an anchor within it is broken.
# Usage: tools/manual.sh OUT_DIR. mdBook replaces everything in OUT_DIR. Needs Python, mdbook 0.5 and lychee.
set -euo pipefail
out=$(realpath -m "${1:?usage: tools/manual.sh OUT_DIR}")
cd "$(dirname "$0")/.."

if [ -n "$(ls -A "$out" 2>/dev/null)" ] && [ ! -e "$out/book.toml" ]; then
  echo "$out is not empty, and doesn't contain an earlier build of the manual" >&2
  exit 2
fi

mdbook build docs --dest-dir "$out"
# llms.txt links to the Markdown files, which mdBook doesn't copy.
(cd docs && find . -name '*.md' -exec cp --parents --target-directory "$out" {} +)
tools/llms-txt.py >"$out/llms.txt"

# The 404 page resolves its links against the root of the site, which isn't known here.
lychee --offline --include-fragments --no-progress --exclude-path '404\.html$' "$out/**/*.html"
# lychee finds no relative links in a .txt file, so it gets llms.txt as Markdown on stdin.
lychee --offline --no-progress --default-extension md --base-url "file://$out/" - <"$out/llms.txt"
