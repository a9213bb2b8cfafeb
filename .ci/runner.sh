# The step runner shared by `.ci/run`, `.ci/full` and `.ci/nightly`.
#
# Builds, tools and each step's log are kept in $JOBQ_CI_CACHE, which may be deleted at any time.

JOBQ_CI_CACHE=$(realpath -m "${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}")
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-$JOBQ_CI_CACHE/target}")
export JOBQ_CI_CACHE CARGO_TARGET_DIR

# A fresh checkout rebuilds all of our crates, which is faster without incremental state and debug information.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
export CARGO_PROFILE_DEV_DEBUG=${CARGO_PROFILE_DEV_DEBUG:-false}

source tools/python-engine.sh

steps=()
declare -A descriptions
failed=()

# The gate stops at the first failure. The long runs set this, so that one run finds every broken step.
keep_going=false

# step NAME DESCRIPTION: registers the function `step_NAME`, with underscores for hyphens.
step() {
  steps+=("$1")
  descriptions[$1]=$2
}

list_steps() {
  local name
  for name in "${steps[@]}"; do
    printf '%-12s %s\n' "$name" "${descriptions[$name]}"
  done
}

# run_steps [--list | NAME...]: runs the named steps, or all in order of registration.
run_steps() {
  local name
  if [[ $* == --list ]]; then
    list_steps
    return
  fi
  [[ $# -gt 0 ]] || set -- "${steps[@]}"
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
  for name; do
    run_step "$name"
    if [[ ${#failed[@]} -gt 0 && $keep_going == false ]]; then
      break
    fi
  done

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
  local name=$1 log=$JOBQ_CI_CACHE/logs/$1.log started=$SECONDS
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
    echo "== $name took $((SECONDS - started)) s"
  else
    echo "== $name FAILED with exit status $status after $((SECONDS - started)) s"
    failed+=("$name")
  fi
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

# Sets $JOBQ, and builds the binaries unless an earlier step of this run did.
need_binaries() {
  [[ -e $scratch/built ]] || cargo build --locked
  mark_binaries_built
  export JOBQ=$CARGO_TARGET_DIR/debug/jobq
}

# Steps run in subshells, so they share state through a file.
mark_binaries_built() {
  touch "$scratch/built"
}

# Sets $JOBQ_PYTHON_ENGINE, and builds the engine unless it is cached. Only a release package has one of its own.
need_python_engine() {
  need_binaries
  python3 -c 'import ensurepip' || apt_install python3-venv
  JOBQ_PYTHON_ENGINE=$(build_python_engine "$JOBQ")
  export JOBQ_PYTHON_ENGINE
}

# Sets $JOBQ to the released binary, and builds the packages unless an earlier step of this run did.
need_packages() {
  if [[ ! -e $scratch/installed ]]; then
    rm -rf "$scratch/packages"
    [[ -e /usr/share/keyrings/debian-archive-keyring.gpg ]] || apt_install debian-archive-keyring
    dist/build "$scratch/packages"
    mkdir "$scratch/installed"
    tar -xzf "$scratch"/packages/jobq-*.tar.gz --strip-components=1 -C "$scratch/installed"
  fi
  export JOBQ=$scratch/installed/bin/jobq
}

# need_conda NAME PACKAGE...: installs packages from conda-forge in $JOBQ_CI_CACHE/NAME, and adds them to the PATH.
need_conda() {
  local prefix=$JOBQ_CI_CACHE/$1
  if [[ ! -e $prefix/installed || $(<"$prefix/installed") != "$*" ]]; then
    command -v micromamba >/dev/null || { echo "error: this step needs micromamba on the PATH" >&2 && return 1; }
    rm -rf "$prefix"
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "${@:2}"
    echo "$*" >"$prefix/installed"
  fi
  PATH=$PATH:$prefix/bin
}

install_test_tools() {
  if ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || ! PATH=$PATH:/usr/sbin command -v pgbouncer >/dev/null; then
    # The tests start their own servers.
    local settings=/etc/postgresql-common/createcluster.conf
    as_root mkdir -p "${settings%/*}"
    [[ -e $settings ]] || as_root tee "$settings" <<<"create_main_cluster = false" >/dev/null
    apt_install --no-install-recommends postgresql pgbouncer
  fi
  compgen -G '/usr/lib/*/faketime' >/dev/null || apt_install libfaketime
  command -v sqlite3 >/dev/null || apt_install sqlite3
  command -v openssl >/dev/null || apt_install openssl
  command -v ps >/dev/null || apt_install procps
}

as_root() {
  if [[ $EUID -eq 0 ]]; then "$@"; else sudo "$@"; fi
}

apt_install() {
  as_root apt-get update -qq
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -qq -y -o DPkg::Lock::Timeout=600 "$@"
}
