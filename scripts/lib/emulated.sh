# shellcheck shell=bash
# Runs other platforms' binaries on Linux x86_64: Wine for Windows, and qemu with an arm64 Godot for
# Linux arm64.

WINE_RECIPE=3
WINE_MEGABYTES=1500
ARM64_GODOT_RECIPE=2
ARM64_GODOT_MEGABYTES=1200

# Prints the path of a Wine launcher. Exits with EXIT_UNAVAILABLE if Wine cannot be installed.
wine_path() {
  local set
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the Windows checks"
  # Newer Debian releases had no Wine package when this was written.
  # shellcheck disable=SC2034
  DEBIAN_SUITE=trixie
  set=$(debian_set wine "$WINE_RECIPE" "$WINE_MEGABYTES" wine_finish_set wine64 bash coreutils) || exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$set/wine"
}

wine_finish_set() {
  debian_write_chroot "$1"
  ln -sf /machine/etc/{hosts,resolv.conf} "$1/tree/etc"
  cat >"$1/wine" <<'END'
#!/usr/bin/env bash
set=$(cd -P "$(dirname "${BASH_SOURCE[0]}")" && pwd)
home=${WINEPREFIX:-$set/home}
# A normal installation would have linked this file.
mkdir -p "$home/drive_c/windows/system32"
cp -n "$set/tree/usr/x86_64-w64-mingw32/lib/zlib1.dll" "$home/drive_c/windows/system32"
# Translates an absolute program path, which is how cargo passes it.
case "$1" in /*) set -- "/machine$1" "${@:2}" ;; esac
export WINESERVER=/usr/lib/wine/wineserver64 WINEPREFIX=/machine$home WINEDEBUG=${WINEDEBUG:--all}
exec "$set/chroot" /usr/lib/wine/wine64 "$@"
END
  chmod +x "$1/wine"
  "$1/wine" cmd /c exit >&2 || fail "the Wine of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
}

# Prints a directory in which `run` starts Linux arm64 programs, and `godot` starts Debian's Godot.
# Exits with EXIT_UNAVAILABLE if they cannot be installed.
arm64_set() {
  local set qemu
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without the arm64 checks"
  qemu=$(qemu_set) || exit "$EXIT_UNAVAILABLE"
  # shellcheck disable=SC2034
  DEBIAN_ARCHITECTURE=arm64
  export SYNCED_NODE_QEMU=$qemu/tree/usr/bin/qemu-aarch64
  set=$(debian_set godot "$ARM64_GODOT_RECIPE" "$ARM64_GODOT_MEGABYTES" arm64_finish_set godot) || exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$set"
}

# Prints the directory of QEMU's set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
qemu_set() {
  (debian_set qemu 1 200 qemu_finish_set qemu-user libc6) || exit "$EXIT_UNAVAILABLE"
}

# qemu is statically linked.
qemu_finish_set() {
  "$1/tree/usr/bin/qemu-aarch64" --version >&2
}

arm64_finish_set() {
  cat >"$1/run" <<END
#!/usr/bin/env bash
set=\$(cd -P "\$(dirname "\${BASH_SOURCE[0]}")" && pwd)
exec "$SYNCED_NODE_QEMU" "\$set/loader" --library-path "\$set/libraries:\$set/libraries/pulseaudio" "\$@"
END
  cat >"$1/godot" <<'END'
#!/usr/bin/env bash
set=$(cd -P "$(dirname "${BASH_SOURCE[0]}")" && pwd)
if [ ! -e /etc/fonts/fonts.conf ]; then export FONTCONFIG_PATH=$set/tree/etc/fonts; fi
exec "$set/run" "$set/tree/usr/bin/godot" "$@"
END
  chmod +x "$1/run" "$1/godot"
  "$1/godot" --headless --version >&2 || fail "the Godot for arm64 of Debian $DEBIAN_SUITE does not start" "$DEBIAN_INSTEAD"
}
