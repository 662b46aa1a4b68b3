# shellcheck shell=bash
# What others have written is compiled once for all clones of the repository: its artifacts are kept in the cache, from where a
# clone that has compiled nothing yet copies them. Cargo itself decides which of them still fit.

TARGET=${CARGO_TARGET_DIR:-$REPOSITORY/target}
COMPILED=$CACHE/compiled-$(rustc --version | tr -c '[:alnum:].\n' -)

compiled_restore() {
  if [ -e "$TARGET" ] || [ ! -d "$COMPILED" ]; then return; fi
  mkdir -p "$(dirname "$TARGET")"
  cp -a --reflink=auto "$COMPILED" "$TARGET"
}

# compiled_keep PROFILE: keeps what this clone has compiled of others (debug or demo), unless the cache has it.
compiled_keep() {
  if [ -z "$(comm -23 <(compiled_list "$TARGET/$1") <(compiled_list "$COMPILED/$1"))" ]; then return; fi
  with_lock "$CACHE/compiled.lock" compiled_copy "$1"
}

# One line for each crate and way to compile it, but ours.
compiled_list() {
  find "$1/.fingerprint" -mindepth 1 -maxdepth 1 ! -name 'synced-*' ! -name 'simulator-*' -printf '%f\n' 2>/dev/null | sort
}

compiled_copy() {
  local from=$TARGET/$1 work=$CACHE/.making-compiled
  rm -rf "$work"
  mkdir -p "$work/deps"
  cp -a --reflink=auto "$from"/{.fingerprint,build} "$work"
  find "$from/deps" -type f -name 'lib*' ! -name 'libsynced_*' ! -name 'libsimulator-*' \
    -exec cp -a --reflink=auto -t "$work/deps" {} +
  rm -rf "$work"/{.fingerprint,build}/{synced-*,simulator-*}
  # Those of other compilers are of no use any more.
  find "$CACHE" -maxdepth 1 -name 'compiled-*' ! -path "$COMPILED" -exec rm -rf {} +
  mkdir -p "$COMPILED"
  rm -rf "${COMPILED:?}/$1"
  mv "$work" "$COMPILED/$1"
}
