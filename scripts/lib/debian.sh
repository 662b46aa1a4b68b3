# shellcheck shell=bash
# Unpacks packages from a newer Debian release into the cache, with all their dependencies,
# including libc. Needs apt and dpkg-deb, but not root: apt uses a private state directory, and
# nothing is installed. Mirrors, proxies and credentials come from the machine's apt configuration.

DEBIAN_SUITE=forky
# Set this to fetch packages for another architecture, for use with an emulator.
DEBIAN_ARCHITECTURE=

# debian_set NAME RECIPE MEGABYTES FINISH PACKAGE...: prints the directory of a package set, and
# creates the set if it is missing. Increment RECIPE to invalidate sets that older scripts created.
#   tree/      the unpacked packages        loader     -> the set's own ld.so
#   packages   their names and versions     libraries  -> the folder to give to its --library-path
# FINISH is called with the directory to complete and test the set, before other processes can see
# it.
debian_set() {
  local name=$1 recipe=$2 target
  shift 2
  debian_require_tools
  target=$CACHE/$name-$DEBIAN_SUITE-$(debian_architecture)-$recipe
  if [ ! -d "$target" ]; then
    with_lock "$CACHE/$name.lock" debian_make_set "$target" "$name" "$@" || return 1
  fi
  printf '%s\n' "$target"
}

# debian_write_starter SET NAME PROGRAM: writes the launcher SET/NAME, which starts PROGRAM (a path
# in the set) with the set's loader, because the set's libc may be newer than the machine's.
debian_write_starter() {
  cat >"$1/$2" <<EOF
#!/bin/sh
set=\$(cd -P "\$(dirname "\$0")" && pwd)
exec "\$set/loader" --library-path "\$set/libraries" "\$set/$3" "\$@"
EOF
  chmod +x "$1/$2"
}

# debian_write_binder SET: writes the script SET/bind, for programs that start themselves again
# through /proc/self/exe, which is the loader if they are its argument. The set must contain patchelf.
#
# `SET/bind PROGRAM [FOLDERS]` prints the path of a copy of PROGRAM that has the set's loader as its
# interpreter, and searches the set's libraries and then FOLDERS. Unlike LD_LIBRARY_PATH, its RPATH
# does not reach the programs that it starts. The copy contains absolute paths, so it is made on first
# use, and again if a set has moved or PROGRAM has changed.
debian_write_binder() {
  local library
  debian_write_starter "$1" patchelf tree/usr/bin/patchelf
  # The loader ignores a program's RPATH for the dependencies of a library that has a RUNPATH.
  while read -r library; do
    if [ -n "$("$1/patchelf" --print-rpath "$library" 2>/dev/null)" ]; then
      "$1/patchelf" --remove-rpath "$library" || fail "patchelf cannot change $library" "$DEBIAN_INSTEAD"
    fi
  done < <(find "$1/libraries/" -maxdepth 1 -type f -name '*.so*')
  cat >"$1/bind" <<'END'
#!/bin/sh
set -e
set=$(cd -P "${0%/*}" && pwd)
folders=$set/libraries${2:+:$2}
key=$({ stat --dereference --format '%n %s %Y' "$1" && echo "$folders"; } | cksum)
copy=$set/bound/${key%% *}/${1##*/}
if [ ! -x "$copy" ]; then
  mkdir -p "${copy%/*}"
  # Replacing a copy would invalidate /proc/self/exe in the processes that run it.
  exec 9>"$copy.lock"
  flock 9
  if [ ! -x "$copy" ]; then
    own=$("$set/patchelf" --print-rpath "$1")
    "$set/patchelf" --set-interpreter "$set/loader" --force-rpath --set-rpath "$folders${own:+:$own}" \
      --output "$copy.making" "$1"
    mv "$copy.making" "$copy"
  fi
fi
printf '%s\n' "$copy"
END
  chmod +x "$1/bind"
}

# debian_write_chroot SET: writes the launcher SET/chroot, for programs that start their helpers from
# fixed Debian paths. It runs a command with the set as its root directory, in the caller's working
# directory. The machine's root is mounted at /machine. The set must contain bash.
debian_write_chroot() {
  mkdir -p "$1"/tree/{machine,proc,dev,sys,tmp}
  cat >"$1/chroot" <<'END'
#!/usr/bin/env bash
set=$(cd -P "$(dirname "${BASH_SOURCE[0]}")" && pwd)
as=()
if [ "$(id -u)" -ne 0 ]; then as=(--user --map-root-user); fi
exec unshare "${as[@]}" --mount bash -c '
  set -e
  tree=$1 here=$2; shift 2
  mount --rbind / "$tree/machine"
  for name in proc dev sys tmp; do mount --rbind "/$name" "$tree/$name"; done
  exec chroot "$tree" /usr/bin/bash -c "cd \"/machine\$1\" && shift && PATH=/usr/bin exec \"\$@\"" chroot "$here" "$@"
' chroot "$set/tree" "$(pwd -P)" "$@"
END
  chmod +x "$1/chroot"
}

# debian_unpack_sources FOLDER PACKAGE...: unpacks the upstream archive of each source package into
# FOLDER/PACKAGE, without Debian's patches.
debian_unpack_sources() (
  local folder=$1 apt=$1/apt package
  shift
  debian_require_tools
  say "fetching the sources of $* of Debian $DEBIAN_SUITE"
  rm -rf "$apt"
  mkdir -p "$apt"/{state/lists/partial,archives/partial,keys} && cd "$apt" || exit 1
  debian_find_archive "$apt"
  sed -i 's/^deb /deb-src /' sources.list
  { debian_apt "$apt" -qq update && debian_apt "$apt" -qq source --download-only --tar-only "$@"; } >/dev/null ||
    fail "the sources could not be fetched (see above)" "try again; or $DEBIAN_INSTEAD"
  rm -f ./*.asc
  for package in "$@"; do
    mkdir -p "$folder/$package" && tar -x -f "$package"_*.orig.tar.* -C "$folder/$package" --strip-components 1 --no-same-owner || exit 1
  done
  rm -rf "$apt"
)

debian_architecture() {
  if [ -n "$DEBIAN_ARCHITECTURE" ]; then echo "$DEBIAN_ARCHITECTURE"; else dpkg --print-architecture; fi
}

debian_require_tools() {
  local tool
  for tool in apt-get dpkg-deb flock; do
    have "$tool" || fail "this machine has no $tool, so Debian packages cannot be downloaded" "$DEBIAN_INSTEAD"
  done
}

debian_make_set() {
  local target=$1 name=$2 megabytes=$3 finish=$4 work
  shift 4
  if [ -d "$target" ]; then return; fi
  debian_require_space "$megabytes"
  work=$CACHE/.making-$name
  rm -rf "$work"
  # shellcheck disable=SC2064
  trap "rm -rf '$work'" EXIT
  mkdir -p "$work"/apt/{state/lists/partial,archives/partial,keys} "$work/tree" || fail "cannot write to $CACHE"
  debian_fetch "$work/apt" "$@"
  debian_unpack "$work" || exit 1
  "$finish" "$work" || exit 1
  rm -rf "$work/apt"
  mv "$work" "$target"
}

debian_require_space() {
  local free
  free=$(df -Pk "$CACHE" | awk 'NR == 2 { print int($4 / 1024) }')
  [ "$free" -ge "$1" ] ||
    fail "$CACHE has $free MB free, and $1 MB are needed" "free some space, or set XDG_CACHE_HOME to a larger disk"
}

debian_fetch() {
  local apt=$1
  shift
  say "fetching $* of Debian $DEBIAN_SUITE, with libraries"
  debian_find_archive "$apt"
  debian_apt "$apt" -q install --yes --download-only "$@" | debian_show_progress ||
    fail "the packages could not be fetched (see above)" "try again; or $DEBIAN_INSTEAD"
}

debian_show_progress() {
  awk '/ newly installed/ { total = $3 }
    /^Need to get / { print "  " total " packages, " $4 " " $5 }
    /^Get:/ && ++fetched % 20 == 0 { print "  " fetched " of " total }
    { fflush() }' >&2
}

# Finds the first configured archive that has the suite, and stores its package list in $1.
debian_find_archive() {
  local apt=$1
  if debian_use_machine_keyring "$apt/keys" && debian_try_archives "$apt"; then return; fi
  if grep -q -s -E 'NO_PUBKEY|not signed' "$apt/log" || [ -z "$(ls "$apt/keys")" ]; then
    say "this machine's keyring does not know Debian $DEBIAN_SUITE; fetching the newest keyring of its own release"
    if debian_use_newest_keyring "$apt/keys" && debian_try_archives "$apt"; then return; fi
  fi
  debian_explain_no_archive "$apt/log"
}

debian_use_machine_keyring() {
  local keyring
  for keyring in /usr/share/keyrings/debian-archive-keyring.{gpg,pgp}; do
    if [ -r "$keyring" ]; then cp -L "$keyring" "$1/debian.gpg"; return; fi
  done
  return 1
}

# The keyring package is verified with keys that the machine already trusts, which preserves the
# chain of trust.
debian_use_newest_keyring() (
  cd "$1" && apt-get download -q debian-archive-keyring >&2 && dpkg-deb -x debian-archive-keyring_*.deb unpacked &&
    cp -L unpacked/usr/share/keyrings/debian-archive-keyring.gpg debian.gpg && rm -rf unpacked ./*.deb
)

debian_try_archives() {
  local apt=$1 archive
  : >"$apt/log"
  for archive in $(debian_archives); do
    debian_configure "$apt" "$archive"
    if debian_apt "$apt" -q update >>"$apt/log" 2>&1; then return; fi
  done
  return 1
}

# Prints the archives that apt is configured to use, except security archives. Asking apt works for
# any format of the source lists.
debian_archives() {
  apt-get update --print-uris 2>/dev/null |
    sed -n "s,^'\(.*\)/dists/[^/]*/InRelease'.*,\1,p" | grep -v security | awk '!seen[$0]++'
}

debian_configure() {
  local apt=$1 architecture
  architecture=$(debian_architecture)
  echo "deb $2 $DEBIAN_SUITE main" >"$apt/sources.list"
  # With an empty status file, no package counts as installed, so every dependency is downloaded.
  : >"$apt/state/status"
  {
    apt-config dump | grep '^Acquire::' | grep -v -E '^Acquire::(IndexTargets|Languages)'
    cat <<EOF
Dir::Etc::main "/dev/null";
Dir::Etc::parts "/dev/null";
Dir::Etc::preferences "/dev/null";
Dir::Etc::preferencesparts "/dev/null";
Dir::Etc::sourceparts "/dev/null";
Dir::Etc::sourcelist "$apt/sources.list";
Dir::Etc::trusted "/dev/null";
Dir::Etc::trustedparts "$apt/keys";
Dir::State "$apt/state";
Dir::State::status "$apt/state/status";
Dir::Cache "$apt";
APT::Architecture "$architecture";
APT::Architectures { "$architecture"; };
APT::Install-Recommends "false";
APT::Sandbox::User "$(id -un)";
APT::Update::Error-Mode "any";
Acquire::Check-Valid-Until "false";
Acquire::Languages "none";
Acquire::Retries "3";
Debug::NoLocking "true";
EOF
  } >"$apt/apt.conf"
}

debian_apt() {
  LC_ALL=C APT_CONFIG=$1/apt.conf apt-get "${@:2}"
}

debian_explain_no_archive() {
  grep -s -h '^[EW]:' "$1" | sed 's/^/  /' >&2 || true
  if [ ! -s "$1" ]; then
    fail "apt has no package sources on this machine" "add a Debian mirror to its sources; or $DEBIAN_INSTEAD"
  elif grep -q -E 'resolv|[Cc]ould not connect|timed out|unreachable' "$1"; then
    fail "apt's configured archive cannot be reached" \
      "check the network and apt's proxy settings, then try again; or $DEBIAN_INSTEAD"
  fi
  fail "none of apt's configured archives provides a trusted Debian $DEBIAN_SUITE" \
    "add a Debian mirror to apt's sources, or install debian-archive-keyring; or $DEBIAN_INSTEAD"
}

debian_unpack() {
  local work=$1 package
  say "unpacking $(find "$work/apt/archives" -name '*.deb' | wc -l) packages"
  for package in "$work"/apt/archives/*.deb; do
    dpkg-deb -x "$package" "$work/tree" || fail "$(basename "$package") could not be unpacked into $CACHE"
    basename "$package" .deb >>"$work/packages"
  done
  debian_link_libraries "$work"
}

debian_link_libraries() (
  cd "$1" || exit 1
  for loader in tree/usr/lib*/ld-linux*.so.*; do ln -s "$loader" loader; break; done
  for library in tree/usr/lib/*/libc.so.6; do ln -s "$(dirname "$library")" libraries; break; done
  if [ ! -x loader ] || [ ! -d libraries ]; then
    fail "Debian $DEBIAN_SUITE has its C library in an unexpected location"
  fi
)
