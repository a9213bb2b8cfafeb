#!/usr/bin/env bash
# Checks the clients for Python and Node: types, all tests against the daemon $JOBQ, and the examples that use them.
set -euo pipefail
cd "$(dirname "$0")"
: "${JOBQ:?must be the path of a jobq binary}"
JOBQ=$(realpath "$JOBQ")
export JOBQ

tools=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/clients
if ! cmp --silent python/requirements-dev.txt "$tools/installed.txt" || ! "$tools/bin/mypy" --version >/dev/null; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check --requirement python/requirements-dev.txt
  cp python/requirements-dev.txt "$tools/installed.txt"
fi

(
  cd python
  "$tools/bin/ruff" format --check jobq_client tests
  "$tools/bin/ruff" check --quiet jobq_client tests
  "$tools/bin/mypy" .
  "$tools/bin/python" -m unittest
)
(
  cd node
  npm ci --no-audit --no-fund
  npm run check
  npm test
)
../examples/django/run
../examples/express/run
