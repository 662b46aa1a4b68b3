# Runs the checks of scripts/test on every push. A check that cannot run here fails the workflow.
name: test
on:
  push:
    branches: ["**"] # release.yml calls this workflow for tags
  pull_request:
  workflow_call:
    inputs:
      command:
        type: string
      minutes:
        type: number

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.minutes || 90 }}
    container:
      image: debian:trixie # the scripts take Godot and an OpenXR runtime from Debian
      options: --privileged # tests create network namespaces and mount a small disk
    env:
      RUST: "1.100.1"
      XR_TOOLS: "4.5.1"
      GODOT_XR_TOOLS: /opt/godot-xr-tools/addons/godot-xr-tools
    steps:
      - run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            binutils ca-certificates curl default-jre-headless gcc git libc6-dev python3-pip python3-venv rustup
          rustup toolchain install "$RUST" --component clippy,rustfmt --target riscv64imac-unknown-none-elf
          rustup default "$RUST"
          git clone --depth 1 --branch "$XR_TOOLS" https://github.com/GodotVR/godot-xr-tools /opt/godot-xr-tools
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.20.2,cargo-nextest@0.9.143
      - run: ${{ inputs.command || 'scripts/test --no-skips' }}
