# shellcheck shell=bash
# Installs Debian's iproute2 and nftables into the cache, to emulate networks of several hosts and
# inject faults.

NETWORK_RECIPE=1
NETWORK_MEGABYTES=200

# Prints the directory of the programs. Exits with EXIT_UNAVAILABLE if this user cannot use them.
network_tools() {
  local folder
  folder=$(network_set)
  if ! network_is_allowed "$folder"; then
    say "this user may not create network namespaces, or the kernel does not support them"
    exit "$EXIT_UNAVAILABLE"
  fi
  printf '%s\n' "$folder"
}

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
network_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the tests that need network namespaces"
  (debian_set network "$NETWORK_RECIPE" "$NETWORK_MEGABYTES" network_finish_set iproute2 nftables) || exit "$EXIT_UNAVAILABLE"
}

network_finish_set() {
  local program path
  for program in ip nft; do
    path=$(cd "$1" && find tree/usr/sbin tree/usr/bin tree/sbin tree/bin -name "$program" 2>/dev/null | head -n 1)
    debian_write_starter "$1" "$program" "$path"
  done
  "$1/ip" -V >&2 && "$1/nft" --version >&2 ||
    fail "iproute2 and nftables of Debian $DEBIAN_SUITE do not start on this machine" "$DEBIAN_INSTEAD"
}

# Checks that this user may create network namespaces, and that the kernel has the required
# features.
network_is_allowed() {
  local name=synced-try-$$
  "$1/ip" netns add "$name" 2>/dev/null || return 1
  "$1/ip" netns exec "$name" "$1/nft" 'add table bridge try; add chain bridge try try { type filter hook forward priority 0; }' 2>/dev/null
  local allowed=$?
  "$1/ip" netns delete "$name"
  return "$allowed"
}
