# shellcheck shell=bash
# Shared by all scripts: paths, logging, error handling and locking.

# shellcheck disable=SC2034
REPOSITORY=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/synced-node

EXIT_USAGE=2
# shellcheck disable=SC2034
EXIT_UNAVAILABLE=3

# Prints each argument as a line on standard error. Standard output is reserved for results.
say() {
  printf '%s\n' "$@" >&2
}

# Exits the script or subshell with an error. Further arguments are printed as hints.
fail() {
  printf 'error: %s\n' "$1" >&2
  shift
  if [ $# -gt 0 ]; then printf '       %s\n' "$@" >&2; fi
  exit 1
}

fail_usage() {
  printf 'error: %s\n       see %s --help\n' "$1" "$0" >&2
  exit "$EXIT_USAGE"
}

# Prints the script's header comment as its help.
print_help() {
  sed -n -e '1d' -e '/^#/!q' -e 's/^# \{0,1\}//p' "$0"
}

# For scripts that take no arguments.
accept_only_help() {
  case "${1:-}" in
    "") ;;
    --help) print_help; exit 0 ;;
    *) fail_usage "unknown argument: $1" ;;
  esac
}

have() {
  command -v "$1" >/dev/null 2>&1
}

# version_at_least 4.10.1 4.6: compares the first two numbers.
version_at_least() {
  local major minor
  major=${1%%.*} minor=${1#*.} minor=${minor%%[!0-9]*}
  [ "$major" -gt "${2%%.*}" ] || { [ "$major" -eq "${2%%.*}" ] && [ "$minor" -ge "${2#*.}" ]; }
}

# with_lock FILE COMMAND...: runs COMMAND in a subshell, holding a lock on FILE if flock is
# available.
with_lock() (
  file=$1
  shift
  mkdir -p "$(dirname "$file")" || fail "cannot write to $(dirname "$file")"
  if have flock; then
    exec 9>"$file" || exit 1
    flock --nonblock 9 || { say "waiting for another process to release $file"; flock 9; }
  fi
  "$@" 9>&-
)

# step TITLE COMMAND...: prints a heading, runs COMMAND and prints its duration.
step() {
  local title=$1 started=$SECONDS
  shift
  say "" "==> $title"
  "$@"
  say "    $title: $((SECONDS - started)) s"
}
