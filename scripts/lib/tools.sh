# shellcheck shell=bash
# Finds or installs the Rust tools.

CARGO_DENY_VERSION=0.20.2
# The version to install from conda-forge.
CARGO_DENY_CONDA_VERSION=0.19.0
NEXTEST_VERSION=0.9.143

tools_require_compilers() {
  have cargo || fail "cargo is missing" "install Rust, see https://rustup.rs"
  # On Windows, Cargo finds Visual Studio's compiler by itself.
  [ "${OS:-}" = Windows_NT ] || have "${CC:-cc}" || fail "a C compiler is missing, which the ring crate needs" \
    "install gcc or clang (build-essential on Debian and Ubuntu), or set CC to one"
}

# Puts nextest on PATH, built into the cache if it is missing or too old.
tools_require_nextest() {
  local root=$CACHE/cargo-nextest-$NEXTEST_VERSION
  if cargo nextest list --help 2>/dev/null | grep oneline >/dev/null; then return; fi
  with_lock "$CACHE/cargo-nextest.lock" tools_install "$root" cargo-nextest "$NEXTEST_VERSION" ||
    fail "cargo-nextest could not be built (see above)" "check the network, then try again"
  # Cargo prefers its own bin folder to PATH, unless PATH names that folder.
  export PATH=$root/bin:$PATH:${CARGO_HOME:-$HOME/.cargo}/bin
}

# Prints the path of a prebuilt cargo-deny, from the cache, PATH or conda-forge.
tools_find_cargo_deny() {
  local conda=$CACHE/cargo-deny-$CARGO_DENY_CONDA_VERSION
  if type -P "$CACHE/cargo-deny-$CARGO_DENY_VERSION/bin/cargo-deny" || type -P cargo-deny; then return; fi
  if [ ! -x "$conda/bin/cargo-deny" ] && have micromamba; then
    with_lock "$CACHE/cargo-deny.lock" micromamba create --yes --quiet --prefix "$conda" \
      --channel conda-forge "cargo-deny=$CARGO_DENY_CONDA_VERSION" >&2 || return 1
  fi
  type -P "$conda/bin/cargo-deny"
}

# Prints the path of cargo-deny. If it is missing, builds it into the cache, leaving the user's own
# tools unchanged.
tools_cargo_deny() {
  local root=$CACHE/cargo-deny-$CARGO_DENY_VERSION
  if tools_find_cargo_deny; then return; fi
  say "building cargo-deny $CARGO_DENY_VERSION, once"
  with_lock "$CACHE/cargo-deny.lock" tools_install "$root" cargo-deny "$CARGO_DENY_VERSION" ||
    fail "cargo-deny could not be built (see above)" "check the network, then try again"
  printf '%s\n' "$root/bin/cargo-deny"
}

# Builds in a target directory in the cache, because the caller's may be in use.
tools_install() {
  local root=$1 name=$2 version=$3 target=$CACHE/.making-$2
  if [ -x "$root/bin/$name" ]; then return; fi
  cargo install --locked --root "$root" --target-dir "$target" --version "$version" "$name" >&2 || return 1
  rm -rf "$target"
}
