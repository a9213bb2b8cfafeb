#!/usr/bin/env bash
# Checks jobq-sdk for Python and JavaScript: types, all tests against the daemon $JOBQ, the packages and the examples.
# With --unit, runs only the quick tests, as the merge gate does. Both need $JOBQ_PYTHON_ENGINE.
set -euo pipefail
cd "$(dirname "$0")"
: "${JOBQ:?must be the path of a jobq binary}"
JOBQ=$(realpath "$JOBQ")
export JOBQ

source ../tools/venv.sh
need_venv clients "$(<python/requirements-dev.txt)"
python=$tools/bin/python
export PYTHONPATH=$PWD/python

install_node_packages() (
  cd js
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

test_conformance() (
  # This is where the Rust tests have cached the compiled engines.
  shared=${CARGO_TARGET_DIR:-$PWD/../target}/tmp
  cd ../tests/conformance
  JOBQ_PLUGINS__CACHE_DIR=$shared/compiled XDG_STATE_HOME=$shared "$python" -B -m unittest
)

# These tests spend much of their time waiting, so both languages run in parallel.
test_quickly() {
  local status=0
  (
    cd python
    "$python" -m unittest tests.test_{async,batching,client,orphans,payloads,testing,worker,workflows} tests/handler/test_*.py
  ) &
  (
    cd js
    node --test --test-concurrency=3 --test-reporter=spec \
      tests/{client,json,races,testing,worker,workflow}.test.js tests/handler/*.test.js
  ) || status=$?
  # No unit test covers the retries of an enqueue, so the gate also runs this one scenario.
  "$python" -m unittest scenarios.test_enqueue -k neither_loses_nor_duplicates || status=$?
  test_conformance || status=$?
  wait $! || status=$?
  return "$status"
}

test_python() (
  cd python
  "$tools/bin/ruff" format --config pyproject.toml --check jobq tests ../scenarios
  "$tools/bin/ruff" check --config pyproject.toml --quiet jobq tests ../scenarios
  "$tools/bin/mypy"
  "$tools/bin/mypy" ../scenarios
  "$tools/bin/basedpyright" --pythonpath "$python"
  "$python" -m unittest
)

test_javascript() (
  cd js
  npm run check
  npm test
)

test_orms() (
  cd js/tests/orms
  npm ci --prefer-offline --no-audit --no-fund --ignore-scripts
  npm run generate
  npm run check
  npm test
)

# The scenarios spend most of their time waiting, so their files run in parallel.
test_scenarios() {
  printf '%s\n' scenarios/test_*.py | xargs -n 1 -P 3 "$python" -m unittest
}

# They install the packages as an application does.
test_examples() (
  unset PYTHONPATH
  PATH=$PATH:$tools/bin ../examples/django/run
  ../examples/express/run
)

install_node_packages
if [[ $* == --unit ]]; then
  test_quickly
  exit
fi
for part in python javascript orms conformance scenarios examples; do
  SECONDS=0
  "test_$part"
  echo "-- $part took $SECONDS s"
done
