#!/usr/bin/env bash
# Generates the parts of guest-sdk/ that derive from wit/: the C and Go bindings, and Rust's copy of wit/.
#
#   tools/bindings.sh           updates the committed files
#   tools/bindings.sh --check   fails if they differ from the generator's output
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/venv.sh
export CARGO_TARGET_DIR=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/tools-target

generate() {
  CARGO_PROFILE_DEV_DEBUG=0 cargo run --locked --quiet --manifest-path tools/bindings/Cargo.toml -- wit "$1"
  # Only the standard library's overlay calls this interface, and it can't import a package.
  rm -r "$1/go/sdk/bindings/jobq_files_modes"
  need_venv go "$(<guest-sdk/go/tools.txt)"
  "$("$tools/bin/go" env GOROOT)/bin/gofmt" -w "$1"/go/sdk/bindings/{jobq_*,wasi_*,wit_exports}
  rm -rf "$1/rust/sdk/wit"
  mkdir -p "$1/rust/sdk"
  cp -R wit "$1/rust/sdk/"
}

case $* in
  "")
    generate guest-sdk
    tools/products.sh record bindings
    ;;
  --check)
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    generate "$scratch"
    (cd "$scratch" && find . -type f) | while read -r file; do
      cmp "$scratch/$file" "guest-sdk/$file"
    done
    ;;
  *)
    echo "usage: tools/bindings.sh [--check]" >&2
    exit 2
    ;;
esac
