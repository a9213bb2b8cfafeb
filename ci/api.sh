#!/usr/bin/env bash
# Sends a daemon requests that its own description allows, and some that it doesn't, for half a minute: every answer must be
# one that is described, and none an internal error. Usage: ci/api.sh JOBQ. Schemathesis comes from PyPI.
set -euo pipefail
jobq=$(realpath "$1")
plugins=$(realpath "$(dirname "$0")/../plugins")

tools=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/schemathesis
if ! "$tools/bin/schemathesis" --version >/dev/null 2>&1; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check schemathesis==4.32.5
fi

scratch=$(mktemp -d)
daemon=
trap '[ -z "$daemon" ] || kill "$daemon"; rm -rf "$scratch"' EXIT
mkdir "$scratch/plugins"
cp "$plugins/flaky.wasm" "$scratch/plugins/"
cd "$scratch"
printf '[jobs.invoice]\nhandler = "external"\n' >jobq.toml
JOBQ_SERVER__LISTEN=127.0.0.1:0 "$jobq" run 2>log &
daemon=$!
"$jobq" enqueue flaky '{}' --wait=60s >/dev/null
url=$(grep -o 'http://127[^ ]*' log | head -1)

# The stream of events has no end. A quiet daemon isn't ready, and says so with a status that counts as an internal error.
"$tools/bin/schemathesis" run "$url/openapi.json" --exclude-path /v1/events --exclude-path '/v1/daemons/{worker}/quiet' --no-color --continue-on-failure \
  --checks not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance \
  --max-examples 15 --max-time 30 --request-timeout 60
