# shellcheck shell=bash
# Installs Debian's etcd into the cache, for comparison with the cluster.

ETCD_RECIPE=1
ETCD_MEGABYTES=300

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
etcd_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the comparison with etcd"
  (debian_set etcd "$ETCD_RECIPE" "$ETCD_MEGABYTES" etcd_finish_set etcd-server) || exit "$EXIT_UNAVAILABLE"
}

etcd_finish_set() {
  debian_write_starter "$1" etcd tree/usr/bin/etcd
  "$1/etcd" --version >&2 || fail "the etcd of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
