#!/usr/bin/env bash
# Links jobq for macOS without Apple's SDK, to check that the system has every function that jobq calls.
#
#   tools/link-macos.sh TARGET
#
# Needs cargo-zigbuild. Zig knows the symbols of libSystem, but not those of Apple's other libraries. This script
# replaces those libraries with stubs. It links once to find the undefined symbols, adds those with an Apple prefix to
# the stubs, and links again. The resulting binary isn't meant to be run.
set -euo pipefail
cd "$(dirname "$0")/.."

target=$1
stubs=$(mktemp -d)
trap 'rm -rf "$stubs"' EXIT
libraries=(libobjc {CoreFoundation,CoreServices,IOKit,Security,SystemConfiguration}.framework)
prefixes='(k?(CF|FSEvents?|IO|Sec|SC)[A-Z]|objc_)'

# write_stubs SYMBOL...: writes a stub for each library. Every stub exports all the symbols.
write_stubs() {
  local library file symbols
  symbols=$(IFS=, && echo "$*")
  for library in "${libraries[@]}"; do
    file=$stubs/$library.tbd
    if [[ $library == *.framework ]]; then
      file=$stubs/$library/${library%.framework}.tbd
    fi
    install -D -m 644 /dev/stdin "$file" <<TBD
--- !tapi-tbd
tbd-version: 4
targets: [arm64-macos]
install-name: /stub/$library
exports:
  - targets: [arm64-macos]
    symbols: [$symbols]
...
TBD
  done
}

# Builds without optimisation, which also leaves more calls for the linker to check.
link() {
  cargo-zigbuild rustc --locked --quiet --package jobq --bin jobq --target "$target" \
    --profile link --config 'profile.link.inherits="release"' --config profile.link.opt-level=0 \
    -- -C "link-arg=-L$stubs" -C "link-arg=-F$stubs"
}

write_stubs _none
link 2>"$stubs/errors" || true
mapfile -t missing < <(grep -oE "undefined symbol: _${prefixes}\w*" "$stubs/errors" | cut -d ' ' -f 3 | sort -u)
write_stubs _none "${missing[@]}"
link
echo "linked for $target, with stubs for ${#missing[@]} symbols of Apple's frameworks"
