# shellcheck shell=bash
# Installs Debian's WebP tools into the cache, to encode images as an animation.

WEBP_RECIPE=1
WEBP_MEGABYTES=700

# Prints the path of img2webp. Exits with EXIT_UNAVAILABLE if it cannot be installed.
webp_encoder() {
  local set
  if have img2webp; then command -v img2webp; return; fi
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="install img2webp (the package webp)"
  set=$(debian_set webp "$WEBP_RECIPE" "$WEBP_MEGABYTES" webp_finish_set webp) || exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$set/img2webp"
}

webp_finish_set() {
  debian_write_starter "$1" img2webp tree/usr/bin/img2webp
  "$1/img2webp" -version >&2 || fail "the img2webp of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
