# shellcheck shell=bash
# Records the checks that did not run, for the list at the end of scripts/test.
#
# Bash ignores `set -e` inside a function that is called from `if`, `&&` or `||`. Such a function
# would continue after a failed command, so functions with several steps are never called that way.

SKIPPED=()
# The number of checks that this machine could not run, as opposed to checks that the mode excludes.
UNAVAILABLE=0

# skip REASON CHECK...: records checks that this mode does not run.
skip() {
  local check
  SKIPPED+=("$1")
  for check in "${@:2}"; do SKIPPED+=("    $check"); done
}

# skip_unavailable REASON CHECK...: records checks that this machine cannot run.
skip_unavailable() {
  skip "$@"
  UNAVAILABLE=$((UNAVAILABLE + $# - 1))
}

# optional_step TITLE COMMAND...: runs a step in a subshell, and records it as skipped if it exits
# with EXIT_UNAVAILABLE.
optional_step() {
  local code
  set +e
  (set -e; step "$@")
  code=$?
  set -e
  if [ "$code" -eq "$EXIT_UNAVAILABLE" ]; then
    skip_unavailable "A tool is not available on this machine (see the step's output):" "$1"
  else
    return "$code"
  fi
}

# background_start FUNCTION: runs the steps of FUNCTION on the CPU time that others leave unused.
# They must not depend on time. background_await shows their output, and records what they skipped.
background_start() {
  background=$TARGET/runs/background
  mkdir -p "$background"
  (
    renice -n 19 -p "$BASHPID" >/dev/null
    SKIPPED=() UNAVAILABLE=0
    "$1"
    printf '%s\n' "$UNAVAILABLE" "${SKIPPED[@]}" >"$background/skipped"
  ) >"$background/output" 2>&1 &
  background_job=$!
}

background_await() {
  local code=0 lines
  wait "$background_job" || code=$?
  cat "$background/output" >&2
  [ "$code" -eq 0 ] || fail "a check in the background failed (see above)"
  mapfile -t lines <"$background/skipped"
  UNAVAILABLE=$((UNAVAILABLE + lines[0]))
  SKIPPED+=("${lines[@]:1}")
}

# skipped_report ALLOWED: prints the result of a run without failures. Fails if this machine could
# not run a check, unless ALLOWED is true.
skipped_report() {
  if [ ${#SKIPPED[@]} -eq 0 ]; then
    say "" "All checks passed in $SECONDS s."
    return
  fi
  say "" "==> SKIPPED" "${SKIPPED[@]}" ""
  if [ "$1" != true ] && [ "$UNAVAILABLE" -gt 0 ]; then
    fail "this machine could not run $UNAVAILABLE of the checks above, and --no-skips is given"
  fi
  say "The checks that ran passed in $SECONDS s. Those above were skipped."
}
