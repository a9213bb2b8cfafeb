//! Top-level code runs once, in an instance without grants, unless its result belongs to one attempt.

use std::fs;

use serde_json::json;

use super::support::{project, returning, run, run_with};

#[test]
fn top_level_code_gets_a_secret_only_in_the_attempt() {
    let project = project("[jobs.a]\nsecrets = { KEY = { file = \"key\" } }\n");
    fs::write(project.path("key"), "correct horse").unwrap();
    project.script("a.js", &format!("const key = process.env.KEY\n{}", returning("key.length")));
    let attempt = project.attempt("a.js", "{}");
    assert_eq!(attempt.result(), 13);
    assert!(attempt.0.stderr.contains("runs in every attempt"), "{attempt:?}");

    // If the load saw the secret, this script would fail to load instead of failing its attempt.
    project.script("a.js", &format!("if (process.env.KEY?.length === 13) throw new Error('seen')\n{}", returning("1")));
    assert!(project.attempt("a.js", "{}").report()["error"].as_str().unwrap().contains("seen"));
}

#[test]
fn top_level_code_that_reads_only_node_env_and_unset_variables_runs_once() {
    let source = format!("const seen = [process.env.NODE_ENV, process.env.UNSET ?? null]\n{}", returning("seen"));
    let attempt = run_with("env = { NODE_ENV = \"test\" }", &source, "{}");
    assert_eq!(attempt.result(), json!(["test", null]));
    assert!(!attempt.0.stderr.contains("every attempt"), "{attempt:?}");
}

#[gate_test]
fn a_descriptor_of_a_variable_has_its_value_but_a_list_of_names_needs_none() {
    let top_level = |expression: &str| {
        run_with("env = { KEY = \"k\" }", &format!("const seen = {expression}\n{}", returning("seen")), "{}")
    };
    for descriptor in [
        "Object.getOwnPropertyDescriptor(process.env, 'KEY')",
        "Object.getOwnPropertyDescriptors(process.env).KEY",
        "Reflect.getOwnPropertyDescriptor(process.env, 'KEY')",
    ] {
        let expected = json!({ "value": "k", "writable": true, "enumerable": true, "configurable": true });
        assert_eq!(top_level(descriptor).result(), expected, "{descriptor}");
    }

    let names = top_level(
        "[Object.keys(process.env).includes('KEY'), 'KEY' in process.env, Object.hasOwn(process.env, 'KEY')]",
    );
    assert_eq!(names.result(), json!([true, true, true]));
    assert!(!names.0.stderr.contains("every attempt"), "{names:?}");
}

#[gate_test]
fn top_level_randomness_and_time_differ_between_attempts() {
    let project = project("");
    let sources = [("random", "Math.random()"), ("now", "Date.now()"), ("uuid", "crypto.randomUUID()")];
    for (name, expression) in sources {
        project.script(&format!("{name}.js"), &format!("const value = {expression}\n{}", returning("value")));
    }
    let _daemon = project.daemon();
    for (name, _) in sources {
        assert_ne!(project.job_result(name), project.job_result(name), "{name}");
    }
    let report = project.jobq(&["plugin", "inspect", "plugins/now.js"]).stdout;
    assert!(report.contains("handler, a script") && report.contains("runs in every attempt"), "{report}");
}

#[gate_test]
fn no_state_leaks_between_attempts_or_scripts() {
    let project = project("[worker]\nconcurrency = 1\n");
    let handler = returning("[++count, globalThis.attempts = (globalThis.attempts ?? 0) + 1, globalThis.owners]");
    for name in ["a", "b"] {
        let top_level = format!("let count = 0\nglobalThis.owners = (globalThis.owners ?? '') + '{name}'\n");
        project.script(&format!("{name}.js"), &(top_level + &handler));
    }
    let _daemon = project.daemon();
    for name in ["a", "a", "b", "a"] {
        assert_eq!(project.job_result(name), json!([1, 1, name]));
    }
}

#[slow_test]
fn endless_top_level_code_fails_the_load_with_its_line() {
    let attempt = run(&format!("function spin() {{\n  for (;;) {{}}\n}}\nspin()\n{}", returning("1")), "{}");
    let error = attempt.load_error();
    assert!(error.contains("takes more than 15s") && error.contains("at spin ("), "{error}");
}

#[test]
fn top_level_code_that_runs_out_of_memory_fails_the_load_even_if_it_catches_that() {
    let attempt = run(&format!("try {{ new Uint8Array(1 << 30) }} catch {{}}\n{}", returning("1")), "{}");
    assert!(attempt.load_error().contains("needs more memory than any job type may have"), "{attempt:?}");
}

#[test]
fn top_level_code_that_creates_too_much_data_runs_in_the_attempt() {
    let attempt = run(&format!("const ones = new Uint8Array(20 << 20).fill(1)\n{}", returning("ones.at(-1)")), "{}");
    assert_eq!(attempt.result(), 1);
    assert!(attempt.0.stderr.contains("of data, so all of it runs in every attempt"), "{attempt:?}");
}

#[gate_test]
fn only_the_top_level_code_from_the_first_effect_on_runs_in_the_attempt() {
    // The loop needs far more fuel than the attempt has, but a load isn't metered.
    let source = "let sum = 0\nfor (let n = 0; n < 2_000_000; n++) sum += n\nconst key = process.env.KEY\n";
    let attempt =
        run_with("fuel = 20_000_000\nenv = { KEY = \"k\" }", &(source.to_owned() + &returning("[sum, key]")), "{}");
    assert_eq!(attempt.result(), json!([1_999_999_000_000_u64, "k"]));
    assert!(
        attempt.0.stderr.contains("reads the variable KEY at tested.ts:3, so the code from there on"),
        "{attempt:?}"
    );
}

#[test]
fn a_pause_in_top_level_code_does_not_reorder_it() {
    let source = "const order = []\nqueueMicrotask(() => order.push('later'))\nconst started = Date.now()\norder.push('first')\n";
    assert_eq!(run(&(source.to_owned() + &returning("order")), "{}").result(), json!(["first", "later"]));
}

#[test]
fn top_level_code_may_await() {
    let source = "const value = await new Promise((resolve) => setTimeout(resolve, 1, 'late'))\n";
    assert_eq!(run(&(source.to_owned() + &returning("value")), "{}").result(), "late");
}

#[test]
fn an_error_after_the_log_or_the_clock_still_fails_the_load() {
    let attempt = run(&format!("console.log(Date.now(), Math.random())\nnull.field\n{}", returning("1")), "{}");
    assert!(attempt.load_error().contains("tested.ts:2"), "{attempt:?}");
}

#[test]
fn random_bytes_differ_between_attempts() {
    let project = project("");
    let values = "[randomBytes(16).toString('hex'), randomInt(2 ** 40), randomUUID(), Math.random(), key()]";
    let imports = "import { generateKeyPairSync, randomBytes, randomInt, randomUUID } from 'node:crypto'\n";
    let key = "const key = () => generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' }).x\n";
    project.script("a.js", &format!("{imports}{key}{}", returning(values)));
    let first = project.attempt("a.js", "{}").result();
    let second = project.attempt("a.js", "{}").result();
    for index in 0..5 {
        assert_ne!(first[index], second[index]);
    }
}

#[test]
fn a_script_that_needs_webassembly_is_told_the_remedy() {
    let project = project("");
    let compile = "WebAssembly.compile(new Uint8Array())";
    project.script("on_load.js", &format!("{compile}\n{}", returning("1")));
    project.script("in_attempt.js", &returning(compile));
    for file in ["plugins/on_load.js", "plugins/in_attempt.js"] {
        let output = project.jobq(&["plugin", "run", file]);
        assert!(output.code != 0 && output.stderr.contains("replace the code that needs it"), "{output:?}");
    }
}

#[test]
fn importing_jobq_names_the_sdk() {
    let remedy = "Cannot find module 'jobq': import from 'jobq-sdk'";
    let attempt = run(&format!("import {{ fatal }} from 'jobq'\n{}", returning("typeof fatal")), "{}");
    assert!(attempt.load_error().contains(remedy), "{attempt:?}");

    let source = "import { createRequire } from 'node:module'\ncreateRequire(import.meta.url)('jobq')\n";
    let attempt = run(&format!("{source}{}", returning("1")), "{}");
    assert!(attempt.load_error().contains(remedy), "{attempt:?}");
}
