# shellcheck shell=bash
# The first commit whose games, servers and files every later one must work with.

# Prints a checkout of the baseline, with its extension installed and its server as `synced`.
baseline_folder() {
  local commit
  if [ "$(git -C "$REPOSITORY" rev-parse --is-shallow-repository 2>/dev/null)" != false ]; then
    say "the baseline's commit is unknown: use a clone with its history (git fetch --unshallow)"
    exit "$EXIT_UNAVAILABLE"
  fi
  # A commit cannot contain its own hash, so it is found by what scripts/move-baseline changes.
  commit=$(git -C "$REPOSITORY" log -1 --format=%H -G 'const BASELINE_PROTOCOL' -- rust/protocol/src)
  local folder=$CACHE/baseline-${commit:0:12}
  with_lock "$CACHE/baseline.lock" baseline_build "$folder" "$commit" >&2
  printf '%s\n' "$folder"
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
    CARGO_INCREMENTAL=0 cargo build --workspace --locked --lib --bin synced --test model \
      --features synced-protocol/baseline
    extension_install target/debug/libsynced_godot.so
    mv target/debug/synced synced
    rm -rf target
  )
}
