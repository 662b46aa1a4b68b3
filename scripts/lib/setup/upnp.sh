# shellcheck shell=bash
# Installs Debian's miniupnpd into the cache, as the router for the tests of port mapping.

UPNP_RECIPE=1
UPNP_MEGABYTES=300

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
upnp_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the tests that need a UPnP router"
  (debian_set upnp "$UPNP_RECIPE" "$UPNP_MEGABYTES" upnp_finish_set miniupnpd-nftables) || exit "$EXIT_UNAVAILABLE"
}

upnp_finish_set() {
  debian_write_starter "$1" miniupnpd tree/usr/sbin/miniupnpd
  "$1/miniupnpd" --version >&2 ||
    fail "the miniupnpd of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
