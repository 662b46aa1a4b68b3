# Builds the archives for every platform, and plays a two-player test with the addon's archive in the
# official Godot builds on Windows, macOS and Linux.
name: platforms
on:
  push:
    branches: [main]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  archives:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: debian:trixie # the scripts take Godot, Wine and an emulator from Debian
      options: --privileged # Wine and the compilers of Godot get root folders of their own
    env:
      RUST: "1.100.1" # pinned, so that builds are reproducible
    steps:
      - run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            binutils bzip2 ca-certificates curl default-jre-headless gcc git libc6-dev python3-pip python3-venv rustup xz-utils
          rustup default "$RUST"
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: "8.0.x"
      - run: scripts/test --platforms --no-skips
      - uses: actions/upload-artifact@v4
        with:
          name: addon
          path: |
            target/package/synced_node-*.zip
            !target/package/synced_node-*-linux-arm64.zip
            !target/package/*-symbols.zip
      - uses: actions/upload-artifact@v4
        with:
          name: servers-and-symbols
          path: |
            target/package/synced-*.zip
            target/package/synced_node-*-linux-arm64.zip
            target/package/*-symbols.zip

  play:
    needs: archives
    strategy:
      fail-fast: false
      matrix:
        godot: ["4.6.3", "4.7.2"]
        runner: [windows-latest, macos-latest, ubuntu-latest]
        include:
          - { runner: windows-latest, download: win64.exe, executable: "Godot_*_console.exe" }
          - { runner: macos-latest, download: macos.universal, executable: Godot.app/Contents/MacOS/Godot }
          - { runner: ubuntu-latest, download: linux.x86_64, executable: "Godot_*.x86_64" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    env:
      RELEASE: ${{ matrix.godot }}-stable
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: addon
      - run: |
          curl --fail --location --output godot.zip \
            "https://github.com/godotengine/godot/releases/download/$RELEASE/Godot_v${RELEASE}_${{ matrix.download }}.zip"
          unzip -q godot.zip -d godot
          scripts/lib/play-archive synced_node-*.zip "$PWD"/godot/${{ matrix.executable }}
