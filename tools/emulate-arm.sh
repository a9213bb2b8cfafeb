#!/usr/bin/env bash
# Runs a command. Any aarch64 Linux program that it starts runs under QEMU's user-mode emulation.
#
#   tools/emulate-arm.sh PREFIX COMMAND...
#
# PREFIX must contain conda-forge's qemu-execve-aarch64 and sysroot_linux-aarch64. QEMU is registered with binfmt_misc
# in a user namespace, so other processes aren't affected. This needs Linux 6.7.
set -euo pipefail

if [[ $1 != --in-namespace ]]; then
  exec unshare --user --map-root-user --mount "$0" --in-namespace "$@"
fi
prefix=$(realpath "$2")
shift 2

# jobq clears its compiler's environment, so the library path can't be passed in an environment variable.
printf '#!/bin/sh\nexec %q -L %q "$@"\n' "$prefix/bin/qemu-execve-aarch64" "$prefix/aarch64-conda-linux-gnu/sysroot" >"$prefix/interpreter"
chmod +x "$prefix/interpreter"

mkdir -p "$prefix/binfmt_misc"
mount -t binfmt_misc binfmt_misc "$prefix/binfmt_misc"
# Matches the ELF magic number and an `e_machine` of 0xb7 (aarch64).
any=$(printf '\\x00%.0s' {1..14})
printf '%s' ":aarch64:M::\\x7fELF$any\\xb7\\x00:\\xff\\xff\\xff\\xff$any\\xff\\xff:$prefix/interpreter:" >"$prefix/binfmt_misc/register"
exec "$@"
