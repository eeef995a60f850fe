name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # A step takes the examples of the latest release from git.
          fetch-depth: 0
      - uses: ./.github/actions/tools
      # The runner has neither the full data of the releases nor the public cases, so their steps are skipped.
      - run: cargo test
      - run: cargo xtask test --rest

  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
