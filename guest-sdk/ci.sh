#!/usr/bin/env bash
# Runs the unit tests of the Go and Rust SDKs natively, against their fake hosts, and those of the JavaScript bundler.
# tests/suites/sdk/run tests the JavaScript and Python SDKs, and tests/suites/toolchains/test_c_sdk.py the C SDK.
set -euo pipefail
cd "$(dirname "$0")"
source ../tools/venv.sh

test_go() (
  need_venv go "$(<go/tools.txt)"
  export GOCACHE=$tools/cache
  cd go/sdk
  test -z "$("$("$tools/bin/go" env GOROOT)/bin/gofmt" -l .. | tee /dev/stderr)"
  "$tools/bin/go" vet ./...
  "$tools/bin/go" test ./...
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
