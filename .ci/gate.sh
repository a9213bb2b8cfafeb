# The steps of the merge gate.

# Crates outside the workspace that also build natively.
guest_manifests=(guest-sdk/rust/sdk/Cargo.toml plugins/src/*/Cargo.toml)

step products "check that committed build products match their sources"
step_products() {
  tools/products.sh check
}

step format "check formatting"
step_format() {
  cargo fmt --all --check
  for manifest in "${guest_manifests[@]}"; do
    cargo fmt --check --manifest-path "$manifest"
  done
}

step lint "lint and type-check the new files that the \`clippy\` step doesn't cover"
step_lint() {
  python3 -c 'import ensurepip' || apt_install python3-venv
  python3 -B tools/lint
}

step clippy "lint the workspace"
step_clippy() {
  cargo clippy --locked --profile ci --workspace --all-targets -- -D warnings
}

step sdks "run the unit tests of the SDKs for Go and Rust"
step_sdks() {
  guest-sdk/ci.sh
}

step build "build jobq and its tests"
step_build() {
  cargo test --locked --profile ci --no-run
  mark_binaries_built
}

step demo "run the README's first command"
step_demo() {
  cargo run --locked --profile ci -- demo
}

step python-engine "build the Python engine"
step_python_engine() {
  need_python_engine
}

step test "run the test suite, including PostgreSQL; skipped tests fail"
step_test() {
  install_test_tools
  need_python_engine
  JOBQ_TEST_NO_SKIP=1 cargo test --locked --profile ci
  mark_binaries_built
}

step client-units "run the quick tests of jobq-sdk for Python and Node"
step_client_units() {
  need_binaries
  need_python_engine
  tests/suites/sdk/run --unit
}

step api-types "check that the dashboard's API types match the OpenAPI document"
step_api_types() {
  need_binaries
  tools/with-daemon.sh "$JOBQ" tools/products.sh check api-types
}
