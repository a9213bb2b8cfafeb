name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  packages:
    needs: gate
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The runner already has jq, runc and skopeo.
      - run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring umoci
      - run: tools/release/build "$RUNNER_TEMP/packages"
      - run: tools/release/test "$RUNNER_TEMP/packages"
      - run: sudo tools/release/test-image "$RUNNER_TEMP/packages"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.os }}
          path: ${{ runner.temp }}/packages

  release:
    needs: packages
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          path: ${{ runner.temp }}/packages
      - run: tools/release/release "$GITHUB_REF_NAME" "$RUNNER_TEMP"/packages/*
        env:
          GH_TOKEN: ${{ github.token }}
