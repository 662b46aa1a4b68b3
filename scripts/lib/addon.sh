# shellcheck shell=bash
# Selects the files of the addon that users get, from an archive or from scripts/install.

ADDON=$REPOSITORY/addons/synced_node

# addon_stage FOLDER: creates FOLDER with the addon's files, resolving symlinks. The caller adds the
# libraries.
addon_stage() {
  local entry
  mkdir -p "$1"
  for entry in "$ADDON"/*; do
    if [ "$entry" != "$ADDON/bin" ]; then cp -RL "$entry" "$1"; fi
  done
  find "$1" -type f \( -name '*.tmp' -o -name .DS_Store \) -exec rm -f {} +
}
