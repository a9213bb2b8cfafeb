name: Platforms

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # The README's two commands and the attacks on the sandbox, on the systems that the gate doesn't cover.
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: cargo run --locked -- demo
      - run: cargo test --locked --no-fail-fast
      - run: cargo test --locked --no-fail-fast --test e2e isolation -- --ignored
