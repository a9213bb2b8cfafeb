"""Runs functions of published components that have interfaces of their own, without modifying the files.

They were chosen from their WIT alone, before any of them had run in jobq. Most import functions from the host that
they were written for, but these calls don't need those functions.
"""

import json
import math

import pytest

from daemon import result
from tools import PACKAGES, execute, package


@pytest.fixture
def run(request, jobq, tmp_path, tmp_path_factory):
    """Returns a function that runs one attempt with an export of the test class's component."""
    component = request.cls
    wasm = package("pypi", *component.release) / component.file
    compiled = PACKAGES if request.config.getoption("keep_compiled") else tmp_path_factory.getbasetemp()

    def run(export: str, payload: dict):
        (tmp_path / "jobq.toml").write_text(f"""
            plugins.cache_dir = "{compiled}/compiled/{component.__name__}"

            [jobs.job]
            export = "{export}"
            {component.settings}
        """)
        return execute(jobq, "plugin", "run", wasm, json.dumps(payload), "--type", "job", cwd=tmp_path, check=False)

    return run


class TestArcjet:
    """Rust, with functions that belong to no interface."""

    release = ("arcjet", "1.4.0")
    file = "arcjet/_analyze/wasm/arcjet_analyze_js_req.component.wasm"
    settings = 'unknown_imports = "trap"'

    def test_finds_a_card_number(self, run):
        card = "4242424242424242"
        content = f"charge {card} today"
        options = {"entities": {"deny": ["credit-card-number"]}, "context-window-size": None, "skip-custom-detect": True}
        found = result(run("detect-sensitive-info", {"content": content, "options": options}))
        start = content.index(card)
        assert found["denied"] == [{"start": start, "end": start + len(card), "identified-type": "credit-card-number"}]

    def test_rejects_an_address_without_a_domain(self, run):
        rules = {"require-top-level-domain": True, "allow-domain-literal": False, "deny": []}
        payload = {"candidate": "ana", "options": {"deny-email-validation-config": rules}}
        assert result(run("is-valid-email", payload))["validity"] == "invalid"

    def test_an_err_fails_the_attempt(self, run):
        done = run("validate-characteristics", {"request": "not JSON", "characteristics": ["ip.src"]})
        assert done.returncode == 75, done.stderr


class TestHyperlight:
    """Python, built with componentize-py."""

    release = ("hyperlight-sandbox-python-guest", "0.8.0")
    file = "python_guest/resources/python-sandbox.wasm"
    settings = 'unknown_imports = "trap"'

    def test_runs_python(self, run):
        ran = result(run("hyperlight:sandbox/executor#run", {"code": "print(3 ** 100)"}))
        assert ran == {"stdout": f"{3**100}\n", "stderr": "", "exit-code": 0}


class TestCapsule:
    """JavaScript, built with ComponentizeJS."""

    release = ("capsule-run-adapter", "0.3.5")
    file = "capsule_adapter/sandboxes/js_sandbox.wasm"
    settings = 'unknown_imports = "trap"'

    def test_runs_javascript(self, run):
        call = {"task_name": "executeCode", "args": ["[1, 2, 3, 4, 5, 6, 7].reduce((a, b) => a * b)"]}
        answer = result(run("capsule:host/task-runner#run", {"args-json": json.dumps(call)}))
        assert json.loads(answer)["result"] == math.factorial(7)

    def test_a_task_that_needs_its_own_host_fails(self, run):
        call = {"task_name": "main", "args": ["EXECUTE_CODE", "1"]}
        done = run("capsule:host/task-runner#run", {"args-json": json.dumps(call)})
        assert done.returncode != 0
        assert "it called `schedule-task` of `capsule:host/api`" in done.stderr


class TestAntikythera:
    """Rust, built with cargo-component."""

    release = ("antikythera-agent", "1.8.5")
    file = "antikythera_agent/antikythera.wasm"
    settings = 'unknown_imports = "trap"'

    def test_counts_the_tools_that_it_registers(self, run):
        tools = [{"name": name, "description": "", "parameters": []} for name in ("add", "search", "send")]
        count = result(run("antikythera:agent-sdk/runner#register-tools", {"tools-json": json.dumps(tools)}))
        assert count == len(tools)


class TestNumcodecs:
    """Rust, with an interface that has both functions and a resource."""

    release = ("numcodecs-wasm-zlib", "0.4.0")
    file = "numcodecs_wasm_zlib/codec.wasm"
    settings = ""

    def test_describes_its_settings(self, run):
        schema = json.loads(result(run("numcodecs:abc/codec@0.1.1#codec-config-schema", {})))
        # These are zlib's compression levels.
        assert schema["$defs"]["ZlibLevel"]["enum"] == list(range(10))

    def test_names_itself(self, run):
        assert result(run("codec-id", {})) == "zlib.rs"

    def test_a_method_is_refused(self, run):
        done = run("numcodecs:abc/codec#[method]codec.encode", {})
        assert done.returncode == 5, done.stderr
        assert "resource" in done.stderr
