# shellcheck shell=bash
# Finds Valgrind, or installs Debian's into the cache. It is used to count instructions.

VALGRIND_RECIPE=1
VALGRIND_MEGABYTES=300

# Prints the path of valgrind. Exits with EXIT_UNAVAILABLE if it cannot be installed.
valgrind_path() {
  local set
  if have valgrind; then command -v valgrind; return; fi
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="install valgrind"
  set=$(debian_set valgrind "$VALGRIND_RECIPE" "$VALGRIND_MEGABYTES" valgrind_finish_set valgrind) ||
    exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$set/valgrind"
}

# Valgrind is started with the set's loader, because its libc may be newer than the machine's. The
# program under test uses the machine's libc.
valgrind_finish_set() {
  cat >"$1/valgrind" <<'END'
#!/bin/sh
set=$(cd -P "$(dirname "$0")" && pwd)
export VALGRIND_LIB="$set/tree/usr/libexec/valgrind"
exec "$set/loader" --library-path "$set/libraries" "$set/tree/usr/bin/valgrind.bin" "$@"
END
  chmod +x "$1/valgrind"
  "$1/valgrind" --tool=callgrind --callgrind-out-file=/dev/null /bin/true >&2 ||
    fail "the valgrind of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
