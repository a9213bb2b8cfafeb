#!/usr/bin/env bash
# A Cargo runner that runs a test binary as `nobody`, with PostgreSQL hidden. Needs root or sudo.
#
#   tools/unprivileged.sh BINARY [ARG...]
set -euo pipefail

if [[ $1 != --in-namespace ]]; then
  command=(unshare --mount "$0" --in-namespace "${CARGO_TARGET_DIR:?}" "$@")
  [[ $EUID -eq 0 ]] || command=(sudo "${command[@]}")
  exec "${command[@]}"
fi
target=$2 repository=$(realpath "$(dirname "$0")/..")
shift 2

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
} 3<"$repository" 4<"$target"

mount -t tmpfs tmpfs "$target/tmp"
[[ ! -d /usr/lib/postgresql ]] || mount -t tmpfs tmpfs /usr/lib/postgresql

exec setpriv --reuid nobody --regid nogroup --clear-groups env -i PATH=/usr/bin:/bin INSTA_WORKSPACE_ROOT="$repository" "$@"
