# shellcheck shell=bash
# Installs Sphinx and the other packages of the manual from PyPI into the cache.

MANUAL_REQUIREMENTS=$REPOSITORY/scripts/lib/manual/requirements.txt

# Prints the path of a Python that has the packages. Exits with EXIT_UNAVAILABLE if they cannot be
# installed.
manual_python() {
  local folder
  folder=$CACHE/manual-$(cksum <"$MANUAL_REQUIREMENTS" | cut -d ' ' -f 1)
  with_lock "$CACHE/manual.lock" manual_fetch "$folder" >&2
  printf '%s\n' "$folder/bin/python"
}

# A virtual environment cannot be renamed, so a file marks it as complete.
manual_fetch() {
  if [ -e "$1/complete" ] && [ -x "$1/bin/python" ]; then return; fi
  say "fetching Sphinx from PyPI, once"
  if python3 -m venv --clear "$1" && "$1/bin/pip" --quiet --disable-pip-version-check \
    install --no-deps --only-binary :all: --requirement "$MANUAL_REQUIREMENTS"; then
    touch "$1/complete"
  else
    say "Sphinx could not be installed (see above). It needs Python 3.11.5 or later with venv, and network access."
    exit "$EXIT_UNAVAILABLE"
  fi
}
