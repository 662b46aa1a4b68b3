# shellcheck shell=bash
# Counts the instructions and allocations of the micro-benchmarks, for scripts/bench instructions.

. "$REPOSITORY/scripts/lib/valgrind.sh"

# Also passed to cargo, so that the location of the binaries is known.
TARGET=${CARGO_TARGET_DIR:-$REPOSITORY/target}

instructions() {
  case "${1:-}" in
    "" | --accept) instructions_count "$@" ;;
    --times) cargo bench --locked --package synced-bench --features criterion --bench micro -- "${@:2}" ;;
    --explain) instructions_explain "${2:?specify the name of a benchmark}" ;;
    *) accept_only_help "$@" ;;
  esac
}

# Builds exactly what scripts/test builds. With fewer targets, cargo compiles several crates again.
instructions_build() {
  CARGO_INCREMENTAL=0 cargo build --quiet --workspace --locked --target-dir "$TARGET" \
    --lib --bins --tests --example counted --example allocations
}

# Describes the toolchain, which also affects instruction counts.
instructions_made_with() {
  local version host library
  version=$(rustc --version)
  host=$(rustc -vV | sed -n 's/^host: //p')
  library=$(getconf GNU_LIBC_VERSION 2>/dev/null || echo "another C library")
  printf '%s\n' "$version, $host, $library${RUSTFLAGS:+, $RUSTFLAGS}"
}

instructions_count() {
  local valgrind
  valgrind=$(valgrind_path) || valgrind=
  instructions_build
  "$TARGET/debug/synced-bench" instructions --made-with "$(instructions_made_with)" ${valgrind:+--valgrind "$valgrind"} "$@"
}

instructions_explain() {
  local valgrind out
  have callgrind_annotate || fail "callgrind_annotate is missing" "install valgrind"
  valgrind=$(valgrind_path)
  instructions_build
  out=$(mktemp "${TMPDIR:-/tmp}/synced-node-callgrind.XXXXXX")
  # shellcheck disable=SC2064
  trap "rm -f '$out'" EXIT
  (cd "$TARGET/debug/examples" && env -i "$valgrind" -q --tool=callgrind --callgrind-out-file="$out" --dump-line=no \
    --toggle-collect='*only_this_is_counted*' ./counted "$1")
  say "Inclusive instruction counts per function, over all iterations:"
  # Omits the harness's frames, and shortens the paths of dependencies.
  callgrind_annotate --auto=no --inclusive=yes "$out" 2>/dev/null | sed -e '1,/ file:function$/d' -e 's/???://' |
    grep -v -E 'lang_start|libc_start|libc-start|begin_short_backtrace|counted::(main|work::visit_all)|0x0000' |
    sed -e 's/ \[[^]]*\]$//' -e 's,/rustc/[0-9a-f]*/,,' -e 's,[^ ]*/registry/src/[^/]*/,,' -e "s,$REPOSITORY/,," -e '/^-*$/d'
}
