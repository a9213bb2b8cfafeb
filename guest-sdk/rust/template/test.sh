#!/bin/sh
# Runs the native tests, then the cases of cases.ndjson on __name__.wasm, which `jobq plugin build` makes.
set -eu
cd "$(dirname "$0")"
cargo test
exec "${JOBQ:-jobq}" plugin run ./__name__.wasm @cases.ndjson
