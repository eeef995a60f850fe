name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  binaries:
    strategy:
      matrix:
        runner: [ubuntu-22.04, ubuntu-22.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      # Each alone, so that neither gets the other's features.
      - run: cargo build --release --locked -p norikv-edge
      - run: cp "$(host-native/norikv-bench/optimize.sh)" target/release/norikv
      - run: tar -czf "norikv-$GITHUB_REF_NAME-linux-$(uname -m).tar.gz" LICENSE -C target/release norikv norikv-edge
      - uses: actions/upload-artifact@v4
        with:
          name: binaries-${{ matrix.runner }}
          path: norikv-*.tar.gz

  site:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/tools
      - run: cargo xtask web --release --build-only
      - run: cargo xtask docs --build-only
      # The manual, with the page in demo/.
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/site/html

  publish:
    needs: [binaries, site]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      pages: write
    environment: github-pages
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: binaries-*
          merge-multiple: true
      - run: sha256sum norikv-*.tar.gz >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes norikv-*.tar.gz SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
      - uses: actions/deploy-pages@v4
