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
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A binary needs at least the glibc of its build, here 2.34, whatever the runner has.
    container: almalinux:9
    steps:
      - run: dnf install -y findutils gcc git-core gzip tar
      - run: |
          curl --proto '=https' -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - uses: actions/checkout@v4
      # Each alone, so that neither gets the other's features.
      - run: cargo build --release --locked -p norikv-edge
      - run: cp "$(host-native/norikv-bench/optimize.sh)" target/release/norikv
      - run: tar -czf "norikv-$GITHUB_REF_NAME-linux-$(uname -m).tar.gz" LICENSE -C target/release norikv norikv-edge
      - uses: actions/upload-artifact@v4
        with:
          name: binaries-${{ matrix.runner }}
          path: norikv-*.tar.gz

  publish:
    needs: binaries
    runs-on: ubuntu-24.04
    permissions:
      contents: write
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
