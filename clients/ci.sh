#!/usr/bin/env bash
# Checks the clients for Python and Node: types, all tests against the daemon $JOBQ, the packages and the examples.
# With --unit, runs only the quick tests of the clients' own logic, as the merge gate does.
set -euo pipefail
cd "$(dirname "$0")"
: "${JOBQ:?must be the path of a jobq binary}"
JOBQ=$(realpath "$JOBQ")
export JOBQ

source ../tools/venv.sh
need_venv clients "$(<python/requirements-dev.txt)"
(
  cd node
  npm ci --prefer-offline --no-audit --no-fund --ignore-scripts
  # better-sqlite3 is compiled once per version, without optimisation, against the headers of this Node.
  addon=$tools/better-sqlite3-$(node -p "require('better-sqlite3/package.json').version + '-' + process.version").node
  if [ ! -f "$addon" ]; then
    CFLAGS=-O0 CXXFLAGS=-O0 npm_config_build_from_source=true npm_config_nodedir=$(node -p "path.join(process.execPath, '../..')") \
      npm rebuild better-sqlite3
    cp node_modules/better-sqlite3/build/Release/better_sqlite3.node "$addon"
  fi
  install -D "$addon" node_modules/better-sqlite3/build/Release/better_sqlite3.node
)

if [[ $* == --unit ]]; then
  # These tests spend much of their time waiting, so both languages run in parallel.
  status=0
  (cd python && "$tools/bin/python" -m unittest tests.test_{async,batching,client,orphans,payloads,testing,worker,workflows}) &
  (cd node && node --test --test-concurrency=3 --test-reporter=spec tests/{client,json,races,testing,worker,workflow}.test.js) ||
    status=$?
  # No unit test covers the retries of an enqueue, so the gate also runs this one scenario.
  PYTHONPATH=$PWD/python "$tools/bin/python" -m unittest scenarios.test_enqueue -k neither_loses_nor_duplicates || status=$?
  wait $! || status=$?
  exit "$status"
fi

(
  cd python
  "$tools/bin/ruff" format --config pyproject.toml --check jobq_client tests ../scenarios
  "$tools/bin/ruff" check --config pyproject.toml --quiet jobq_client tests ../scenarios
  "$tools/bin/mypy" . ../scenarios
  "$tools/bin/python" -m unittest
)
(
  cd node
  npm run check
  npm test
)
# Both clients have symbolic links into guest-sdk/, so check that their packages work outside the checkout.
(
  clients=$PWD
  dir=$(mktemp -d)
  trap 'rm -rf "$dir"' EXIT
  cd "$dir"

  # This builds the sdist, and then the wheel from it.
  "$tools/bin/python" -m build --outdir . "$clients/python" >/dev/null
  "$tools/bin/pip" install --quiet --disable-pip-version-check --no-deps --target . ./*.whl
  "$tools/bin/python" -c 'from jobq_client import Worker'

  npm pack --silent "$clients/node" >/dev/null
  npm install --prefix . --prefer-offline --no-audit --no-fund ./*.tgz
  node --input-type=module --eval "import { Worker } from 'jobq-client'"
)
# The scenarios spend most of their time waiting, so their files run in parallel.
printf '%s\n' scenarios/test_*.py | PYTHONPATH=$PWD/python xargs -n 1 -P 3 "$tools/bin/python" -m unittest
../examples/django/run
../examples/express/run
