# shellcheck shell=bash
# Tests the archives of scripts/package as far as one Linux machine can: in Debian's Godot, in an
# arm64 Godot under qemu, in Wine, and by inspecting the Android and macOS binaries. This does not
# replace testing on real devices.

ANDROID_PAGE=0x4000

# test_platforms ARCHIVE: ARCHIVE is the addon's archive. The other archives are in the same
# directory.
test_platforms() {
  local archive=$1 arm64=${1%.zip}-linux-arm64.zip unpacked=$REPOSITORY/target/runs/archive library servers platform
  rm -rf "$unpacked"
  platforms_unpack "$archive" "$unpacked"
  platforms_unpack "$arm64" "$unpacked"
  library=$unpacked/addons/synced_node/bin
  servers=$unpacked/servers
  for platform in windows linux linux-arm64 macos; do
    platforms_unpack "$(platforms_server_archive "$archive" "$platform")" "$servers/$platform"
  done
  step "no local paths in the binaries" platforms_check_paths "$unpacked"
  step "Linux: the oldest C library" platforms_check_glibc "$library"/linux.*/*.so "$servers"/linux*/synced
  step "Android: imported symbols" platforms_check_android "$library/android.arm64/libsynced_node.so"
  step "macOS: versions, signatures and exports" platforms_check_macos "$library/macos/libsynced_node.dylib" "$servers/macos/synced"
  step "players for the servers" cargo build --locked --package synced-bench --bin synced-bench
  step "Linux x86_64: the server with a mod" platforms_serve "$servers/linux" ./synced
  step "Linux x86_64: two players from the archive" scripts/lib/play-archive "$archive" "$GODOT4_BIN"
  optional_step "exports of the demo project" exports_check "$archive" "$arm64"
  optional_step "C#: the manual's examples" csharp_check "$archive" "$servers/linux/synced"
  optional_step "Linux arm64: two players from the archive, under qemu" platforms_play_arm64 "$arm64"
  optional_step "Linux arm64: the server with a mod, and the sandbox's tests, under qemu" platforms_serve_arm64 "$servers/linux-arm64"
  optional_step "Windows: the library, QUIC and the sandbox in Wine" platforms_try_windows "$library/windows.x86_64/synced_node.dll"
  optional_step "Windows: the exported demo in Wine, with Linux players" exports_check_windows "$archive"
  optional_step "Windows: the server with a mod, in Wine" platforms_serve_windows "$servers/windows"
}

# platforms_server_archive ARCHIVE PLATFORM
platforms_server_archive() {
  local name
  name=$(basename "$1" .zip)
  echo "$(dirname "$1")/${name/synced_node/synced}-$2.zip"
}

platforms_unpack() {
  python3 -m zipfile --extract "$1" "$2"
}

platforms_check_paths() {
  if grep -r -a -l -F -e "$REPOSITORY/" -e "${CARGO_HOME:-$HOME/.cargo}/" -e "${RUSTUP_HOME:-$HOME/.rustup}/" "$1" >&2; then fail "these files contain local paths, so the build is not reproducible"; fi
}

platforms_check_glibc() {
  local library newest
  for library in "$@"; do
    newest=$(readelf --version-info --wide "$library" | grep -o 'GLIBC_[0-9.]*' | sort -u -V | tail -n 1)
    printf 'GLIBC_%s\n%s\n' "$CROSS_GLIBC" "$newest" | sort -C -V -r ||
      fail "$library needs $newest, and has to load with $CROSS_GLIBC" "find the symbol with: readelf --dyn-syms --wide $library"
  done
}

platforms_check_android() {
  local unknown
  unknown=$(readelf --dyn-syms --wide "$1" | awk '$7 == "UND" && $8 != "" && $5 != "WEAK" { sub(/@.*/, "", $8); print $8 }' | LC_ALL=C sort -u |
    LC_ALL=C comm -23 - "$CROSS_FILES/android_symbols")
  [ -z "$unknown" ] || fail "the library for Android needs $(echo "$unknown" | tr '\n' ' ')" \
    "if bionic's libc.map.txt lists them for Android 8 (API $CROSS_ANDROID), add them to scripts/lib/cross/android_symbols"
  readelf --segments --wide "$1" | awk -v page="$ANDROID_PAGE" '$1 == "LOAD" && $NF != page { exit 1 }' ||
    fail "the library for Android does not load on devices with pages of 16 KiB"
  platforms_check_reserved_register
}

# A function with more live values than registers uses every register that the compiler may use.
platforms_check_reserved_register() {
  local code assembly=$REPOSITORY/target/runs/registers.s
  code="void use(volatile long *p) { $(for n in {0..39}; do echo "long v$n = *p;"; done) $(printf '*p = v%s;' {0..39}) }"
  ZIG=$ZIG ZIG_GLOBAL_CACHE_DIR=$CROSS/zig-cache "$CROSS_FILES/android-cc" -O2 -S -o "$assembly" -x c - <<<"$code" 2>/dev/null
  grep -q -w x17 "$assembly" && ! grep -q -w x18 "$assembly" || fail "the C compiler for Android uses the register x18, which Android reserves"
}

# platforms_check_macos LIBRARY [PROGRAM]
platforms_check_macos() {
  platforms_check_macos_file "$1" " _gdext_rust_init _xrNegotiateLoaderApiLayerInterface"
  if [ $# -gt 1 ]; then platforms_check_macos_file "$2" ""; fi
}

platforms_check_macos_file() {
  local found
  found=$(python3 "$CROSS_FILES/macos_check.py" "$1")
  [ "$found" = "$(printf '%s\n' "arm64 $CROSS_MACOS signed$2" "x86_64 $CROSS_MACOS signed$2")" ] ||
    fail "$1 has unexpected properties: $found"
}

platforms_play_arm64() {
  local set
  set=$(arm64_set) || exit
  scripts/lib/play-archive "$1" "$set/godot"
}

# platforms_serve FOLDER STARTER...: runs the server in FOLDER with a mod, and checks that the mod
# sees the changes of local players.
platforms_serve() (
  local here=$REPOSITORY/target/runs/archive/servers/linux/synced server
  cd "$1" || exit 1
  shift
  chmod +x "$here"
  rm -rf rules.* output data
  "$here" mod new rules.c >&2
  echo 'void on_event(const Mutation *mutation) { print(mutation->node_name); }' >>rules.c
  PATH=${ZIG%/*}:$PATH "$here" mod build rules.c >&2
  "$@" serve --listen 127.0.0.1:0 --game platforms --data-dir data --mod rules.elf >output 2>&1 &
  server=$!
  # shellcheck disable=SC2064
  trap "kill $server" EXIT
  until grep -q '^invite ' output; do
    kill -0 "$server" || { cat output >&2; fail "the server of $PWD does not start (see above)"; }
    sleep 0.2
  done
  "$TARGET/debug/synced-bench" --url "$(sed -n 's/^invite //p' output | tr -d '\r')" --game platforms --players 2 --processes 1 --seconds 2 >&2 &&
    grep -q ' mod: ' output || { cat output >&2; fail "the clients or the mod failed with the server in $PWD (see above)"; }
)

platforms_serve_arm64() {
  local set
  set=$(arm64_set) || exit
  platforms_serve "$1" "$set/run" ./synced
  (CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER=$set/run cross_cargo aarch64-unknown-linux-gnu test --release --package synced-mods \
    --test sandbox --test jit) || fail "the mod sandbox tests failed on arm64 (see above)"
}

platforms_serve_windows() {
  local wine
  wine=$(wine_path) || exit
  platforms_serve "$1" "$wine" synced.exe
}

# Checks that the extension loads and that the QUIC and sandbox tests pass. Wine supports fewer
# socket options than Windows.
platforms_try_windows() {
  local wine loader=$REPOSITORY/target/runs/load.exe
  wine=$(wine_path) || exit
  ZIG_GLOBAL_CACHE_DIR=$CROSS/zig-cache "$ZIG" cc -g -fno-sanitize=all -target x86_64-windows-gnu "$CROSS_FILES/load.c" -o "$loader"
  "$wine" "$loader" "Z:\\machine${1//\//\\}" >&2 || fail "the library for Windows does not load (see above)"
  (CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER=$wine cross_cargo x86_64-pc-windows-gnu test --release --package synced-transport --package synced-mods \
    --lib --test sandbox --test jit) || fail "the tests of QUIC or of the sandbox do not pass in Wine (see above)"
}
