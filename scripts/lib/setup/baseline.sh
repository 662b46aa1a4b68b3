# shellcheck shell=bash
# The previous release, from which a cluster must be able to upgrade.

# Prints a checkout of the baseline, with its extension installed and its server as `synced`.
baseline_folder() {
  local commit
  if [ "$(git -C "$REPOSITORY" rev-parse --is-shallow-repository 2>/dev/null)" != false ]; then
    say "the previous release is unknown: use a clone with its history (git fetch --unshallow)"
    exit "$EXIT_UNAVAILABLE"
  fi
  commit=$(baseline_commit)
  local folder=$CACHE/release-${commit:0:12}
  with_lock "$CACHE/baseline.lock" baseline_build "$folder" "$commit" >&2
  printf '%s\n' "$folder"
}

# Prints the newest commit that tests/golden names for a format before the newest one.
baseline_commit() {
  local format
  printf '%s\n' "$REPOSITORY"/tests/golden/format-* | sort -V | sed '$d' | while read -r format; do
    if [ -f "$format/commit.txt" ]; then cat "$format/commit.txt"; fi
  done | tail -n 1
}

# baseline_build FOLDER COMMIT
baseline_build() {
  if [ -x "$1/synced" ]; then return; fi
  rm -rf "$1"
  mkdir -p "$1"
  git -C "$REPOSITORY" archive "$2" | tar -x -C "$1"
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
