# shellcheck shell=bash
# Checks for Node.js, and installs Debian's OpenSSL into the cache for the test of the manual's
# sign-in service.

NODE_VERSION_MIN=26.0
OPENSSL_RECIPE=1
OPENSSL_MEGABYTES=100

# Exits with EXIT_UNAVAILABLE unless PATH has a recent enough Node.js.
node_require() {
  local version
  if version=$(node --version 2>/dev/null) && version_at_least "${version#v}" "$NODE_VERSION_MIN"; then return; fi
  say "Node.js $NODE_VERSION_MIN or later is needed, and PATH has ${version:-none}. See https://nodejs.org."
  exit "$EXIT_UNAVAILABLE"
}

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
openssl_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the test of the sign-in service"
  (debian_set openssl "$OPENSSL_RECIPE" "$OPENSSL_MEGABYTES" openssl_finish_set openssl) || exit "$EXIT_UNAVAILABLE"
}

openssl_finish_set() {
  debian_write_starter "$1" openssl tree/usr/bin/openssl
  "$1/openssl" version >&2 ||
    fail "the OpenSSL of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
