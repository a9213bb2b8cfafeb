#!/usr/bin/env bash
# Fuzzes a daemon with Schemathesis for 30 seconds. Every response must match the OpenAPI document, and none may be a server error.
#
#   tools/api.sh JOBQ
set -euo pipefail
jobq=$(realpath "$1")
plugins=$(realpath "$(dirname "$0")/../plugins")

source "$(dirname "$0")/daemon.sh"
source "$(dirname "$0")/venv.sh"
need_venv schemathesis schemathesis==4.32.5

scratch=$(mktemp -d)
daemon=
trap '[ -z "$daemon" ] || kill "$daemon"; rm -rf "$scratch"' EXIT
mkdir "$scratch/plugins"
cp "$plugins/flaky.wasm" "$scratch/plugins/"
cd "$scratch"
printf '[jobs.invoice]\nhandler = "external"\n' >jobq.toml
start_daemon "$jobq"
"$jobq" enqueue flaky '{}' --wait=60s >/dev/null

# The event stream never ends, and a paused daemon's readiness check returns 503, which counts as a server error.
"$tools/bin/schemathesis" run "$url/openapi.json" --exclude-path /v1/events --exclude-path '/v1/daemons/{worker}/pause' --no-color --continue-on-failure \
  --checks not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance \
  --max-examples 15 --max-time 30 --request-timeout 60
