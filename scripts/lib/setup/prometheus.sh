# shellcheck shell=bash
# Installs Debian's Prometheus and promtool into the cache, for the tests of monitoring.

PROMETHEUS_RECIPE=1
PROMETHEUS_MEGABYTES=700

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
prometheus_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the tests that need Prometheus"
  (debian_set prometheus "$PROMETHEUS_RECIPE" "$PROMETHEUS_MEGABYTES" prometheus_finish_set prometheus promtool) ||
    exit "$EXIT_UNAVAILABLE"
}

prometheus_finish_set() {
  local program
  for program in prometheus promtool; do
    debian_write_starter "$1" "$program" "tree/usr/bin/$program"
    "$1/$program" --version >&2 ||
      fail "the $program of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
  done
}
