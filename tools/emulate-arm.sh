#!/usr/bin/env bash
# Runs a command, in which programs for aarch64 Linux start under QEMU's user-mode emulation.
#
#   tools/emulate-arm.sh PREFIX COMMAND...
#
# PREFIX has conda-forge's qemu-execve-aarch64 and sysroot_linux-aarch64. QEMU is registered with binfmt_misc in a user
# namespace, which needs Linux 6.7, and changes nothing for other processes.
set -euo pipefail

if [[ $1 != --in-namespace ]]; then
  exec unshare --user --map-root-user --mount "$0" --in-namespace "$@"
fi
prefix=$(realpath "$2")
shift 2

# jobq clears the environment of its compiler, so the libraries can't be named in a variable.
printf '#!/bin/sh\nexec %q -L %q "$@"\n' "$prefix/bin/qemu-execve-aarch64" "$prefix/aarch64-conda-linux-gnu/sysroot" >"$prefix/interpreter"
chmod +x "$prefix/interpreter"

mkdir -p "$prefix/binfmt_misc"
mount -t binfmt_misc binfmt_misc "$prefix/binfmt_misc"
# Matches an ELF header's magic number, and 0xb7 for aarch64 in its field `e_machine`.
any=$(printf '\\x00%.0s' {1..14})
echo ":aarch64:M::\\x7fELF$any\\xb7\\x00:\\xff\\xff\\xff\\xff$any\\xff\\xff:$prefix/interpreter:" >"$prefix/binfmt_misc/register"
exec "$@"
