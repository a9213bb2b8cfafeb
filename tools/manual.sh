#!/usr/bin/env bash
# Builds the manual as HTML, and fails if a link or an anchor within it is broken.
# Usage: tools/manual.sh OUT_DIR. mdBook replaces everything in OUT_DIR. Needs mdbook 0.5 and lychee on the PATH.
set -euo pipefail
out=$(realpath -m "${1:?usage: tools/manual.sh OUT_DIR}")
cd "$(dirname "$0")/.."

if [ -n "$(ls -A "$out" 2>/dev/null)" ] && [ ! -e "$out/book.toml" ]; then
  echo "$out is not empty, and doesn't contain an earlier build of the manual" >&2
  exit 2
fi

mdbook build docs --dest-dir "$out"
# The 404 page resolves its links against the root of the site, which isn't known here.
lychee --offline --include-fragments --no-progress --exclude-path '404\.html$' "$out/**/*.html"
