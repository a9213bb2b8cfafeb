name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  release:
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The runner already has jq, runc and skopeo.
      - run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring umoci
      - run: dist/build "$RUNNER_TEMP/packages"
      - run: dist/test "$RUNNER_TEMP/packages"
      - run: sudo dist/test-image "$RUNNER_TEMP/packages"
      - run: dist/release "$GITHUB_REF_NAME" "$RUNNER_TEMP/packages"
        env:
          GH_TOKEN: ${{ github.token }}
