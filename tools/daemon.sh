# Sourced by scripts that need a running daemon.

# start_daemon JOBQ: starts a daemon in the current directory, on a free port, and sets $daemon to its process id and
# $url to its address. Its output goes to the file `log`. The caller stops it.
start_daemon() {
  local deadline=$((SECONDS + 60))
  JOBQ_SERVER__LISTEN=127.0.0.1:0 "$1" run >log 2>&1 &
  daemon=$!
  # A daemon can complete a job before it prints its address, so waiting for a job isn't enough.
  until url=$(grep -som1 'http://127[0-9.:]*' log); do
    if ! kill -0 "$daemon" 2>/dev/null || ((SECONDS > deadline)); then
      cat log >&2
      echo "error: the daemon didn't start" >&2
      return 1
    fi
    sleep 0.1
  done
}
