#!/usr/bin/env bash
# Checks the dashboard: types, that dist/ is what the sources build, its size, and all tests against the daemon $JOBQ.
set -euo pipefail
cd "$(dirname "$0")"
: "${JOBQ:?must be the path of a jobq binary}"
JOBQ=$(realpath "$JOBQ")
export JOBQ

npm ci
npm run check
# `npm run build` would also update the recorded hashes.
npx vite build
if [ -n "$(git status --porcelain -- dist)" ]; then
  git --no-pager diff --stat -- dist
  echo "host/dashboard/dist is not what the sources build: run \`npm run build\` and commit it" >&2
  exit 1
fi
size=$(find dist -type f -exec gzip -9c {} + | wc -c)
if [ "$size" -gt 150000 ]; then
  echo "the assets are $size bytes compressed: expected at most 150000" >&2
  exit 1
fi
npm test
