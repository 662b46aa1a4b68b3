# shellcheck shell=bash
# Finds or installs CMake and a build tool for it. The opus crate compiles libopus with them.

# shellcheck source=SCRIPTDIR/debian.sh
. "$REPOSITORY/scripts/lib/debian.sh"

CMAKE_RECIPE=1

# Puts cmake and ninja from Debian on PATH, unless the machine has its own tools.
cmake_require() {
  # shellcheck disable=SC2034
  local set DEBIAN_ARCHITECTURE='' DEBIAN_INSTEAD="install cmake and ninja or make, which compile libopus"
  # On Windows, CMake uses Visual Studio's build tool.
  if have cmake && { have ninja || have make || [ "${OS:-}" = Windows_NT ]; }; then return; fi
  [ "${OS:-}" != Windows_NT ] || fail "CMake is missing, which compiles libopus" "install it from https://cmake.org, and open Git Bash again"
  set=$(debian_set cmake "$CMAKE_RECIPE" 400 cmake_finish cmake ninja-build) || exit 1
  export PATH=$set/bin:$PATH
}

# CMake locates its modules, and starts itself again, by the name that it was started with. That
# name must therefore be the launcher's.
cmake_finish() {
  local program
  mkdir "$1/bin"
  ln -s tree/usr/share "$1/share"
  for program in cmake ninja; do
    cat >"$1/bin/$program" <<EOF
#!/bin/sh
set=\$(cd -P "\$(dirname "\$0")/.." && pwd)
exec "\$set/loader" --library-path "\$set/libraries" --argv0 "\$set/bin/$program" "\$set/tree/usr/bin/$program" "\$@"
EOF
    chmod +x "$1/bin/$program"
    "$1/bin/$program" --version >/dev/null || fail "Debian's $program does not start (see above)" "$DEBIAN_INSTEAD"
  done
}
