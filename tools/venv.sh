# Sourced by scripts that need tools from PyPI.

# need_venv NAME REQUIREMENT_LINES: installs the requirements in $JOBQ_CI_CACHE/NAME, and sets $tools to that directory.
need_venv() {
  tools=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/$1
  # An environment stops working when its interpreter is removed.
  if ! cmp --silent - "$tools/installed.txt" <<<"$2" || ! "$tools/bin/pip" --version >/dev/null; then
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install --quiet --disable-pip-version-check --requirement /dev/stdin <<<"$2"
    echo "$2" >"$tools/installed.txt"
  fi
}
