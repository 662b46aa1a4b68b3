# shellcheck shell=bash
# Dependencies are compiled once for all clones of the repository. Their artifacts are stored in the
# cache, and copied into a clone that has no target directory yet. Cargo decides which of them are
# still fresh.

TARGET=${CARGO_TARGET_DIR:-$REPOSITORY/target}
GODOT_API=$(sha256sum <"$REPOSITORY/rust/godot/extension_api.json" | cut -c 1-12)
COMPILED_RECIPE=2
COMPILED=$CACHE/compiled-$(rustc --version | tr -c '[:alnum:].\n' -)-$GODOT_API-$COMPILED_RECIPE

compiled_restore() {
  if [ ! -e "$TARGET" ] && [ -d "$COMPILED" ]; then
    mkdir -p "$(dirname "$TARGET")"
    cp -a --reflink=auto "$COMPILED" "$TARGET"
  elif [ "$(cat "$TARGET/godot-api" 2>/dev/null)" != "$GODOT_API" ]; then
    # Cargo does not notice that the description of Godot's API has changed.
    rm -rf "$TARGET"/{*,*/*}/build/godot-*
  fi
  mkdir -p "$TARGET"
  echo "$GODOT_API" >"$TARGET/godot-api"
  # Cargo generates the bindings again whenever this path changes, so all clones use the same one.
  export GDRUST_GODOT_API_JSON=$CACHE/extension_api-$GODOT_API.json
  with_lock "$CACHE/compiled.lock" compiled_share_api
}

compiled_share_api() {
  local own=$REPOSITORY/rust/godot/extension_api.json
  cmp --silent "$own" "$GDRUST_GODOT_API_JSON" || cp "$own" "$GDRUST_GODOT_API_JSON"
}

# Builds the server, the extension and the demo's runner together, so that shared crates compile
# once. The server's default features would add a sixth to the time, and the demo uses none of them.
compiled_build_demo() {
  # Incremental compilation slows down a first build, and scripts/test does not use it either.
  CARGO_INCREMENTAL=0 cargo build --config .cargo/demo.toml --locked --no-default-features \
    --package synced-server --package synced-godot --package synced-harness --lib --bin synced --bin demo
  extension_install "$TARGET/debug/libsynced_godot.so"
  compiled_keep
}

# Copies this clone's compiled dependencies to the cache, unless they are already cached.
compiled_keep() {
  if [ -z "$(comm -23 <(compiled_list "$TARGET/debug") <(compiled_list "$COMPILED/debug"))" ]; then return; fi
  with_lock "$CACHE/compiled.lock" compiled_copy
}

# Prints one line per dependency and build configuration, which Cargo keeps in build/PACKAGE/HASH.
compiled_list() {
  find "$1/build" -mindepth 2 -maxdepth 2 -printf '%P\n' 2>/dev/null | sed -E '/^(synced-|simulator\/)/d' | sort
}

compiled_copy() {
  local work=$CACHE/.making-compiled
  rm -rf "$work"
  mkdir -p "$work/build"
  find "$TARGET/debug/build" -mindepth 1 -maxdepth 1 ! -name 'synced-*' ! -name simulator \
    -exec cp -a --reflink=auto -t "$work/build" {} +
  # Removes the artifacts of other compilers and other descriptions of the API.
  find "$CACHE" -maxdepth 1 -name 'compiled-*' ! -path "$COMPILED" -exec rm -rf {} +
  mkdir -p "$COMPILED"
  rm -rf "${COMPILED:?}/debug"
  mv "$work" "$COMPILED/debug"
}
