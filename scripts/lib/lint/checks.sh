# shellcheck shell=bash
# The checks of scripts/lint. Each takes the path of its tools, followed by the files. They are
# called from a condition, where `set -e` has no effect. $work is a temporary folder.

check_gdlint() {
  "$1/gdlint" "${@:2}"
}

check_shellcheck() {
  "$1/shellcheck" --external-sources --source-path SCRIPTDIR -- "${@:2}"
}

check_ruff() {
  "$1/ruff" check --quiet --isolated --no-cache --target-version py311 --line-length 100 \
    --extend-select E501 -- "${@:2}"
}

check_eslint() {
  NODE_PATH=${1%/.bin} "$1/eslint" --config scripts/lib/lint/eslint.config.cjs --max-warnings 0 -- "${@:2}"
}

# Old modules have no annotations, and the scripts' third-party packages are not installed beside
# mypy. Each file is checked on its own, because scripts in different folders may share a name.
check_mypy() {
  local file code=0
  for file in "${@:2}"; do
    "$1/mypy" --strict --follow-imports silent --allow-untyped-calls --ignore-missing-imports \
      --python-version 3.11 --config-file '' --cache-dir "$1/../mypy-cache" --no-error-summary "$file" || code=1
  done
  return "$code"
}

# tsc cannot leave an imported module unchecked, so the errors in old modules are dropped. An error
# starts with "PATH(LINE,COLUMN)", and its further lines are indented.
check_tsc() {
  local output line is_shown=true code=0
  if output=$("$1/tsc" --ignoreConfig --allowJs --checkJs --strict --noEmit --pretty false --skipLibCheck \
    --target esnext --module preserve --moduleDetection force --lib esnext,dom "${@:2}" 2>&1); then return; fi
  while IFS= read -r line; do
    if [[ $line != ' '* ]]; then
      if files_is_old "${line%%([0-9]*}"; then is_shown=false; else is_shown=true; fi
    fi
    if "$is_shown"; then say "$line"; code=1; fi
  done <<<"$output"
  return "$code"
}

# The demo project provides the addon, the extension's classes and the autoloads. Godot can exit
# with 0 after an error in a script, so its output is checked too.
check_godot() {
  local file paths=() output
  for file in "${@:2}"; do
    case "$file" in
      addons/* | godot_project/*) paths+=("res://${file#godot_project/}") ;;
      *) paths+=("$PWD/$file") ;;
    esac
  done
  GODOT4_BIN=$1 scripts/lib/import-project godot_project ||
    { say "if the extension is missing, run scripts/build-extension"; return 1; }
  # The checker is among the files, and a script must not be compiled again while it runs.
  cp scripts/lib/lint/check_types.gd "${work:?}" || return
  if output=$("$1" --headless --no-header --quit --path godot_project \
    --script "$work/check_types.gd" -- "${paths[@]}" </dev/null 2>&1) &&
    [[ $output != *"SCRIPT ERROR"* ]]; then return; fi
  # The backtraces only show the checker.
  grep -v -E 'GDScript backtrace|\[0\] _initialize' <<<"$output" >&2
  return 1
}
