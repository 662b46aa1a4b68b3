# shellcheck shell=bash
# Builds the variants of Godot that Debian does not distribute, from its source package: a release
# template for Windows, and an editor with C#. Both are headless, and have only the modules that the
# addon and the demo need. A build that was interrupted continues where it stopped.

ENGINES_RECIPE=1
ENGINES_TOOLS_MEGABYTES=3000
ENGINES_BUILD_MEGABYTES=3000
ENGINES_FILES=$REPOSITORY/scripts/lib/engines
# The extension binds the OpenXR classes, so it does not load without that module.
ENGINES_MODULES=(freetype gdscript godot_physics_2d mbedtls openxr regex svg text_server_fb webp)
# Debian removes these libraries from Godot's sources.
ENGINES_UNBUNDLED=(certs freetype libpng libwebp mbedtls openxr pcre2 zlib zstd)

# shellcheck source=SCRIPTDIR/engines/dotnet.sh
. "$ENGINES_FILES/dotnet.sh"
# shellcheck source=SCRIPTDIR/engines/windows.sh
. "$ENGINES_FILES/windows.sh"

# engines_folder NAME BUILD: prints the folder of an engine, and builds the engine if it is missing.
# BUILD is called in a work folder that has Godot's sources in godot/, and fills built/. Exits with
# EXIT_UNAVAILABLE if the compilers cannot be installed.
engines_folder() {
  local folder=$CACHE/$1-$DEBIAN_SUITE-$ENGINES_RECIPE
  if [ ! -d "$folder" ]; then
    ENGINES_TOOLS=$(engines_tools) || exit
    with_lock "$CACHE/$1.lock" engines_build "$folder" "$2" >&2 || exit 1
  fi
  printf '%s\n' "$folder"
}

engines_tools() {
  # shellcheck disable=SC2034
  local DEBIAN_INSTEAD="continue without the checks of Godot for Windows and for C#"
  (debian_set engine-tools "$ENGINES_RECIPE" "$ENGINES_TOOLS_MEGABYTES" engines_finish_tools base-files bash cmake coreutils dash \
    g++ g++-mingw-w64-x86-64-posix make pkgconf scons lib{freetype,mbedtls,openxr,pcre2,png,webp,z-mingw-w64,zstd}-dev) ||
    exit "$EXIT_UNAVAILABLE"
}

engines_finish_tools() {
  local tool
  debian_write_chroot "$1"
  # A normal installation would have made these links.
  for tool in "$1"/tree/usr/bin/x86_64-w64-mingw32-*-posix; do ln -sf "${tool##*/}" "${tool%-posix}"; done
  "$1/chroot" scons --version >/dev/null || fail "SCons does not start in its own root directory on this machine" "$DEBIAN_INSTEAD"
}

engines_build() {
  local folder=$1 work=$1.making
  # shellcheck disable=SC2034
  local DEBIAN_INSTEAD="continue without the checks of Godot for Windows and for C#"
  if [ -d "$folder" ]; then return; fi
  say "building ${folder##*/}, once; this takes about 15 minutes on two idle cores"
  debian_require_space "$ENGINES_BUILD_MEGABYTES"
  mkdir -p "$work/built" && cd "$work" || return 1
  if [ ! -f godot/thirdparty/certs/ca-bundle.crt ]; then
    debian_unpack_sources "$work" godot || return 1
    # The build reads this file even if it includes no certificates.
    install -D -m 644 /dev/null godot/thirdparty/certs/ca-bundle.crt
  fi
  "$2" >build.log 2>&1 || { tail -n 30 build.log; fail "${folder##*/} could not be built" "see $work/build.log"; }
  mv built "$folder" && cd "$folder" && rm -rf "$work"
}

# engines_scons OPTION...: -Og compiles almost as fast as -O0, and is fast enough for the demo.
engines_scons() {
  local name options=()
  for name in "${ENGINES_MODULES[@]}"; do options+=("module_${name}_enabled=yes"); done
  for name in "${ENGINES_UNBUNDLED[@]}"; do options+=("builtin_$name=no"); done
  "$ENGINES_TOOLS/chroot" scons --directory godot --jobs "$(nproc)" arch=x86_64 scu_build=yes optimize=custom ccflags=-Og \
    warnings=no progress=no modules_enabled_by_default=no accesskit=no brotli=no d3d12=no opengl3=no sdl=no vulkan=no \
    "${options[@]}" "$@"
}
