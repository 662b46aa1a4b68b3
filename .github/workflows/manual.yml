# Builds the manual and publishes it with GitHub Pages. In the repository's settings, set the source
# of Pages to "GitHub Actions" once.
name: manual
on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: manual

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: debian:trixie # the scripts take Godot from Debian, for the class reference
    env:
      RUST: "1.100.1"
    steps:
      - run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            binutils ca-certificates curl gcc git libc6-dev python3-venv rustup
          rustup default "$RUST"
      - uses: actions/checkout@v4
      - run: scripts/manual
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/manual

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
