# On a tag such as v0.1.0, tests, builds and publishes the addon archive for Godot's Asset Library,
# the server archives, and their debug symbols.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  platforms:
    uses: ./.github/workflows/platforms.yml

  publish:
    needs: [test, platforms]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - run: scripts/model-check # with the slow models that scripts/test leaves to --full
      - uses: actions/download-artifact@v4
        with:
          path: archives
          pattern: "{addon,servers-and-symbols}"
          merge-multiple: true
      - run: |
          test -e "archives/synced_node-${GITHUB_REF_NAME#v}.zip" || { echo "the tag $GITHUB_REF_NAME is not the version in Cargo.toml"; exit 1; }
          gh release create "$GITHUB_REF_NAME" archives/*.zip --verify-tag --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}
