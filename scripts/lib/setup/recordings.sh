# shellcheck shell=bash
# Installs recorded speech and noise from Debian into the cache, for the benchmarks of voice.

RECORDINGS_RECIPE=2
RECORDINGS_MEGABYTES=300

# Prints the directory of the set.
recordings_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the benchmarks of voice"
  debian_set recordings "$RECORDINGS_RECIPE" "$RECORDINGS_MEGABYTES" recordings_finish_set libc6
}

# Only the data of these packages is used, so their dependencies are left out.
recordings_finish_set() (
  cd "$1/apt" || exit 1
  debian_apt "$1/apt" -q download alsa-utils blanket bucklespring-data pocketsphinx-testdata >&2 ||
    fail "the recordings could not be fetched (see above)" "try again; or $DEBIAN_INSTEAD"
  for package in ./*.deb; do dpkg-deb -x "$package" ../tree || exit 1; done
)
