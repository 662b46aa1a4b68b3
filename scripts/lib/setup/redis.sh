# shellcheck shell=bash
# Installs Debian's Redis and its Python client into the cache, for the tests of the export.

REDIS_RECIPE=1
REDIS_MEGABYTES=300

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
redis_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the tests that need Redis"
  (debian_set redis "$REDIS_RECIPE" "$REDIS_MEGABYTES" redis_finish_set redis-server python3-redis) || exit "$EXIT_UNAVAILABLE"
}

redis_finish_set() {
  debian_write_starter "$1" redis-server tree/usr/bin/redis-server
  debian_write_starter "$1" redis-cli tree/usr/bin/redis-cli
  debian_write_starter "$1" python3 tree/usr/bin/python3
  "$1/redis-server" --version >&2 ||
    fail "the Redis of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
