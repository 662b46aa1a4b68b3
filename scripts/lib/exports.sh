# shellcheck shell=bash
# Exports the demo project as a user would, with Godot's own commands. Two exports are played: that
# for Linux x86_64, with Debian's release template, and that for Windows, with a template that is
# built from Debian's sources. Placeholder files replace the templates of the other platforms, and
# only their exported files are checked.

EXPORTS=$REPOSITORY/target/runs/exports
# The time limit of an exported game.
EXPORTS_SECONDS_MAX=300
# The release template prints this whenever a control leaves a container, also in a game without the
# addon. godotengine/godot#89657 reports the same error for other signals.
EXPORTS_ENGINE_FAULT="disconnect a nonexistent connection .* Signal: '(size_flags|visibility)_changed', callable: ''"

# Exports the demo for Linux, with the library that is in the repository's addon.
exports_check_linux() {
  exports_prepare
  "$REPOSITORY/scripts/install" --no-build "$EXPORTS/demo"
  "$REPOSITORY/scripts/lib/import-project" "$EXPORTS/demo"
  exports_try_linux
  exports_try_missing_platform
}

# exports_check_windows ARCHIVE: plays a whole round of the demo in Wine with two Linux players,
# first as a guest and then as the host.
exports_check_windows() {
  local template
  EXPORTS_WINE=$(wine_path) && template=$(engines_windows_template) || exit
  exports_prepare
  platforms_unpack "$1" "$EXPORTS/demo"
  "$REPOSITORY/scripts/lib/import-project" "$EXPORTS/demo"
  ln -s "$template" "$(exports_templates)/windows_release_x86_64.exe"
  exports_run Windows --export-release demo.exe
  exports_has Windows/synced_node.dll "$EXPORTS/demo/addons/synced_node/bin/windows.x86_64/synced_node.dll"
  exports_make_linux
  exports_play 1 Linux Windows Linux
  exports_play 1 Windows Linux Linux
  rm "$EXPORTS/Windows/synced_node.dll"
  exports_refuses Windows without-library "the game's library synced_node.dll is missing"
}

# exports_check ARCHIVE ARCHIVE_FOR_LINUX_ARM64: exports the demo for every other platform.
exports_check() {
  local libraries=$EXPORTS/demo/addons/synced_node/bin manifest=$EXPORTS/demo/android/build/src/debug/AndroidManifest.xml
  exports_prepare
  platforms_unpack "$1" "$EXPORTS/demo"
  platforms_unpack "$2" "$EXPORTS/demo"
  "$REPOSITORY/scripts/lib/import-project" "$EXPORTS/demo"
  exports_make_placeholders "$(exports_templates)"
  exports_make_android_sdk "$EXPORTS/android-sdk"

  exports_try_linux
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

# Copies the demo without the addon, and installs the Linux template.
exports_prepare() {
  local set editor template templates
  if [ "$(uname -m)" != x86_64 ]; then
    say "the demo's export for Linux runs only on x86_64"
    exit "$EXIT_UNAVAILABLE"
  fi
  set=$(godot_template_set) || exit
  editor=$(godot_version "$GODOT4_BIN" | cut -d . -f 1,2)
  template=$(godot_version "$set/template" | cut -d . -f 1,2)
  if [ "$editor" != "$template" ]; then
    say "Debian's template is Godot $template, and cannot run a game that Godot $editor has exported"
    exit "$EXIT_UNAVAILABLE"
  fi
  rm -rf "$EXPORTS"
  templates=$(exports_templates)
  mkdir -p "$templates"
  cp -R "$REPOSITORY/godot_project" "$EXPORTS/demo"
  rm -rf "$EXPORTS"/demo/{.godot,addons}
  ln -s "$("$set/executable")" "$templates/linux_release.x86_64"
  touch "$templates/linux_release.arm64"
}

exports_templates() {
  echo "$EXPORTS/data/godot/export_templates/$(godot_version "$GODOT4_BIN" | grep -oE '^[0-9.]+[a-z]+[0-9]*')"
}

exports_make_linux() {
  exports_run Linux --export-release demo.x86_64
  exports_has Linux/libsynced_node.so "$EXPORTS/demo/addons/synced_node/bin/linux.x86_64/libsynced_node.so"
}

exports_try_linux() {
  local game=$EXPORTS/Linux
  exports_make_linux
  exports_play 0 Linux Linux

  mv "$game/libsynced_node.so" "$EXPORTS"
  exports_refuses Linux without-library "the game's library libsynced_node.so is missing"
  mv "$EXPORTS/libsynced_node.so" "$game"

  # A higher minimum makes this Godot too old. The pack's checksums are not verified.
  cp "$game/demo.pck" "$EXPORTS"
  LC_ALL=C sed -i 's/^compatibility_minimum = [0-9]/compatibility_minimum = 9/' "$game/demo.pck"
  exports_refuses Linux too-old "it needs Godot 9"
  mv "$EXPORTS/demo.pck" "$game"
}

exports_try_missing_platform() {
  local log="$EXPORTS/Linux arm64.log" message="The exported game cannot run: the library for linux.release.arm64"
  exports_godot "$GODOT4_BIN" --headless --path "$EXPORTS/demo" --export-release "Linux arm64" \
    "$EXPORTS/demo.arm64" >"$log" 2>&1 || true
  [ "$(grep -c -F "$message" "$log")" -eq 1 ] || fail "an export without its library must say once: $message" "see $log"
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

# exports_start Linux|Windows NAME [ARGUMENT...]: runs an export, and writes its output to NAME.log.
exports_start() {
  local game
  case "$1" in
    Linux) game=("$EXPORTS/Linux/demo.x86_64") ;;
    Windows) game=("$EXPORTS_WINE" "$EXPORTS/Windows/demo.exe") ;;
  esac
  exports_godot timeout "$EXPORTS_SECONDS_MAX" "${game[@]}" --headless "${@:3}" >"$EXPORTS/$2.log" 2>&1
}

# exports_start_bot Linux|Windows NAME ARGUMENT...: the bot writes its report to NAME.json.
exports_start_bot() {
  local driver=PulseAudio folder=$EXPORTS
  if [ "$1" = Windows ]; then driver=WASAPI folder=Z:/machine$EXPORTS; fi
  exports_start "$1" "$2" --audio-driver "$driver" -- --report "$folder/$2.json" "${@:3}"
}

# exports_play SECONDS PLATFORM...: runs one bot for each PLATFORM, of which the first is the host.
# With 0 SECONDS they only watch; otherwise they talk and play every game. They must see the same
# world once all bodies are at rest.
exports_play() (
  local seconds=$1 port platform bot bots=() names=() faults code=0
  shift
  port=$(exports_free_port)
  exports_plug_in_microphone
  for platform in "$@"; do
    names+=("$1-host-$((${#names[@]} + 1))-$platform")
    exports_start_bot "$platform" "${names[-1]}" --bot "$seconds" --players $# --port "$port" --number ${#names[@]} &
    bots+=($!)
    while kill -0 "${bots[0]}" 2>/dev/null && ! grep -q "$(printf ' 0100007F:%04X ' "$port")" /proc/net/udp; do sleep 0.1; done
  done
  for bot in "${bots[@]}"; do wait "$bot" || code=$?; done
  cd "$EXPORTS" || exit 1
  faults=$(grep -E 'WARNING|ERROR|panicked' "${names[@]/%/.log}" | grep -v -E "$EXPORTS_ENGINE_FAULT") || true
  if [ "$code" -ne 0 ] || [ -n "$faults" ]; then
    say "$faults"
    fail "an export failed or printed a warning (exit code $code)" "see $1-host-*.log in $EXPORTS"
  fi
  python3 "$REPOSITORY/scripts/lib/compare_reports.py" "$seconds" "${names[@]/%/.json}" || fail "see the reports in $EXPORTS"
)

# Starts a sound server whose microphone hears speech, until the calling subshell ends. Without a
# microphone, the addon prints a warning.
exports_plug_in_microphone() {
  local set sockets server
  set=$("$REPOSITORY/scripts/setup" audio) || exit
  # The path of a socket must be short.
  sockets=$(mktemp -d)
  export PULSE_SERVER=$sockets/socket PULSE_COOKIE=$sockets/cookie
  HOME=$sockets XDG_RUNTIME_DIR=$sockets "$set/pulseaudio" -n --use-pid-file=no --exit-idle-time=-1 --realtime=no \
    --dl-search-path "$set/modules" --load=module-null-sink --load="module-null-sink sink_name=room" \
    --load="module-remap-source source_name=speech master=room.monitor" \
    --load="module-native-protocol-unix auth-anonymous=1 socket=$PULSE_SERVER" >"$EXPORTS/sound.log" 2>&1 &
  server=$!
  # shellcheck disable=SC2064
  trap "kill $server && wait $server || true; rm -rf '$sockets'" EXIT
  until "$set/pactl" set-default-source speech 2>/dev/null; do
    kill -0 "$server" || fail "the sound server does not start" "see $EXPORTS/sound.log"
    sleep 0.1
  done
  # The loop ends with the sound server.
  while tail -q -c +45 "$set"/speech/Front_*.wav; do :; done |
    "$set/pacat" --playback --raw --format=s16le --rate=48000 --channels=1 --device=room >/dev/null 2>&1 &
}

# exports_refuses Linux|Windows NAME MESSAGE: the export must exit with MESSAGE as its last error,
# and no script may fail.
exports_refuses() {
  local log=$EXPORTS/$2.log last code=0
  exports_start "$1" "$2" || code=$?
  last=$(grep -E 'WARNING|ERROR|SyncedNode' "$log" | tail -n 1) || true
  if [ "$code" -ne 1 ] || grep -q 'SCRIPT ERROR' "$log" || [[ $last != "SyncedNode is not loaded: $3"* ]]; then
    cat "$log" >&2
    fail "the $1 export exited with $code (see above), and should exit with 1 and say only: $3"
  fi
}

exports_free_port() {
  python3 -c 'import socket as s; u = s.socket(type=s.SOCK_DGRAM); u.bind(("", 0)); print(u.getsockname()[1])'
}

exports_make_placeholders() {
  # Godot only needs a macOS binary that it can sign, so the library serves as the template.
  python3 - "$1" "$EXPORTS/demo/addons/synced_node/bin/macos/libsynced_node.dylib" <<'END'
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
