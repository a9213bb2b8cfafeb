#!/bin/sh
# Runs the native tests, then the cases of cases.ndjson on __name__.wasm, which build.sh makes.
set -eu
cd "$(dirname "$0")"
go test ./handler ./jobq/...
exec "${JOBQ:-jobq}" plugin run ./__name__.wasm @cases.ndjson
