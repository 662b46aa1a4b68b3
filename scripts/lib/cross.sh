# shellcheck shell=bash
# Cross-compiles the extension and the server for every platform. Rust's standard libraries come
# from rustup, and zig, cargo-zigbuild and libdeflate from PyPI. The Android NDK is optional, and is
# used if ANDROID_NDK_HOME is set.

CROSS_PLATFORMS=(windows linux linux-arm64 android macos)
CROSS_RECIPE=4
CROSS_ZIGBUILD_VERSION=0.24.1
CROSS_DEFLATE_VERSION=0.9.0
CROSS_DEFLATE=$CACHE/deflate-$CROSS_DEFLATE_VERSION
# The oldest supported versions of glibc, Android and macOS.
CROSS_GLIBC=2.17
CROSS_ANDROID=26
CROSS_MACOS=11.0
CROSS_FILES=$REPOSITORY/scripts/lib/cross

# shellcheck source=SCRIPTDIR/cmake.sh
. "$REPOSITORY/scripts/lib/cmake.sh"
# shellcheck source=SCRIPTDIR/zig.sh
. "$REPOSITORY/scripts/lib/zig.sh"
# shellcheck source=SCRIPTDIR/cross/android.sh
. "$CROSS_FILES/android.sh"

# Prints a platform's Rust targets, one per architecture.
cross_targets() {
  case "$1" in
    windows) echo x86_64-pc-windows-gnu ;;
    linux) echo x86_64-unknown-linux-gnu ;;
    linux-arm64) echo aarch64-unknown-linux-gnu ;;
    android) echo aarch64-linux-android ;;
    macos) echo aarch64-apple-darwin x86_64-apple-darwin ;;
    *) fail_usage "unknown platform: $1 (there are ${CROSS_PLATFORMS[*]})" ;;
  esac
}

# Prints the path at which synced_node.gdextension expects the library, relative to
# addons/synced_node/bin.
cross_installed() {
  case "$1" in
    windows) echo windows.x86_64/synced_node.dll ;;
    linux) echo linux.x86_64/libsynced_node.so ;;
    linux-arm64) echo linux.arm64/libsynced_node.so ;;
    android) echo android.arm64/libsynced_node.so ;;
    macos) echo macos/libsynced_node.dylib ;;
  esac
}

# cross_build PLATFORM PART FILE SYMBOLS: builds a binary for distribution. PART is --lib for the
# extension or --bin=synced for the server. SYMBOLS receives the unstripped FILE, which resolves
# crash addresses to functions and lines (on macOS, only to functions).
cross_build() {
  local platform=$1 part=$2 file=$3 symbols=$4 target built=() package=synced-server profile=release
  cross_prepare
  if [ "$part" = --lib ]; then package=synced-godot profile=addon; fi
  for target in $(cross_targets "$platform"); do
    cross_require_std "$target"
    (cross_cargo "$target" zigbuild --profile "$profile" --package "$package" "$part") ||
      fail "$(basename "$file") could not be compiled for $platform (see above)"
    built+=("$(cross_built "$target" "$part")")
  done
  mkdir -p "$(dirname "$file")" "$(dirname "$symbols")"
  case "$platform" in
    macos) cross_join "$file" "$symbols" "${built[@]}"; return ;;
    windows) python3 "$CROSS_FILES/undate.py" "${built[0]}" "$symbols" ;;
    *) cp "${built[0]}" "$symbols" ;;
  esac
  cross_objcopy --strip-all "$symbols" "$file"
}

cross_built() {
  local folder=$CROSS_TARGET/$1
  case "$2 $1" in
    --bin*windows*) echo "$folder/release/synced.exe" ;;
    --bin*) echo "$folder/release/synced" ;;
    *windows*) echo "$folder/addon/synced_godot.dll" ;;
    *apple*) echo "$folder/addon/libsynced_godot.dylib" ;;
    *) echo "$folder/addon/libsynced_godot.so" ;;
  esac
}

# cross_join FILE SYMBOLS BUILT...: creates a universal macOS binary. Stripped binaries are signed
# again under their final name.
cross_join() {
  local file=$1 symbols=$2 built folder stripped=()
  shift 2
  python3 "$CROSS_FILES/universal.py" "$symbols" "$@"
  for built in "$@"; do
    folder=$(dirname "$built")/stripped
    mkdir -p "$folder"
    cross_objcopy --discard-all "$built" "$folder/$(basename "$file")"
    stripped+=("$folder/$(basename "$file")")
  done
  python3 "$CROSS_FILES/universal.py" "$file" "${stripped[@]}"
}

# Sets CROSS to the directory of the linker support files, and CROSS_TARGET to cargo's target
# directory.
cross_prepare() {
  CROSS=$CACHE/cross-$ZIG_VERSION-$CROSS_ZIGBUILD_VERSION-$CROSS_RECIPE
  CROSS_TARGET=${CARGO_TARGET_DIR:-$REPOSITORY/target}/platforms
  cmake_require
  zig_prepare || exit 1
  if [ ! -d "$CROSS" ]; then with_lock "$CACHE/cross.lock" cross_make_parts; fi
  pypi_require "$CROSS_DEFLATE/deflate" "$CROSS_DEFLATE" deflate "$CROSS_DEFLATE_VERSION"
}

cross_make_parts() {
  local work=$CROSS.parts
  if [ -d "$CROSS" ]; then return; fi
  pypi_unpack "$work" cargo-zigbuild "$CROSS_ZIGBUILD_VERSION"
  cross_make_android_parts "$work"
  python3 "$CROSS_FILES/macos_sdk.py" "${ZIG%/*}" "$CROSS_FILES/frameworks" "$work/macos"
  mv "$work" "$CROSS"
}

cross_require_std() {
  [ -d "$(rustc --print target-libdir --target "$1")" ] && return
  have rustup || fail "Rust's standard library for $1 is missing" "install it beside rustc, or use the Rust of https://rustup.rs"
  say "fetching Rust's standard library for $1, once"
  rustup target add "$1" >&2 || fail "rustup could not fetch the standard library for $1 (see above)" "check the network, then try again"
}

# Prints the path of the Rust toolchain's linker.
cross_lld() {
  echo "$(rustc --print sysroot)/lib/rustlib/$(rustc -vV | sed -n 's/^host: //p')/bin/rust-lld"
}

# rust-objcopy is next to the linker, and needs help to find its shared library.
cross_objcopy() {
  LD_LIBRARY_PATH=$(rustc --print sysroot)/lib "$(dirname "$(cross_lld)")/rust-objcopy" "$@"
}

# cross_cargo TARGET COMMAND ARGUMENT...: COMMAND is zigbuild or test. Local paths are remapped, so
# that they do not appear in the binaries.
cross_cargo() {
  local target=$1 command=$2 linked=$1 name flags
  shift 2
  name=$(echo "$target" | tr '[:lower:]-' '[:upper:]_')
  flags="--remap-path-prefix=$REPOSITORY=/synced-node --remap-path-prefix=$CROSS_TARGET=/synced-node/target/platforms --remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=/cargo"
  # The assertions of libopus contain the names of its files.
  export "CFLAGS_${target//-/_}=-ffile-prefix-map=${CARGO_HOME:-$HOME/.cargo}=/cargo"
  # With ZIG_PATH, cargo-zigbuild would prefer any installed version of the ziglang Python package.
  export PATH=$CROSS/bin:$PATH CARGO_ZIGBUILD_ZIG_COMMAND=$ZIG ZIG_GLOBAL_CACHE_DIR=$CROSS/zig-cache
  export CARGO_INCREMENTAL=0 CARGO_TARGET_DIR=$CROSS_TARGET
  case "$target" in
    *linux-gnu) linked=$target.$CROSS_GLIBC ;;
    *apple*)
      # lld honors the export list, and zig's linker does not. Line tables would need Apple's tools.
      export MACOSX_DEPLOYMENT_TARGET=$CROSS_MACOS
      flags+=" -Cdebuginfo=0 -Clinker=$(cross_lld) -Clinker-flavor=ld64.lld -Clink-arg=-syslibroot -Clink-arg=$CROSS/macos"
      flags+=" -Clink-arg=-S -Clink-arg=-adhoc_codesign -Clink-arg=-install_name -Clink-arg=@rpath/libsynced_node.dylib" ;;
    *android)
      command=build
      cross_use_android ;;
  esac
  export "CARGO_TARGET_${name}_RUSTFLAGS=$flags"
  cd "$REPOSITORY" || return 1
  if [ "$command" = build ]; then
    cargo build --target "$target" --locked "$@" >&2
  else
    cargo-zigbuild "$command" --target "$linked" --locked "$@" >&2
  fi
}
