# shellcheck shell=bash
# Finds Chromium, or installs Debian's headless build into the cache, for the tests of web pages.

BROWSER_RECIPE=1
BROWSER_MEGABYTES=1200
BROWSER_PROGRAM=tree/usr/lib/chromium/chromium-headless-shell

# Prints the path of a Chromium. Exits with EXIT_UNAVAILABLE if there is none.
browser_path() {
  local folder
  if [ -n "${SYNCED_NODE_BROWSER:-}" ]; then
    command -v "$SYNCED_NODE_BROWSER" || fail "SYNCED_NODE_BROWSER names $SYNCED_NODE_BROWSER, which is not a program"
  elif ! browser_on_path; then
    folder=$(browser_set)
    printf '%s\n' "$folder/chromium"
  fi
}

# Some distributions install a script under these names that only tells how to get the browser.
browser_on_path() {
  local name
  for name in chromium chromium-browser google-chrome; do
    if have "$name" && "$name" --version >/dev/null 2>&1; then command -v "$name"; return; fi
  done
  return 1
}

# Prints the directory of the set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
browser_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="install Chromium, or set SYNCED_NODE_BROWSER to its path"
  (debian_set browser "$BROWSER_RECIPE" "$BROWSER_MEGABYTES" browser_finish_set chromium-headless-shell patchelf) ||
    exit "$EXIT_UNAVAILABLE"
}

# Chromium finds its files and starts its child processes through /proc/self/exe, so it cannot be
# an argument of the set's loader. Instead, the loader becomes its interpreter.
browser_finish_set() {
  debian_write_starter "$1" patchelf tree/usr/bin/patchelf
  "$1/patchelf" --set-interpreter ./loader "$1/$BROWSER_PROGRAM" ||
    fail "Debian $DEBIAN_SUITE has Chromium in an unexpected location" "$DEBIAN_INSTEAD"
  cat >"$1/fonts.conf" <<'EOF'
<fontconfig>
  <dir prefix="relative">tree/usr/share/fonts</dir>
  <cachedir prefix="xdg">fontconfig</cachedir>
</fontconfig>
EOF
  cat >"$1/chromium" <<EOF
#!/bin/sh
cd -P "\$(dirname "\$0")" || exit 1
export LD_LIBRARY_PATH="\$PWD/libraries:\$PWD/libraries/pulseaudio"
export FONTCONFIG_FILE="\${FONTCONFIG_FILE:-\$PWD/fonts.conf}"
exec $BROWSER_PROGRAM "\$@"
EOF
  chmod +x "$1/chromium"
  "$1/chromium" --version >&2 ||
    fail "the Chromium of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}
