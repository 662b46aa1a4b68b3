# shellcheck shell=bash
# Installs the Python package pesq, which scores the quality of speech, into the cache.

PESQ_VERSION=0.0.4

# Prints the path of a Python that has the package.
pesq_python() {
  local folder=$CACHE/pesq-$PESQ_VERSION
  if ! "$folder/bin/python" -c 'import pesq, pystoi, scipy, soundfile' 2>/dev/null; then
    { python3 -m venv "$folder" && "$folder/bin/pip" install --quiet numpy pystoi scipy soundfile "pesq==$PESQ_VERSION"; } >&2 ||
      fail "the Python package pesq cannot be installed" "it needs python3-venv, python3-dev and a C compiler"
  fi
  printf '%s\n' "$folder/bin/python"
}
