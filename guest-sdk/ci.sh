#!/usr/bin/env bash
# Runs the unit tests of every SDK natively, against its fake host.
set -euo pipefail
cd "$(dirname "$0")"
source ../tools/venv.sh

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

test_c() (
  cd c/sdk/jobq
  cc -Wall -Wextra {answer,fake,http,jobq_test,json,step,text}.c -o "$scratch/c"
  "$scratch/c"
)

# The Go SDK is part of each project's module, so it has no go.mod of its own.
test_go() (
  need_venv go "$(<go/tools.txt)"
  cp -R go/sdk "$scratch/go"
  cp go/template/go.mod.in "$scratch/go/go.mod"
  cd "$scratch/go"
  GOCACHE=$tools/cache "$tools/bin/go" test ./jobq/...
)

test_javascript() (
  cd js/test
  node --test --test-reporter=spec
)

test_python() (
  cd python/tests
  PYTHONPATH=$PWD/../sdk python3 -B -m unittest
)

test_rust() {
  cargo test --locked --quiet --manifest-path rust/sdk/Cargo.toml
}

for language in c go javascript python rust; do
  SECONDS=0
  "test_$language"
  echo "-- $language took $SECONDS s"
done
