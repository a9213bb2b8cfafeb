# The recipes of this repository; `just` alone lists them. CI runs the same commands.

# List the recipes
help:
    @just --list

# Format everything
fmt:
    cargo fmt --all

# Warnings are errors
lint:
    cargo fmt --all --check
    cargo clippy --workspace --all-targets -- -D warnings

# The whole test suite
test:
    cargo test

# Rebuild the shipped plugin and the test guests from source (installs a wasm toolchain)
guests:
    ci/guests.sh

# Regenerate the SDK bindings from wit/
bindings:
    ci/bindings.sh

# Every template of `jobq plugin new`, or those named, through a daemon (installs toolchains)
languages *LANGS:
    tests/languages/run {{LANGS}}

# Kills and freezes two daemons under load, round after round
drill *OPTIONS:
    cargo build --release --locked
    tests/drill/run {{OPTIONS}}

# The daemon on the settings in this directory
run:
    cargo run --release -- run

# What this machine does
bench:
    cargo run --release -- bench throughput --all

# The merge gate
ci:
    .ci/run

# Every check, or the named steps (`just full --list`)
full *STEPS:
    .ci/full {{STEPS}}
