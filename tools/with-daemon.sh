#!/usr/bin/env bash
# Runs a command with $JOBQ_URL set to a temporary daemon with an empty queue.
# Usage: tools/with-daemon.sh JOBQ COMMAND...
set -euo pipefail
jobq=$(realpath "$1")
shift

source "$(dirname "$0")/daemon.sh"

scratch=$(mktemp -d)
daemon=
trap 'kill "$daemon" 2>/dev/null && wait "$daemon" || true; rm -rf "$scratch"' EXIT
mkdir "$scratch/plugins"
cd "$scratch"
start_daemon "$jobq"
cd "$OLDPWD"
JOBQ_URL=$url "$@"
