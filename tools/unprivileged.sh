#!/usr/bin/env bash
# A Cargo runner that runs a test binary as `nobody`, with Rust but without PostgreSQL. Needs root or sudo.
#
#   tools/unprivileged.sh BINARY [ARG...]
set -euo pipefail

if [[ $1 != --in-namespace ]]; then
  directories=("${CARGO_TARGET_DIR:?}" "$(rustc --print sysroot)" "${CARGO_HOME:-$HOME/.cargo}")
  command=(unshare --mount "$0" --in-namespace "${directories[@]}" "$@")
  [[ $EUID -eq 0 ]] || command=(sudo "${command[@]}")
  exec "${command[@]}"
fi
target=$2
toolchain=$3
cargo_home=$4
repository=$(realpath "$(dirname "$0")/..")
shift 4

# expose DIR FD: makes DIR reachable for `nobody`, by covering private ancestors and mounting FD in its place.
expose() {
  local parent=$1
  while parent=$(dirname "$parent") && [[ $parent != / ]]; do
    [[ ! -d $parent || $(stat -c %A "$parent") == *[xt] ]] || mount -t tmpfs -o mode=755 tmpfs "$parent"
  done
  mkdir -p "$1"
  mount --no-canonicalize --bind "/proc/self/fd/$2" "$1"
}
{
  expose "$repository" 3
  expose "$target" 4
  expose "$toolchain" 5
  expose "$cargo_home" 6
} 3<"$repository" 4<"$target" 5<"$toolchain" 6<"$cargo_home"

mount -t tmpfs tmpfs "$target/tmp"
[[ ! -d /usr/lib/postgresql ]] || mount -t tmpfs tmpfs /usr/lib/postgresql

exec setpriv --reuid nobody --regid nogroup --clear-groups \
  env -i PATH="$toolchain/bin:/usr/bin:/bin" CARGO_HOME="$cargo_home" INSTA_WORKSPACE_ROOT="$repository" "$@"
