# shellcheck shell=bash
# Installs a virtual display (Xvfb), input automation (xdotool), software rendering (Mesa's
# llvmpipe) and an OpenXR runtime that needs no headset (Monado) into the cache.

DISPLAY_RECIPE=4
DISPLAY_MEGABYTES=1800
DISPLAY_PACKAGES=(xvfb mesa-vulkan-drivers monado-service libopenxr1-monado xdotool patchelf)
DISPLAY_SCREEN=1280x720x24
DISPLAY_START_SECONDS=30

# Prints the directory of the display set. Exits with EXIT_UNAVAILABLE if it cannot be installed.
display_set() {
  # shellcheck disable=SC2034
  DEBIAN_INSTEAD="continue without rendering"
  (debian_set display "$DISPLAY_RECIPE" "$DISPLAY_MEGABYTES" display_finish_set "${DISPLAY_PACKAGES[@]}") ||
    exit "$EXIT_UNAVAILABLE"
}

display_finish_set() {
  display_gather_libraries "$1" || fail "Debian $DEBIAN_SUITE has Monado's libraries in an unexpected location"
  debian_write_binder "$1"
  display_write_runtime "$1"
  display_relocate_xvfb "$1"
  (display_start "$1") || fail "the Xvfb of Debian $DEBIAN_SUITE does not start on this machine" "$DEBIAN_INSTEAD"
  say "the display is ready"
}

# Creates the symlinks that a normal installation would provide, or that replace its library search
# paths.
display_gather_libraries() (
  cd -P "$1/libraries" && ln -s blas/libblas.so.? lapack/liblapack.so.? pulseaudio/*.so ../*.so.* . && [ -e libblas.so.3 ]
)

# Writes the OpenXR runtime manifest. A library path that contains a slash is relative to the
# manifest.
display_write_runtime() {
  cat >"$1/openxr_runtime.json" <<'EOF'
{
    "file_format_version": "1.0.0",
    "runtime": { "name": "Monado", "library_path": "./libraries/libopenxr_monado.so" }
}
EOF
}

# Xvfb has a hard-coded path to /usr/bin/xkbcomp, which the machine may lack. This patches a copy of
# Xvfb to run programs/xkbcomp instead, a relative path of the same length.
display_relocate_xvfb() {
  mkdir "$1/programs"
  LC_ALL=C sed 's,\x00/usr/bin\x00,\x00programs\x00,' "$1/tree/usr/bin/Xvfb" >"$1/programs/Xvfb"
  cat >"$1/programs/xkbcomp" <<'EOF'
#!/bin/sh
exec ./loader --library-path ./libraries ./tree/usr/bin/xkbcomp "$@"
EOF
  cat >"$1/programs/xdotool" <<'EOF'
#!/bin/sh
set=${0%/*}/..
exec "$set/loader" --library-path "$set/libraries" "$set/tree/usr/bin/xdotool" "$@"
EOF
  chmod +x "$1"/programs/*
}

# Starts a private Xvfb, and sets DISPLAY once it is ready. Xvfb is terminated whenever this process
# exits.
display_start() {
  local log number
  log=$(mktemp)
  exec 8< <(display_run_xvfb "$1" 2>"$log")
  if ! read -r -t "$DISPLAY_START_SECONDS" -u 8 number; then
    cat "$log" >&2
    rm -f "$log"
    return 1
  fi
  exec 8<&-
  rm -f "$log"
  export DISPLAY=:$number
}

# Xvfb itself picks a free display, and writes its number to standard output.
display_run_xvfb() {
  cd "$1" || exit 1
  exec setpriv --pdeathsig TERM ./loader --library-path ./libraries ./programs/Xvfb \
    -displayfd 1 -screen 0 "$DISPLAY_SCREEN" -xkbdir "$PWD/tree/usr/share/X11/xkb" -nolisten tcp -noreset
}

# display_exec SET COMMAND...: replaces this process with COMMAND. A binary is started with the
# set's loader, because the drivers need the set's libc, which may be newer than the machine's.
display_exec() {
  local set=$1 program
  program=$(type -P "$2") || fail "$2 is not a program that can be run"
  shift 2
  display_export_drivers "$set"
  if [ "$(head -c 4 "$program" | tail -c 3)" != ELF ]; then exec "$program" "$@"; fi
  # Godot starts its own executable, which therefore must not be the loader.
  if [[ ${program##*/} == [Gg]odot* || $program -ef ${GODOT4_BIN:-} ]]; then
    program=$("$set/bind" "$program") || exit
    exec "$program" "$@"
  fi
  exec "$set/loader" --library-path "$set/libraries" "$program" "$@"
}

# Makes child processes use the set's drivers instead of a real display.
display_export_drivers() {
  local graphics=$1/tree/usr
  unset WAYLAND_DISPLAY XAUTHORITY
  export SYNCED_NODE_DISPLAY_SET=$1
  export VK_DRIVER_FILES VK_ICD_FILENAMES LIBGL_DRIVERS_PATH LIBGL_ALWAYS_SOFTWARE=1 XLOCALEDIR
  VK_DRIVER_FILES=$(echo "$graphics"/share/vulkan/icd.d/lvp_icd*.json)
  VK_ICD_FILENAMES=$VK_DRIVER_FILES
  LIBGL_DRIVERS_PATH=$(cd -P "$1/libraries" && pwd)/dri
  XLOCALEDIR=$graphics/share/X11/locale
}
