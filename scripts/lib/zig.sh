# shellcheck shell=bash
# Installs zig from PyPI. It compiles and links C for every platform, for scripts/package and for
# mods.

ZIG_VERSION=0.17.1
ZIG=$CACHE/zig-$ZIG_VERSION/ziglang/zig

# shellcheck source=SCRIPTDIR/pypi.sh
. "$REPOSITORY/scripts/lib/pypi.sh"

# Downloads zig once for all clones.
zig_prepare() {
  pypi_require "$ZIG" "$CACHE/zig-$ZIG_VERSION" ziglang "$ZIG_VERSION"
}
