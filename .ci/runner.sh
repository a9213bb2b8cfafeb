# The step runner shared by `.ci/run`, `.ci/full` and `.ci/release`.
#
# Builds, tools and each step's log are kept in $JOBQ_CI_CACHE, which may be deleted at any time.

JOBQ_CI_CACHE=$(realpath -m "${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}")
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-$JOBQ_CI_CACHE/target}")
export JOBQ_CI_CACHE CARGO_TARGET_DIR

# A CI service has a fresh checkout, which rebuilds all of our crates. That is faster without incremental state.
if [[ -n ${CI-} ]]; then
  export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
fi
# For the crates outside the workspace, which have no `ci` profile.
export CARGO_PROFILE_DEV_DEBUG=${CARGO_PROFILE_DEV_DEBUG:-false}

source .ci/passes.sh
source .ci/prerequisites.sh

steps=()
declare -A descriptions
# The file that defines each step. `.ci/full` and `.ci/release` have different steps of the same name.
declare -A origins
failed=()
summary=()

# The gate skips no step, and stops at the first failure. A long run skips the steps that have already passed, so
# that it can be resumed, and continues after a failure, so that it finds every broken step.
is_long_run=false

# step NAME DESCRIPTION: registers the function `step_NAME`, with underscores for hyphens.
step() {
  steps+=("$1")
  descriptions[$1]=$2
  origins[$1]=${BASH_SOURCE[1]##*/}
}

list_steps() {
  local name
  for name in "${steps[@]}"; do
    printf '%-14s %s\n' "$name" "${descriptions[$name]}"
  done
}

# run_steps [--list | NAME...]: runs the named steps, or all in order of registration. A named step is never skipped.
run_steps() {
  local name
  local may_skip=false
  if [[ $* == --list ]]; then
    list_steps
    return
  fi
  if [[ $# -eq 0 ]]; then
    may_skip=$is_long_run
    set -- "${steps[@]}"
  fi
  for name; do
    if [[ -z $name || -z ${descriptions[$name]-} ]]; then
      echo "error: unknown step \`$name\`. Usage: $0 [--list | STEP...], where STEP is one of:" >&2
      list_steps >&2
      exit 2
    fi
  done

  mkdir -p "$JOBQ_CI_CACHE/logs"
  invalidate_other_checkouts
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  # Bash would otherwise continue after Ctrl-C if the running program handles the signal, as pytest does.
  trap 'exit 130' INT
  tree=$(hash_tree) || echo "warning: Git can't read this checkout, so this run can't be resumed"
  for name; do
    if [[ $may_skip == true ]] && has_passed "$name"; then
      report "$name" 0 "skipped: it has already passed on this tree"
      continue
    fi
    run_step "$name"
    if [[ ${#failed[@]} -gt 0 && $is_long_run == false ]]; then
      break
    fi
  done

  echo
  printf '%s\n' "${summary[@]}"
  if [[ ${#failed[@]} -gt 0 ]]; then
    report_failures >&2
    exit 1
  fi
  echo "CI passed in $((SECONDS / 60)) min $((SECONDS % 60)) s"
}

# Cargo compares modification times, so it would accept a newer build from another checkout as up to date.
# Touching the sources rebuilds our crates and keeps the dependencies.
invalidate_other_checkouts() {
  local marker=$JOBQ_CI_CACHE/checkout
  [[ ! -e $marker || $(<"$marker") != "$PWD" ]] || return 0
  find . \( -name target -o -name node_modules -o -name '.?*' \) -prune -o -name '*.rs' -exec touch {} +
  echo "$PWD" >"$marker"
}

run_step() {
  local name=$1
  local log=$JOBQ_CI_CACHE/logs/$name.log
  local started=$SECONDS
  forget_pass "$name"
  echo "== $name: ${descriptions[$name]}"
  # Using `if` or `||` here would disable `set -e` inside the step.
  set +e
  (
    set -e
    "step_${name//-/_}"
  ) 2>&1 | tee "$log"
  local status=${PIPESTATUS[0]}
  set -e
  if [[ $status -eq 0 ]]; then
    record_pass "$name"
    report "$name" $((SECONDS - started)) passed
  else
    failed+=("$name")
    report "$name" $((SECONDS - started)) "FAILED with exit status $status"
  fi
}

# report NAME SECONDS RESULT: prints how a step ended, and adds that to the summary.
report() {
  summary+=("$(printf '%-14s %5d s  %s' "$@")")
  echo "== ${summary[-1]}"
}

# Repeats the errors, so that they are in the last lines of the output.
report_failures() {
  local name log
  for name in "${failed[@]}"; do
    log=$JOBQ_CI_CACHE/logs/$name.log
    echo
    echo "From $log:"
    grep -anE '^(error|warning: unused|FAIL|test .* FAILED|failures:|---- .* stdout)|panicked at' "$log" | tail -20 | sed 's/^/  | /' || true
    echo "  ..."
    tail -25 "$log" | sed 's/^/  | /'
  done
  echo "CI FAILED after $((SECONDS / 60)) min $((SECONDS % 60)) s. To repeat what failed: $0 ${failed[*]}"
}
