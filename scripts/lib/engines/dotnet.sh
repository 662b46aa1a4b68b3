# shellcheck shell=bash
# Builds Godot's editor binary with the mono module, and its C# libraries. Godot's own projects for
# them need packages from NuGet, so the compiler is called directly. The binary runs games, but it
# cannot open the editor, whose C# tools are not built.

# The oldest version that Godot supports.
DOTNET_VERSION=8

# Prints the folder with the launcher `godot`, GodotSharp/ and the source generators for games. Set
# DOTNET_ROOT first.
engines_dotnet_godot() {
  engines_folder godot-dotnet engines_build_dotnet
}

engines_build_dotnet() {
  local mono=godot/modules/mono api=built/GodotSharp/Api/Debug glue=godot/modules/mono/glue/GodotSharp roslyn generators
  roslyn=("$(dotnet_part sdk)"/Roslyn/bincore/Microsoft.CodeAnalysis{,.CSharp}.dll)
  generators=$mono/editor/Godot.NET.Sdk/Godot.SourceGenerators
  engines_scons platform=linuxbsd target=editor module_{godot_physics_3d,mono}_enabled=yes alsa=no dbus=no fontconfig=no \
    pulseaudio=no speechd=no udev=no wayland=no x11=no use_static_cpp=no || return 1
  mkdir -p "$api" && cp godot/bin/godot.linuxbsd.editor.x86_64.mono built/godot.bin && engines_write_dotnet_launcher built &&
    XDG_DATA_HOME=$PWD/home XDG_CONFIG_HOME=$PWD/home XDG_CACHE_HOME=$PWD/home built/godot --headless --generate-mono-glue "$mono/glue" &&
    python3 -B -c "import sys; sys.path.append('$mono/build_scripts'); import build_assemblies as it; it.generate_sdk_package_versions()" ||
    return 1
  # This analyzer needs a library that the SDK lacks, and generates no code.
  rm -f "$generators/ClassPartialModifierAnalyzer.cs"
  dotnet_compile built/Godot.SourceGenerators.dll "${roslyn[@]/#/-reference:}" -recurse:"$generators/*.cs" &&
    dotnet_compile internal.dll "${roslyn[@]/#/-reference:}" -recurse:"$glue/Godot.SourceGenerators.Internal/*.cs" &&
    dotnet_compile "$api/GodotSharp.dll" -analyzer:internal.dll -recurse:"$glue/GodotSharp/*.cs" &&
    dotnet_compile "$api/GodotPlugins.dll" -reference:"$api/GodotSharp.dll" -recurse:"$glue/GodotPlugins/*.cs" &&
    printf '{"runtimeOptions": {"framework": {"name": "Microsoft.NETCore.App", "version": "%s.0.0"}}}\n' "$DOTNET_VERSION" \
      >"$api/GodotPlugins.runtimeconfig.json"
}

# The binary needs the loader of the compilers' set, and looks for GodotSharp/ beside that loader.
engines_write_dotnet_launcher() {
  cp -L "$ENGINES_TOOLS/loader" "$1/loader"
  cat >"$1/godot" <<END
#!/bin/sh
here=\$(cd -P "\$(dirname "\$0")" && pwd)
export DOTNET_ROOT="$DOTNET_ROOT" DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
exec "\$here/loader" --library-path "$ENGINES_TOOLS/libraries" "\$here/godot.bin" "\$@"
END
  chmod +x "$1/godot"
}

# dotnet_compile LIBRARY ARGUMENT...: runs the C# compiler of DOTNET_ROOT.
dotnet_compile() {
  local references=("$(dotnet_part packs/Microsoft.NETCore.App.Ref)"/ref/*/*.dll)
  DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 "$DOTNET_ROOT/dotnet" "$(dotnet_part sdk)/Roslyn/bincore/csc.dll" -nologo -noconfig -unsafe \
    -target:library -define:"GODOT;DEBUG;TOOLS" "${references[@]/#/-reference:}" -out:"$1" "${@:2}" >&2
}

# Prints one of the versioned folders in this folder of DOTNET_ROOT.
dotnet_part() {
  compgen -G "$DOTNET_ROOT/$1/$DOTNET_VERSION.*" | tail -n 1
}

# Prints the folder of a .NET with the SDK of DOTNET_VERSION: DOTNET_ROOT, or else conda-forge's.
# Exits with EXIT_UNAVAILABLE if neither is available.
dotnet_root() {
  local prefix=$CACHE/dotnet-$DOTNET_VERSION
  if [ -n "${DOTNET_ROOT:-}" ] && [ -n "$(dotnet_part sdk)" ]; then printf '%s\n' "$DOTNET_ROOT"; return; fi
  with_lock "$CACHE/dotnet.lock" dotnet_fetch "$prefix" >&2 || exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$prefix/lib/dotnet"
}

dotnet_fetch() {
  if [ -x "$1/lib/dotnet/dotnet" ]; then return; fi
  have micromamba || fail "the .NET SDK $DOTNET_VERSION is missing" "install it and set DOTNET_ROOT, or install micromamba"
  micromamba create --yes --quiet --prefix "$1" --channel conda-forge "dotnet-sdk=$DOTNET_VERSION"
}
