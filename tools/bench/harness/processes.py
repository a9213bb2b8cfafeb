"""Child processes: running them, stopping them and measuring their CPU time."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path


class Failure(Exception):
    """A measurement failed for a reason that its message explains."""


def log(message: str) -> None:
    print(message, file=sys.stderr, flush=True)


def run(*command, **options) -> str:
    """Runs a command to completion and returns its standard output. Its descendants don't outlive the call."""
    command = [str(word) for word in command]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, text=True, process_group=0, **streams | options) as process:
        try:
            stdout, stderr = process.communicate()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    if process.returncode != 0:
        raise Failure(f"`{' '.join(command)}` exited with {process.returncode}:\n{(stderr or stdout)[-2000:]}")
    return stdout


@contextlib.contextmanager
def background(*command, stop=signal.SIGTERM, **options):
    """Runs a command for the duration of the block, and prints the end of its output if the block fails."""
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        process = subprocess.Popen([str(word) for word in command], text=True, **streams | options)
        try:
            yield process
        except Exception:
            output.seek(0)
            log(output.read()[-1500:])
            raise
        finally:
            process.send_signal(stop)
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def wait_until_ready(server: subprocess.Popen, *probe, **options) -> None:
    """Repeats the command `probe` until it succeeds."""
    while subprocess.run(probe, capture_output=True, **options).returncode != 0:
        if server.poll() is not None:
            raise Failure(f"{server.args[0]} exited with {server.returncode}")
        time.sleep(0.05)


@contextlib.contextmanager
def time_limit(seconds: int):
    """Interrupts the block with a `Failure` after `seconds`. Limits can't be nested."""

    def expire(*_):
        raise Failure(f"not finished after {seconds} s")

    signal.signal(signal.SIGALRM, expire)
    signal.alarm(seconds)
    try:
        yield
    finally:
        signal.alarm(0)


def cpu_seconds(pid: int) -> float:
    """Returns the user and system time of a process and its children, whether running or finished."""
    ticks = 0
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            _state, parent, *fields = path.read_text().rpartition(")")[2].split()
            if pid in (int(path.parent.name), int(parent)):
                ticks += sum(map(int, fields[9:13]))  # utime, stime, cutime and cstime
    return ticks / os.sysconf("SC_CLK_TCK")
