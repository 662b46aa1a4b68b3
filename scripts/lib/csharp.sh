# shellcheck shell=bash
# Compiles the addon's C# classes and the C# examples in the documentation.

csharp_check() {
  local dotnet blocks=$REPOSITORY/target/runs/csharp-blocks
  dotnet=$(dotnet_path) || exit
  rm -rf "$blocks"
  mkdir -p "$blocks"
  awk -v folder="$blocks" '/```csharp$/ { file = folder "/" ++number ".cs"; next } /```$/ { file = "" } file { print >file }' \
    "$REPOSITORY"/addons/synced_node/docs/*.md
  export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
  "$dotnet" build "$REPOSITORY/tests/csharp" --nologo --artifacts-path "$REPOSITORY/target/csharp" -p:Blocks="$blocks" >&2 ||
    fail "the C# classes or the examples in docs/csharp.md do not compile (see above)"
}

# Prints the path of dotnet, from PATH or else from conda-forge. Exits with EXIT_UNAVAILABLE if
# neither is available.
dotnet_path() {
  type -P dotnet && return
  have micromamba || { say "dotnet is missing, and so is micromamba, which could install it"; exit "$EXIT_UNAVAILABLE"; }
  with_lock "$CACHE/dotnet.lock" dotnet_fetch >&2 || exit "$EXIT_UNAVAILABLE"
  printf '%s\n' "$CACHE/dotnet/lib/dotnet/dotnet"
}

dotnet_fetch() {
  [ -x "$CACHE/dotnet/lib/dotnet/dotnet" ] || micromamba create --yes --quiet --prefix "$CACHE/dotnet" --channel conda-forge dotnet-sdk
}
