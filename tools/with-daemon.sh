#!/usr/bin/env bash
# Runs a command with $JOBQ_URL set to a temporary daemon with an empty queue.
# Usage: tools/with-daemon.sh JOBQ COMMAND...
set -euo pipefail
jobq=$(realpath "$1")
shift

scratch=$(mktemp -d)
mkdir "$scratch/plugins"
(cd "$scratch" && JOBQ_SERVER__LISTEN=127.0.0.1:0 exec "$jobq" run) >"$scratch/log" 2>&1 &
daemon=$!
trap 'kill "$daemon" 2>/dev/null && wait "$daemon" || true; rm -rf "$scratch"' EXIT

until url=$(grep -som1 'http://127[0-9.:]*' "$scratch/log"); do
  if ! kill -0 "$daemon" 2>/dev/null || ((SECONDS > 60)); then
    cat "$scratch/log" >&2
    echo "error: the daemon didn't start" >&2
    exit 1
  fi
  sleep 0.1
done
JOBQ_URL=$url "$@"
