#!/usr/bin/env bash
# Detects stale committed build products without rebuilding them.
#
#   tools/products.sh check [NAME...]   fails if a product or its sources changed since it was built
#   tools/products.sh record NAME...    stores both hashes in tools/products/NAME; called by the build scripts
#
# `api-types` is only checked when named, because its source is the OpenAPI document of the daemon at $JOBQ_URL.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C

# Sets `sources`, `outputs` and `rebuild` for a product.
describe() {
  local wasm_build=(wit tools/guests.sh tools/wasi-rust.sh tools/componentize) crates=(plugins/src/*/Cargo.toml)
  crates=("${crates[@]%/*}")
  case $1 in
    plugins)
      sources=("${wasm_build[@]}" "${crates[@]}" guest-sdk/rust/sdk/{Cargo.toml,src,wit})
      # Not *.wasm: users add their own plugins to this directory.
      outputs=("${crates[@]/src\//}")
      outputs=("${outputs[@]/%/.wasm}")
      rebuild=tools/guests.sh
      ;;
    test-guests)
      sources=("${wasm_build[@]}" tests/support/guests/{Cargo.*,*.rs,*/})
      outputs=(tests/support/guests/*.wasm)
      rebuild=tools/guests.sh
      ;;
    bindings)
      sources=(wit guest-sdk/modes.wit tools/bindings tools/bindings.sh)
      outputs=(
        guest-sdk/c/sdk/gen
        guest-sdk/go/sdk/bindings/{jobq_*,wasi_*,wit_exports,build/component-type.section}
        guest-sdk/rust/sdk/wit
      )
      rebuild=tools/bindings.sh
      ;;
    javascript-engine)
      sources=(
        wit guest-sdk/{engine.wit,memory.wat,modes.wit} tools/wasi-rust.sh tools/componentize
        guest-sdk/js/engine/{Cargo.*,package*.json,build.sh,bundle.js,patches,runtime,src}
        guest-sdk/js/sdk/src/{errors.js,handler/*.js,values,workflow} guest-sdk/js/bundler/node-modules.js
      )
      outputs=(host/sandbox/engines/javascript.wasm.br)
      rebuild=guest-sdk/js/engine/build.sh
      ;;
    dashboard)
      sources=(host/dashboard/{src,public,index.html,package.json,package-lock.json,tsconfig.json,vite.config.ts})
      outputs=(host/dashboard/dist)
      rebuild="cd host/dashboard && npm ci && npm run build"
      ;;
    api-types)
      sources=(host/dashboard/types.mjs)
      outputs=(host/dashboard/src/api/schema.ts)
      rebuild="cd host/dashboard && npm ci && ../../tools/with-daemon.sh ../../target/debug/jobq npm run types && npm run build"
      ;;
    *) usage ;;
  esac
}

# Prints the hash and name of each file below the given paths, skipping build output and editor files.
manifest() {
  local path
  for path; do
    [[ -e $path ]] || continue
    find "${path%/}" \( -name target -o -name node_modules -o -name __pycache__ -o -name '.*' -o -name '*~' \
      -o -name '*.orig' \) -prune -o -type f -print0
  done | sort -z | xargs -0 -r "${sha256[@]}"
}

api_schemas() {
  python3 -c '
import json, sys, urllib.request
print(json.dumps(json.load(urllib.request.urlopen(sys.argv[1]))["components"]))
' "${JOBQ_URL:-http://127.0.0.1:7440}/openapi.json"
}

digest() {
  "${sha256[@]}" | cut -d' ' -f1
}

usage() {
  echo "usage: tools/products.sh check|record [plugins|test-guests|bindings|javascript-engine|dashboard|api-types]..." >&2
  exit 2
}

stale() {
  echo "error: build product \`$name\` is stale: $1. Run \`$rebuild\` and commit the result." >&2
  status=1
}

sha256=(sha256sum)
command -v sha256sum >/dev/null || sha256=(shasum -a 256)

action=${1-}
[[ $action == check || ($action == record && $# -gt 1) ]] || usage
shift
[[ $# -gt 0 ]] || set -- plugins test-guests bindings javascript-engine dashboard

status=0
for name; do
  describe "$name"
  source_hash=$({ manifest "${sources[@]}" && if [[ $name == api-types ]]; then api_schemas; fi; } | digest)
  output_hash=$(manifest "${outputs[@]}" | digest)
  if [[ $action == record ]]; then
    printf 'sources %s\noutputs %s\n' "$source_hash" "$output_hash" >"tools/products/$name"
  elif ! grep -qsx "sources $source_hash" "tools/products/$name"; then
    stale "its sources have changed"
  elif ! grep -qx "outputs $output_hash" "tools/products/$name"; then
    stale "its files differ from what was built"
  fi
done
exit "$status"
