# shellcheck shell=bash
# Installs the tools of scripts/lint into the cache. Each function that prints a folder exits with
# EXIT_UNAVAILABLE if its tools cannot be installed.

LINTERS_LOCK_FILES=$REPOSITORY/scripts/lib/lint
SHELLCHECK_RECIPE=1
SHELLCHECK_MEGABYTES=200

# Prints the folder with gdlint, mypy and ruff.
linters_python() {
  pypi_environment python-linters "$LINTERS_LOCK_FILES/requirements.txt"
}

# Prints the folder with eslint and tsc.
linters_javascript() {
  local folder
  node_require
  folder=$CACHE/javascript-linters-$(cksum <"$LINTERS_LOCK_FILES/package-lock.json" | cut -d ' ' -f 1)
  with_lock "$CACHE/javascript-linters.lock" linters_fetch_javascript "$folder" >&2 || exit
  printf '%s\n' "$folder/node_modules/.bin"
}

linters_fetch_javascript() {
  if [ -e "$1/complete" ]; then return; fi
  say "fetching ESLint and TypeScript with npm, once"
  if mkdir -p "$1" && cp "$LINTERS_LOCK_FILES"/package{,-lock}.json "$1" &&
    (cd "$1" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier); then
    touch "$1/complete"
  else
    say "ESLint and TypeScript could not be installed (see above). They need npm and network access."
    exit "$EXIT_UNAVAILABLE"
  fi
}

# Prints the folder with shellcheck. Its authors publish it on neither PyPI nor npm.
linters_shell() {
  # shellcheck disable=SC2034
  local DEBIAN_INSTEAD="continue without shellcheck"
  (debian_set shellcheck "$SHELLCHECK_RECIPE" "$SHELLCHECK_MEGABYTES" linters_finish_shell shellcheck) ||
    exit "$EXIT_UNAVAILABLE"
}

linters_finish_shell() {
  debian_write_starter "$1" shellcheck tree/usr/bin/shellcheck
  "$1/shellcheck" --version >&2 ||
    fail "the shellcheck of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
