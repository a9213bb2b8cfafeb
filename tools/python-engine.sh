# How CI and the release build get the Python engine; to be sourced from the root of the repository.

# build_python_engine JOBQ: builds the engine in $JOBQ_CI_CACHE, unless it is there, and prints its path.
build_python_engine() (
    source tools/wasi-rust.sh
    if ! add_wasi_targets >&2; then
        install_wasi_rust
        # The engine's builder has its own flags for the compiler.
        while read -r variable; do export "${variable?}"; done < <(wasi_rust_environment | grep -v RUSTFLAGS)
    fi
    XDG_CACHE_HOME=${JOBQ_CI_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jobq-ci}/languages "$1" engine build
)
