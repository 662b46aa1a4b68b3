# shellcheck shell=bash
# Plays the manual's C# examples in a Godot with the mono module.

CSHARP_GAME=$REPOSITORY/target/runs/csharp

# csharp_check ARCHIVE SERVER: ARCHIVE is the addon's archive, and SERVER the program `synced`.
csharp_check() {
  local engine network
  # shellcheck disable=SC2034
  network=$("$REPOSITORY/scripts/setup" network) && DOTNET_ROOT=$(dotnet_root) && engine=$(engines_dotnet_godot) || exit
  rm -rf "$CSHARP_GAME"
  mkdir -p "$(dirname "$CSHARP_GAME")"
  cp -R "$REPOSITORY/tests/godot/csharp" "$CSHARP_GAME"
  platforms_unpack "$1" "$CSHARP_GAME"
  "$REPOSITORY/scripts/lib/import-project" "$CSHARP_GAME"
  csharp_extract_examples
  csharp_compile "$engine" || fail "the C# classes or the manual's C# examples do not compile (see above)"
  # The examples use fixed ports, and one of them listens on all addresses.
  # shellcheck disable=SC2016
  GODOT=$engine/godot XDG_DATA_HOME=$CSHARP_GAME/.godot/data unshare --net --pid --fork --kill-child bash -c '
    cd "$1" && "$2" link set lo up && "$2" address add 10.0.0.1/24 dev lo && "$2" route add default dev lo src 10.0.0.1 || exit 1
    "$3" serve --game Game --listen 127.0.0.1:7000 --data-dir .godot/server --temporary-world >.godot/server.log 2>&1 &
    "$GODOT" --headless --script res://addons/synced_node/testing/run.gd -- --timeout=300 --round-trip=80 --loss=2 --fps=72 "${@:4}"
  ' csharp "$CSHARP_GAME" "$network/ip" "$2" res://tests/{icon,target,menu,game,members}_test.gd </dev/null >&2 ||
    fail "the manual's C# examples do not play (see above)"
}

# Godot requires a script's file to be named after its class.
csharp_extract_examples() {
  awk -v folder="$CSHARP_GAME" '
    /```csharp$/ { code = ""; inside = 1; next }
    inside && /```$/ { inside = 0; printf "%s", code >(folder "/" name ".cs") }
    inside && /partial class/ { name = $4 }
    inside { code = code $0 "\n" }' "$REPOSITORY"/addons/synced_node/docs/*.md
}

# Compiles the game as Godot.NET.Sdk does.
csharp_compile() {
  local output=$CSHARP_GAME/.godot/mono/temp/bin/Debug
  mkdir -p "$output"
  printf 'is_global = true\nbuild_property.GodotProjectDir = %s/\n' "$CSHARP_GAME" >"$output/.editorconfig"
  dotnet_compile "$output/Game.dll" -warnaserror -reference:"$1/GodotSharp/Api/Debug/GodotSharp.dll" \
    -analyzer:"$1/Godot.SourceGenerators.dll" -analyzerconfig:"$output/.editorconfig" -recurse:"$CSHARP_GAME/*.cs"
}
