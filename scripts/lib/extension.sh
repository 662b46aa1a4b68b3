# shellcheck shell=bash
# Installs the Godot extension into the addon.

# extension_install LIBRARY: copies LIBRARY to the path at which synced_node.gdextension expects it.
extension_install() {
  local name target
  name=$(basename "$1")
  target=addons/synced_node/bin/$(extension_platform)/${name/synced_godot/synced_node}
  extension_replace "$1" "$REPOSITORY/$target"
  say "$target is up to date"
}

extension_platform() {
  local architecture
  architecture=$(uname -m)
  case "$architecture" in
    amd64) architecture=x86_64 ;;
    aarch64) architecture=arm64 ;;
  esac
  case "$(uname -s)" in
    Linux) echo "linux.$architecture" ;;
    Darwin) echo macos ;;
    MINGW* | MSYS* | CYGWIN*) echo "windows.$architecture" ;;
    *) fail "no Godot extension can be built for $(uname -s)" ;;
  esac
}

# Replaces the file by renaming, so that a running Godot keeps the old library intact.
extension_replace() {
  if cmp -s "$1" "$2"; then return; fi
  mkdir -p "$(dirname "$2")"
  cp "$1" "$2.$$.tmp"
  mv -f "$2.$$.tmp" "$2"
}
