# Sets up Rust for cross-compilation. Source this file after .ci/runner.sh.

# need_rust_target TRIPLE: lets Cargo build for TRIPLE in this shell.
#
# If rustup can't add the target, this uses conda-forge's Rust and builds the standard library from source.
need_rust_target() {
  if [[ -d $(rustc --print sysroot)/lib/rustlib/$1 ]] || timeout 120 rustup --quiet target add "$1"; then
    return
  fi
  need_conda cross-rust rust=1.95 rust-src=1.95
  export PATH=$JOBQ_CI_CACHE/cross-rust/bin:$PATH RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_BUILD_STD=std,panic_unwind
}
