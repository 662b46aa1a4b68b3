# shellcheck shell=bash
# Finds or downloads a recent enough Godot.

# The extension is built against this version of the engine's API.
GODOT_VERSION_MIN=4.6
GODOT_RECIPE=2
GODOT_MEGABYTES=1200
GODOT_TEMPLATE_RECIPE=2
GODOT_TEMPLATE_MEGABYTES=800

# Prints the path of a Godot launcher: $GODOT4_BIN, or Godot from PATH, or Debian's Godot in the
# cache.
godot_launcher() {
  if [ -n "${GODOT4_BIN:-}" ]; then
    godot_from_environment
  else
    godot_from_path || godot_from_debian
  fi
}

# Exports Godot's path, so that child scripts and tests do not search for it again.
godot_export() {
  GODOT4_BIN=$(godot_launcher)
  export GODOT4_BIN
  say "$GODOT4_BIN"
}

# godot_fetch: downloads Godot, the display and the sound server in the background, if they are
# missing. godot_await reports any error and exports Godot's path. A missing display or sound server
# is reported only when the caller needs one.
godot_fetch() {
  godot_log=$(mktemp)
  # shellcheck disable=SC2064
  trap "rm -f '$godot_log'" EXIT
  { godot_launcher && godot_fetch_optional display && godot_fetch_optional audio; } >"$godot_log" 2>&1 &
  godot_fetching=$!
}

godot_fetch_optional() {
  "$REPOSITORY/scripts/setup" "$1" || [ $? -eq "$EXIT_UNAVAILABLE" ]
}

godot_await() {
  wait "$godot_fetching" || { cat "$godot_log" >&2; fail "Godot could not be fetched (see above)"; }
  godot_export
}

godot_from_environment() {
  local program version
  program=$(type -P "$GODOT4_BIN") || fail "GODOT4_BIN=$GODOT4_BIN is not a program that can be run"
  version=$(godot_version "$program")
  [ -n "$version" ] || fail "GODOT4_BIN=$GODOT4_BIN prints no Godot version when called with --version"
  version_at_least "$version" "$GODOT_VERSION_MIN" ||
    fail "GODOT4_BIN=$GODOT4_BIN is Godot $version, and $GODOT_VERSION_MIN or newer is needed"
  (cd "$(dirname "$program")" && printf '%s/%s\n' "$PWD" "$(basename "$program")")
}

godot_from_path() {
  local name program version
  for name in godot godot4; do
    program=$(type -P "$name") || continue
    version=$(godot_version "$program")
    if [ -n "$version" ] && version_at_least "$version" "$GODOT_VERSION_MIN"; then
      printf '%s\n' "$program"
      return
    fi
    say "skipping $program: ${version:-not Godot}, and $GODOT_VERSION_MIN or newer is needed"
  done
  return 1
}

# Prints nothing if the program is not Godot.
godot_version() {
  "$1" --headless --version </dev/null 2>/dev/null | grep -E '^[0-9]+\.[0-9]+' | tail -n 1 || true
}

godot_from_debian() {
  local set
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="install Godot $GODOT_VERSION_MIN or newer and set GODOT4_BIN to it"
  set=$(debian_set godot "$GODOT_RECIPE" "$GODOT_MEGABYTES" godot_finish_set godot patchelf) || return 1
  printf '%s\n' "$set/godot"
}

godot_finish_set() {
  local version
  godot_write_launcher "$1" godot godot
  version=$(godot_try_launcher "$1" godot)
  [ -n "$version" ] || fail "the Godot of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
  say "Godot $version is ready"
}

# Prints the folder of the set with Godot's release template for Linux.
godot_template_set() {
  # shellcheck disable=SC2034
  local DEBIAN_INSTEAD="continue without the check of exports"
  (debian_set godot-template "$GODOT_TEMPLATE_RECIPE" "$GODOT_TEMPLATE_MEGABYTES" \
    godot_finish_template_set godot-template-release patchelf) || exit "$EXIT_UNAVAILABLE"
}

godot_finish_template_set() {
  godot_write_launcher "$1" template godot-template-release
  [ -n "$(godot_try_launcher "$1" template)" ] ||
    fail "the export template of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}

# godot_write_launcher SET NAME PROGRAM: writes the launcher SET/NAME. The set's libc may be newer
# than the machine's, and the editor runs a game by starting its own executable, so the launcher
# starts a bound copy of PROGRAM. If there is a display set, its libraries take precedence, because
# it has the graphics drivers. SET/executable prints the path of the copy.
godot_write_launcher() {
  debian_write_binder "$1"
  sed "s/PROGRAM/$3/" >"$1/executable" <<'EOF'
#!/bin/sh
set=$(cd -P "${0%/*}" && pwd)
exec "${SYNCED_NODE_DISPLAY_SET:-$set}/bind" "$set/tree/usr/bin/PROGRAM" "$set/libraries:$set/libraries/pulseaudio"
EOF
  cat >"$1/$2" <<'EOF'
#!/bin/sh
set=$(cd -P "$(dirname "$0")" && pwd)
if [ ! -e /etc/fonts/fonts.conf ]; then export FONTCONFIG_PATH="$set/tree/etc/fonts"; fi
program=$("$set/executable") || exit
exec "$program" "$@"
EOF
  chmod +x "$1/executable" "$1/$2"
}

# godot_try_launcher SET NAME: prints the version of an unfinished set. The bound copy is removed,
# because the set is about to move.
godot_try_launcher() {
  SYNCED_NODE_DISPLAY_SET='' godot_version "$1/$2"
  rm -rf "$1/bound"
}
