# The builds and tools that steps need. Each step asks for its own, so that it also works when the others are skipped.

source tools/python-engine.sh
source tools/venv.sh

# Sets $JOBQ, and builds the binaries unless an earlier step of this run did.
need_binaries() {
  [[ -e $scratch/built ]] || cargo build --locked --profile ci
  mark_binaries_built
  export JOBQ=$CARGO_TARGET_DIR/ci/jobq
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
    tools/release/build "$scratch/packages"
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
  command -v bindfs >/dev/null || apt_install bindfs
  command -v curl >/dev/null || apt_install curl
  command -v tinyproxy >/dev/null || apt_install tinyproxy-bin
  command -v microsocks >/dev/null || apt_install microsocks
  PATH=$PATH:/usr/sbin command -v nginx >/dev/null || apt_install nginx-light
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
