name: pages

# The `github-pages` environment rejects tags by default. This trigger runs on the default branch.
on:
  workflow_run:
    workflows: [release]
    types: [completed]

permissions:
  contents: read

jobs:
  site:
    # A pull request could add a workflow with that name.
    if: github.event.workflow_run.conclusion == 'success' && github.event.workflow_run.event == 'push'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with:
          ref: ${{ github.event.workflow_run.head_sha }}
      - uses: ./.github/actions/tools
      - run: cargo xtask web --release --build-only
      - run: cargo xtask docs --build-only
      # The manual, with the page in demo/.
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/site/html

  deploy:
    needs: site
    runs-on: ubuntu-24.04
    permissions:
      id-token: write
      pages: write
    environment: github-pages
    steps:
      - uses: actions/deploy-pages@v4
