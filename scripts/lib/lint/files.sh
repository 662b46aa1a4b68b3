# shellcheck shell=bash
# Selects the files that scripts/lint checks. Paths are relative to the current folder.

OLD_FILES=scripts/lib/lint/old-files.txt
# Covers the original paths but not what follows their arrows, so that the list cannot grow.
OLD_FILES_CHECKSUM="1651920586 14290"

# The set of the old files' current paths.
declare -A is_old
# The language of each new file.
declare -A languages

# files_find TEMPORARY_FOLDER: fills is_old and languages.
files_find() {
  local path
  files_read_old
  files_list "$1" >"$1/files"
  while IFS= read -r -d '' path; do
    if [[ -f $path && ! -L $path ]] && ! files_is_old "$path"; then files_classify "$path"; fi
  done <"$1/files"
}

# files_select LANGUAGE all|source: prints the new files of a language. Tests and the
# configuration of tools are not source.
files_select() {
  local path
  for path in "${!languages[@]}"; do
    if [[ $2 == source && (/$path == */tests/* || $path == *.config.*js) ]]; then continue; fi
    if [ "${languages[$path]}" = "$1" ]; then printf '%s\n' "$path"; fi
  done | sort
}

files_is_old() {
  [[ -n $1 && -n ${is_old[$1]:-} ]]
}

files_read_old() {
  local line path missing=()
  [ "$(sed -e '/^#/d' -e 's/ -> .*//' "$OLD_FILES" | cksum)" = "$OLD_FILES_CHECKSUM" ] ||
    fail "a path in $OLD_FILES was added, removed or changed" \
      "restore it: new files are always checked, and only the text after \" -> \" may change"
  while IFS= read -r line; do
    path=${line##* -> }
    if [[ $line == '#'* || $path == deleted ]]; then continue; fi
    is_old[$path]=1
    if [ ! -f "$path" ]; then missing+=("$path"); fi
  done <"$OLD_FILES"
  [ ${#missing[@]} -eq 0 ] || fail "$OLD_FILES lists files that do not exist:" "${missing[@]}" \
    "end the line of each with \" -> NEW_PATH\" if it was moved, or with \" -> deleted\""
}

# Outside a checkout, an empty repository lets git apply the .gitignore files.
files_list() {
  local options=()
  have git || fail "git is needed to list the files, but is missing" "install git"
  if [ ! -e .git ] || ! git rev-parse 2>/dev/null; then
    git init --quiet --bare "$1/git"
    options=(--git-dir "$1/git" --work-tree .)
  fi
  git "${options[@]}" ls-files -z --cached --others --exclude-standard
}

files_classify() {
  local start=
  case "${1##*/}" in
    *.gd) languages[$1]=gdscript ;;
    *.sh | *.bash) languages[$1]=shell ;;
    *.py) languages[$1]=python ;;
    *.js | *.mjs | *.cjs) languages[$1]=javascript ;;
    *.*) ;;
    *)
      read -r -n 100 start <"$1" || true
      if [[ $start =~ ^#!.*[/\ ](ba|da|k)?sh(\ |$) ]]; then languages[$1]=shell; fi
      if [[ $start =~ ^#!.*[/\ ]python ]]; then languages[$1]=python; fi ;;
  esac
}
