name: Release checks

on:
  schedule:
    - cron: "47 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The steps install packages, and start PostgreSQL as its own user.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/release
