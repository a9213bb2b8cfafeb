"""Profiles a handler with one hot function and one slow request, and finds both with the Firefox Profiler's CLI."""

import http.server
import json
import threading
import time

import pytest

from compilers import rust_component
from daemon import result
from tools import environment, execute, package

# Seconds that the server takes to respond.
DELAY = 1

PRIMES_BELOW_THREE_MILLION = 216_816
REQUEST = "jobq:handler/http#send"


class SlowService(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        time.sleep(DELAY)
        self.send_response(204)
        self.end_headers()


@pytest.fixture(scope="module")
def origin():
    with http.server.HTTPServer(("127.0.0.1", 0), SlowService) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def profile(jobq, origin, tmp_path_factory):
    dir = tmp_path_factory.mktemp("profile")
    wasm = rust_component(dir, "profiled")
    (dir / "jobq.toml").write_text(f'jobs.profiled.http = ["{origin}"]')
    done = execute(jobq, "plugin", "run", wasm, json.dumps(origin), "--profile", "profile.json", cwd=dir)
    assert result(done) == PRIMES_BELOW_THREE_MILLION
    return dir / "profile.json"


@pytest.fixture(scope="module")
def view(profile):
    """Returns a function that queries the profile's thread."""
    viewer = ["node", package("npm", "@firefox-devtools/profiler-cli", "0.10.0") / "dist/profiler-cli.js"]
    env = environment() | {"PROFILER_CLI_SESSION_DIR": str(profile.parent)}
    execute(*viewer, "load", profile, env=env)
    yield lambda *query: json.loads(execute(*viewer, "thread", *query, "--json", env=env).stdout)
    execute(*viewer, "stop", env=env)


def two_busiest(view) -> list[str]:
    """Returns the two functions that are most often at the top of the stack. Their order depends on the machine."""
    functions = view("functions", "--include-idle")["functions"]
    functions.sort(key=lambda function: function["selfSamples"], reverse=True)
    return [function["name"] for function in functions[:2]]


def test_the_hot_function_is_named(view):
    assert "profiled::count_primes" in two_busiest(view)


def test_the_wait_is_named(view):
    assert REQUEST in two_busiest(view)


def test_the_wait_belongs_to_the_function_that_sent_the_request(view):
    functions = view("functions", "--include-idle")["functions"]
    samples = {function["name"]: function["totalSamples"] for function in functions}
    # There is a sample every 5 ms.
    assert samples["profiled::call_slow_service"] >= DELAY * 200 - 1


def test_the_slow_request_has_a_marker(view):
    markers = view("markers", "--list", "--min-duration", str(DELAY * 1000))["flatMarkers"]
    assert [marker["name"] for marker in markers] == [REQUEST]
