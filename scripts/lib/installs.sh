# shellcheck shell=bash
# Tests scripts/install with the library that is already built. The check of exports plays a game
# that it has installed.

INSTALLS=$REPOSITORY/target/runs/installs

installs_check() {
  local project="$INSTALLS/my game" installed previous
  installed=$project/addons/synced_node previous=$project/.godot/synced_node.previous
  rm -rf "$INSTALLS"
  mkdir -p "$project"
  installs_expect 2 "folder is missing"
  installs_expect 1 "has no project.godot" "$project"
  [ -z "$(ls -A "$project")" ] || fail "scripts/install wrote to a folder that is not a project"

  touch "$project/project.godot"
  installs_expect 0 "installed" "$project"
  diff -r --exclude bin "$ADDON" "$installed" >&2 || fail "scripts/install did not copy the addon"
  installs_expect 0 "is up to date" "$project"

  if [ -f "$ADDON/bin/android.arm64/libsynced_node.so" ]; then
    installs_expect 0 "updated" --quest "$project"
    diff -r "$ADDON/bin/android.arm64" "$installed/bin/android.arm64" >&2 || fail "--quest did not copy its library"
    installs_expect 0 "scripts/install --quest builds it" "$project"
    rm -r "$previous"*
  else
    installs_expect 1 "has no library for android" --quest "$project"
  fi

  # Git Bash does not run under Wine, so only its name of the system is imitated.
  mkdir "$INSTALLS/git-bash"
  printf '#!/bin/sh\nif [ "$1" = -s ]; then echo MINGW64_NT-10.0; else echo x86_64; fi\n' >"$INSTALLS/git-bash/uname"
  chmod +x "$INSTALLS/git-bash/uname"
  [[ $(PATH=$INSTALLS/git-bash:$PATH "$REPOSITORY/scripts/install" --quest "$project" 2>&1) = *"in WSL"* ]] ||
    fail "scripts/install --quest does not send a user of Git Bash to WSL"

  mkdir "$installed/bin/other" "$project/addons/other"
  touch "$installed/old.gd"
  installs_expect 0 "the library for other was removed" "$project"
  [ ! -e "$installed/old.gd" ] || fail "an update left a file of the old copy in the addon"
  [ -e "$previous/old.gd" ] || fail "an update did not keep the old copy"
  [ -d "$project/addons/other" ] || fail "an update removed another addon"
  touch "$installed/mine.gd"
  installs_expect 0 "mine.gd" "$project"
  [ -e "$previous/old.gd" ] && [ -e "$previous.2/mine.gd" ] || fail "an update deleted an older copy"
  mkdir "$installed/.git"
  installs_expect 1 "is a Git repository" "$project"

  rm -r "$installed"
  ln -s "$previous" "$installed"
  installs_expect 1 "is a link" "$project"
  ln -s -f -n "$ADDON" "$installed"
  installs_expect 0 "nothing to copy" "$project"
  rm -rf "$INSTALLS"
}

# installs_expect EXIT_CODE TEXT [ARGUMENT...]
installs_expect() {
  local output code=0
  output=$("$REPOSITORY/scripts/install" --no-build "${@:3}" 2>&1) || code=$?
  if [ "$code" -ne "$1" ] || [[ $output != *"$2"* ]]; then
    say "$output"
    fail "scripts/install exited with $code (see above), and should exit with $1 and say: $2"
  fi
}
