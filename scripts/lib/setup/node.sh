# shellcheck shell=bash
# Installs Debian's Node.js and OpenSSL into the cache, for the test of the manual's sign-in service.

NODE_RECIPE=1
NODE_MEGABYTES=400

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
node_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the test of the sign-in service"
  (debian_set node "$NODE_RECIPE" "$NODE_MEGABYTES" node_finish_set nodejs openssl) || exit "$EXIT_UNAVAILABLE"
}

node_finish_set() {
  debian_write_starter "$1" node tree/usr/bin/node
  debian_write_starter "$1" openssl tree/usr/bin/openssl
  node_relocate "$1"
  { "$1/openssl" version >&2 && "$1/node" --eval 'new Response()'; } ||
    fail "the Node.js or OpenSSL of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}

# Debian's Node.js loads some built-in modules from a hard-coded folder. This patches in a path of
# the same length, which leads to the set's folder through a descriptor that the launcher opens.
node_relocate() {
  LC_ALL=C sed -i --follow-symlinks 's,/usr/share/nodejs/,/proc/self/fd/9/./,g' "$1"/libraries/libnode.so.*
  # shellcheck disable=SC2016
  sed -i '$s,$, 9<"$set/tree/usr/share/nodejs",' "$1/node"
}
