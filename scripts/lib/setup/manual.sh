# shellcheck shell=bash
# Installs Sphinx and the other packages of the manual from PyPI into the cache.

# Prints the path of a Python that has the packages. Exits with EXIT_UNAVAILABLE if they cannot be
# installed.
manual_python() {
  local folder
  folder=$(pypi_environment manual "$REPOSITORY/scripts/lib/manual/requirements.txt")
  printf '%s\n' "$folder/python"
}
