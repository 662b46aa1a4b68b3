# shellcheck shell=bash
# Exports the demo project for every platform as a user would, with Godot's own commands and the
# addon from an archive. Godot's export templates are not available as packages, so placeholder
# files replace them. The Linux template is Godot itself, which runs the exported game.

EXPORTS=$REPOSITORY/target/runs/exports

# exports_check ARCHIVE ARCHIVE_FOR_LINUX_ARM64
exports_check() {
  local libraries=$EXPORTS/addons/synced_node/bin manifest=$EXPORTS/demo/android/build/src/debug/AndroidManifest.xml
  rm -rf "$EXPORTS"
  mkdir -p "$EXPORTS"
  cp -R "$REPOSITORY/godot_project" "$EXPORTS/demo"
  rm -rf "$EXPORTS/demo/.godot"
  platforms_unpack "$1" "$EXPORTS"
  platforms_unpack "$2" "$EXPORTS"
  "$REPOSITORY/scripts/lib/import-project" "$EXPORTS/demo"
  exports_make_templates "$EXPORTS/data/godot/export_templates/$("$GODOT4_BIN" --version | grep -oE '^[0-9.]+[a-z]+[0-9]*' | tail -n 1)"
  exports_make_android_sdk "$EXPORTS/android-sdk"

  exports_run Windows --export-release demo.exe
  exports_has Windows/synced_node.dll "$libraries/windows.x86_64/synced_node.dll"
  exports_run Linux --export-release demo.x86_64
  exports_has Linux/libsynced_node.so "$libraries/linux.x86_64/libsynced_node.so"
  exports_play "$EXPORTS/Linux/demo.x86_64"
  exports_run "Linux arm64" --export-release demo.arm64
  exports_has "Linux arm64/libsynced_node.so" "$libraries/linux.arm64/libsynced_node.so"
  # Godot signs the library again.
  exports_run macOS --export-release demo.app
  platforms_check_macos "$EXPORTS/macOS/demo.app/Contents/Frameworks/libsynced_node.dylib"
  # Godot's part ends here. Gradle would build the APK from the exported files.
  exports_run Quest --export-debug demo.apk --install-android-build-template
  exports_has demo/android/build/libs/debug/arm64-v8a/libsynced_node.so "$libraries/android.arm64/libsynced_node.so"
  grep -q android.permission.INTERNET "$manifest" || fail "the Quest export lacks the Internet permission: see $manifest"
  grep -q IMMERSIVE_HMD "$manifest" || fail "the export for Quest does not start in the headset: see $manifest"
}

# exports_run PRESET --export-release|--export-debug FILE [OPTION...]: also checks Godot's output,
# because Godot exits with 0 even if a library is missing.
exports_run() {
  local log=$EXPORTS/$1.log code=0
  mkdir -p "$EXPORTS/$1"
  exports_godot "$GODOT4_BIN" --headless --path "$EXPORTS/demo" "${@:4}" "$2" "$1" "$EXPORTS/$1/$3" >"$log" 2>&1 || code=$?
  if [ "$code" -ne 0 ] || grep -q -E '^(SCRIPT )?ERROR:|completed with warnings' "$log"; then
    grep -v savepack "$log" >&2
    fail "the demo project cannot be exported for $1 (exit code $code; see Godot's output above)"
  fi
}

exports_godot() {
  XDG_DATA_HOME=$EXPORTS/data XDG_CONFIG_HOME=$EXPORTS/config ANDROID_HOME=$EXPORTS/android-sdk \
    JAVA_HOME=$EXPORTS/android-sdk/java "$@" </dev/null
}

exports_has() {
  cmp "$EXPORTS/$1" "$2" >&2 || fail "the export $1 is not the library of its platform"
}

# exports_play PROGRAM: hosts a session until all bodies are at rest. For Debian's Godot, PROGRAM is
# a copy of its loader.
exports_play() {
  local set starter=()
  set=$(dirname "$GODOT4_BIN")
  if [ -e "$set/loader" ]; then starter=(--library-path "$set/libraries:$set/libraries/pulseaudio" "$set/tree/usr/bin/godot"); fi
  exports_godot timeout 300 "$1" ${starter[@]+"${starter[@]}"} --headless -- --port "$(exports_free_port)" --bot 0 \
    --report "$EXPORTS/report.json" >&2 || fail "the Linux export failed to run (see above)"
}

exports_free_port() {
  python3 -c 'import socket as s; u = s.socket(type=s.SOCK_DGRAM); u.bind(("", 0)); print(u.getsockname()[1])'
}

exports_make_templates() {
  local set
  set=$(dirname "$GODOT4_BIN")
  mkdir -p "$1"
  # Godot stores the icon and the version in the template's resources, so any program with resources
  # works.
  echo "1 RCDATA { 0 }" >"$EXPORTS/resources.rc"
  ZIG_GLOBAL_CACHE_DIR=$CROSS/zig-cache "$ZIG" cc -target x86_64-windows-gnu "$CROSS_FILES/load.c" "$EXPORTS/resources.rc" \
    -o "$1/windows_release_x86_64.exe"
  touch "$1/linux_release.arm64"
  if [ -e "$set/loader" ]; then cp -L "$set/loader" "$1/linux_release.x86_64"; else cp -L "$GODOT4_BIN" "$1/linux_release.x86_64"; fi
  # Godot only needs a macOS binary that it can sign, so the library serves as the template.
  python3 - "$1" "$EXPORTS/addons/synced_node/bin/macos/libsynced_node.dylib" <<'END'
import sys, zipfile

folder, program = sys.argv[1:]
with zipfile.ZipFile(f"{folder}/macos.zip", "w") as template:
    template.write(program, "macos_template.app/Contents/MacOS/godot_macos_release.universal")
    template.writestr("macos_template.app/Contents/Info.plist", '<plist version="1.0"><dict><key>CFBundleExecutable</key>'
        "<string>$binary</string><key>CFBundleIdentifier</key><string>$bundle_identifier</string></dict></plist>")
with zipfile.ZipFile(f"{folder}/android_source.zip", "w") as template:
    template.writestr("build.gradle", "")
    template.writestr("res/values/themes.xml", "")
    gradle = zipfile.ZipInfo("gradlew")
    gradle.external_attr = 0o755 << 16
    template.writestr(gradle, "#!/bin/sh\n")
END
}

# Godot checks that these files exist. Only Gradle would run them.
exports_make_android_sdk() {
  local tool
  for tool in platform-tools/adb build-tools/35.0.0/apksigner java/bin/java; do
    mkdir -p "$1/$(dirname "$tool")"
    printf '#!/bin/sh\n' >"$1/$tool"
    chmod +x "$1/$tool"
  done
  mkdir -p "$EXPORTS/data/godot/keystores"
  touch "$EXPORTS/data/godot/keystores/debug.keystore"
}
