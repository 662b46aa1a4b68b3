# On a tag such as v0.1.0, tests, builds and publishes the addon archive for Godot's Asset Library,
# the server archives, and their debug symbols.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: write

jobs:
  test:
    uses: ./.github/workflows/test.yml

  archives:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      image: debian:trixie # the scripts take Godot, Wine and an emulator from Debian
      options: --privileged # Wine gets a root folder of its own
    env:
      RUST: "1.95.0" # pinned, so that builds are reproducible
    steps:
      - run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            binutils ca-certificates curl default-jre-headless gcc gh git libc6-dev python3-pip python3-venv rustup
          rustup default "$RUST"
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: "10.0.x"
      - run: scripts/model-check # with the slow models that scripts/test leaves to --full
      - run: scripts/test --platforms --no-skips
      - run: |
          version=${GITHUB_REF_NAME#v}
          test -e "target/package/synced_node-$version.zip" || { echo "the tag $GITHUB_REF_NAME is not the version in Cargo.toml"; exit 1; }
          gh release create "$GITHUB_REF_NAME" target/package/synced*-"$version"*.zip --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
        shell: bash
        env:
          GH_TOKEN: ${{ github.token }}
