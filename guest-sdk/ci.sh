#!/usr/bin/env bash
# Runs the unit tests of the Go and Rust SDKs natively, against their fake hosts, and those of the JavaScript bundler.
# tests/suites/sdk/run tests the JavaScript and Python SDKs, and tests/suites/toolchains/test_c_sdk.py the C SDK.
set -euo pipefail
cd "$(dirname "$0")"
source ../tools/venv.sh

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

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

test_rust() {
  cargo test --locked --quiet --manifest-path rust/sdk/Cargo.toml
}

for language in go javascript rust; do
  SECONDS=0
  "test_$language"
  echo "-- $language took $SECONDS s"
done
