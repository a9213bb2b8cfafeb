# The checks that find more the longer they run. `.ci/full` and `.ci/nightly` each choose a length.

# run_generated CALL_SEEDS MODULE_SEEDS LOAD_SEEDS
run_generated() {
  JOBQ_TEST_NO_SKIP=1 JOBQ_TEST_CALLS=$1 JOBQ_TEST_MODULES=$2 JOBQ_TEST_LOADS=$3 \
    cargo test --locked --test e2e isolation::generated
}

# run_model SEEDS [CARGO_OPTION...]
run_model() {
  install_test_tools
  JOBQ_TEST_NO_SKIP=1 JOBQ_MODEL_SEEDS=${JOBQ_MODEL_SEEDS:-$1} \
    cargo test --locked "${@:2}" -p jobq-queue --test queue model::
}

# run_fuzzers SECONDS_PER_TARGET
run_fuzzers() {
  PATH=$PATH:$JOBQ_CI_CACHE/cargo-fuzz/bin
  # cargo-fuzz does little work itself, so an optimised build wouldn't pay off.
  command -v cargo-fuzz >/dev/null || CARGO_TARGET_DIR=$JOBQ_CI_CACHE/tools-target \
    cargo install --debug --quiet --locked --root "$JOBQ_CI_CACHE/cargo-fuzz" cargo-fuzz
  command -v c++ >/dev/null || apt_install g++
  CARGO_TARGET_DIR=$JOBQ_CI_CACHE/fuzz tests/fuzz/run "${JOBQ_FUZZ_SECONDS:-$1}"
}

# run_cluster OPTION...: runs tests/drill/cluster on each database.
run_cluster() {
  need_binaries
  install_test_tools
  tests/drill/cluster --jobq "$JOBQ" "$@"
  pg_virtualenv -t tests/drill/cluster --jobq "$JOBQ" --database postgres:// "$@"
}

# run_replay SEEDS
run_replay() {
  need_python_engine
  install_test_tools
  source tools/venv.sh
  need_venv clients "$(<clients/python/requirements-dev.txt)"
  [[ -d clients/node/node_modules ]] || (cd clients/node && npm ci --no-audit --no-fund --ignore-scripts)
  "$tools/bin/python" -B tests/replay/run --jobq "$JOBQ" --seeds "$1"
  pg_virtualenv -t "$tools/bin/python" -B tests/replay/run --jobq "$JOBQ" --seeds "$1" --database postgres://
}

# run_soak OPTION...: runs tests/drill/soak on each database, with the packaged binary.
run_soak() {
  need_packages
  install_test_tools
  # The load is light, so both can run at the same time.
  tests/drill/soak --jobq "$JOBQ" "$@" >"$scratch/sqlite.txt" &
  local status=0
  pg_virtualenv -t tests/drill/soak --jobq "$JOBQ" --database postgres:// "$@" || status=$?
  wait $! || status=$?
  cat "$scratch/sqlite.txt"
  return "$status"
}
