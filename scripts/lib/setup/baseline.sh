# shellcheck shell=bash
# The first commit whose games, servers and files every later one must work with.

BASELINE=43b86e65f3bb5ccc9ab041a5995c4b49f9770f11

# Prints a checkout of the baseline, with its extension installed and its server as `synced`.
baseline_folder() {
  local folder=$CACHE/baseline-${BASELINE:0:12}
  with_lock "$CACHE/baseline.lock" baseline_build "$folder" >&2
  printf '%s\n' "$folder"
}

baseline_build() {
  if [ -x "$1/synced" ]; then return; fi
  if ! git -C "$REPOSITORY" cat-file -e "$BASELINE" 2>/dev/null; then
    say "the baseline $BASELINE is missing: use a clone with its history (git fetch --unshallow)"
    exit "$EXIT_UNAVAILABLE"
  fi
  rm -rf "$1"
  mkdir -p "$1"
  git -C "$REPOSITORY" archive "$BASELINE" | tar -x -C "$1"
  (
    cd "$1" || exit
    REPOSITORY=$1
    unset CARGO_TARGET_DIR
    . scripts/lib/cmake.sh
    . scripts/lib/compiled.sh
    . scripts/lib/extension.sh
    cmake_require
    compiled_restore
    # With a test among the targets, the dependencies have the features that they are cached with.
    CARGO_INCREMENTAL=0 cargo build --workspace --locked --lib --bin synced --test model
    extension_install target/debug/libsynced_godot.so
    mv target/debug/synced synced
    rm -rf target
  )
}
