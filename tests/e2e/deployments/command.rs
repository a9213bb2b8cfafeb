//! `jobq deploy`, `jobq deployment` and `jobq schedule set`, on a machine that has no access to the database.

use regex::Regex;
use std::fs;

use serde_json::json;

use super::support::{returning, settings, start, wasm, with};
use crate::cli::plugin_build::{add_component, save};
use crate::project::{CommandOutput, TestProject};
use crate::server::client::Served;

const SETTINGS: &str = "[defaults]
timeout = '9s'
backoff = { base = '1s' }
[jobs.'acme.greet']
backoff = { max = '20s' }
env = { GREETING = 'hello' }
secrets = { API_KEY = { env = 'LOCAL_KEY' } }
[jobs.'acme.other']
plugin = 'shared.wasm'
[schedules.'acme.nightly']
type = 'acme.greet'
cron = '0 3 * * *'
zone = 'Europe/Madrid'
[schedules.'acme.weekly']
type = 'acme.greet'
every = '7d'
payload = { full = true }
";

const GREET: &str =
    "export const handle = (_: unknown, job: any) => `${job.env.GREETING} ${job.env.API_KEY.length} ${job.timeoutMs}`";

fn project() -> TestProject {
    let project = TestProject::at(None, SETTINGS);
    project.plugin("shared", "version_one");
    fs::write(project.path("plugins/acme.greet.ts"), GREET).unwrap();
    project
}

#[track_caller]
fn deploy(served: &Served, project: &TestProject, args: &[&str]) -> String {
    let mut command = served.remote_command(project, &[&["deploy"], args].concat());
    let output = CommandOutput::from(command.env("LOCAL_KEY", "twelve bytes").output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    plan_of(&output)
}

/// Returns each type and schedule that a deploy has printed on one line, with the keys that change but no values.
fn plan_of(output: &CommandOutput) -> String {
    let keys = Regex::new(r": .*").unwrap().replace_all(&output.stdout, "");
    keys.replace("\n       ", " ")
}

#[gate_test]
fn a_project_is_deployed_with_its_settings_secrets_and_schedules() {
    let served = start("");
    let project = project();
    let plan = "add    type acme.greet + backoff + code + env.GREETING + timeout + secrets.API_KEY\n\
                add    type acme.other + backoff + code + timeout\n\
                add    schedule acme.nightly\n\
                add    schedule acme.weekly\n";
    assert_eq!(deploy(&served, &project, &["--dry-run"]), plan);
    assert_eq!(
        served.project.count("SELECT (SELECT count(*) FROM jobs__deployments) + count(*) FROM jobs__schedules"),
        0
    );

    assert_eq!(deploy(&served, &project, &[]), plan);
    assert_eq!([served.result("acme.greet"), served.result("acme.other")], ["hello 12 9000", "version one"]);
    assert_eq!(served.read("acme", "/v1/types/acme.greet")["settings"]["backoff"], json!({ "max": "20s" }));
    assert!(!project.path("jobq.db").exists());

    project
        .configure(&SETTINGS.replace("hello", "hola").replace("0 3", "0 4").replace("backoff = { base = '1s' }", ""));
    let plan = "change type acme.greet ~ env.GREETING\n\
                change type acme.other - backoff\n\
                change schedule acme.nightly ~ cron\n\
                keep   schedule acme.weekly\n";
    let without_secret = served.remote(&project, &["deploy"]);
    assert!(without_secret.code == 2 && without_secret.stderr.contains("--keep-secrets"), "{without_secret:?}");
    assert_eq!(plan_of(&served.remote(&project, &["deploy", "--keep-secrets"])), plan);
    assert_eq!(served.result("acme.greet"), "hola 12 9000");
}

#[gate_test]
fn shared_grants_are_deployed_with_the_types_that_list_them() {
    let served = start("");
    let project = project();
    project.configure(
        "[grants.api]\nenv = { GREETING = 'shared' }\nsecrets = { API_KEY = { env = 'LOCAL_KEY' } }\n\
         [jobs.'acme.greet']\ngrants = ['api']\nenv = { OWN = '1' }\n\
         [jobs.'acme.other']\nplugin = 'shared.wasm'",
    );
    let plan =
        "add    type acme.greet + code + env.GREETING + env.OWN + secrets.API_KEY\nadd    type acme.other + code\n";
    assert_eq!(deploy(&served, &project, &[]), plan);
    assert!(served.result("acme.greet").starts_with("shared 12 "));
    assert_eq!(
        served.read("acme", "/v1/types/acme.greet")["settings"]["env"],
        json!({ "OWN": "1", "GREETING": "shared" })
    );

    project.configure("[jobs.'acme.greet']\ngrants = []\n[jobs.'acme.other']\nplugin = 'shared.wasm'");
    let plan = deploy(&served, &project, &[]);
    assert!(plan.contains("secrets.API_KEY"), "{plan}");
}

#[test]
fn the_author_of_a_deployment_is_not_told_to_leave_the_sandbox() {
    let served = start("");
    served.deploy("acme.a", &returning("process.getBuiltinModule('child_process').exec('ls')"));
    let failed = served.finish("acme.a", &json!({}))["error"].to_string();
    let source = "import 'node:child_process'\nexport const handle = () => 1";
    let refused = served.try_deploy("acme.b", &with(returning("1"), "source", json!(source))).json().to_string();
    for error in [failed, refused] {
        assert!(error.contains("not available in the sandbox") && !error.contains("external"), "{error}");
    }
}

#[test]
fn one_refused_handler_keeps_the_whole_project_from_being_deployed() {
    let served = start("");
    let project = project();
    fs::write(project.path("plugins/acme.zzz.js"), "\nexport const handle = (").unwrap();
    let mut command = served.remote_command(&project, &["deploy"]);
    let output = CommandOutput::from(command.env("LOCAL_KEY", "twelve bytes").output().unwrap());
    assert!(output.code == 5 && output.stderr.contains("acme.zzz.js:2"), "{output:?}");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
}

#[gate_test]
fn one_file_is_deployed_listed_restored_and_deleted() {
    let served = start("");
    let project = project();
    served.deploy("acme.other", &returning("'first'"));
    assert!(deploy(&served, &project, &["plugins/shared.wasm"]).starts_with("change type acme.other + backoff ~ code"));
    assert_eq!(served.result("acme.other"), "version one");
    let refused = served.remote(&project, &["deploy", "plugins/shared.wasm", "--type", "zeta.a"]);
    assert!(refused.code == 2 && refused.stderr.contains("zeta.a"), "{refused:?}");

    assert_eq!(served.remote(&project, &["deployment", "list"]).stdout.lines().count(), 2);
    assert_eq!(served.remote(&project, &["deployment", "list", "acme.other"]).stdout.lines().count(), 3);
    assert_eq!(served.remote(&project, &["deployment", "restore", "acme.other", "1"]).code, 0);
    assert_eq!(served.result("acme.other"), "first");
    assert_eq!(served.remote(&project, &["deployment", "delete", "acme.other"]).code, 0);
    assert_eq!(served.remote(&project, &["deployment", "delete", "acme.other"]).code, 3);
}

#[test]
fn a_file_that_is_deployed_without_a_settings_file_keeps_its_settings() {
    let served = start("");
    served.deploy("acme.a", &with(returning("1"), "settings", json!({ "env": { "GREETING": "hello" } })));
    let project = project();
    fs::remove_file(project.path("jobq.toml")).unwrap();
    fs::write(project.path("acme.a.js"), "export const handle = () => process.env.GREETING").unwrap();
    assert_eq!(deploy(&served, &project, &["acme.a.js"]), "change type acme.a ~ code\n");
    assert_eq!(served.result("acme.a"), "hello");
}

#[test]
fn a_type_without_a_table_gets_the_settings_of_its_pattern_in_the_project() {
    let served = start("");
    let project = project();
    project.configure("[jobs.'acme.*']\ntimeout = '3s'\nmax_types = 5");
    deploy(&served, &project, &["plugins/acme.greet.ts"]);
    assert_eq!(served.read("acme", "/v1/types/acme.greet")["settings"]["timeout"], "3s");
}

#[test]
fn one_refused_schedule_keeps_the_whole_project_from_being_deployed() {
    let served = start("");
    let project = project();
    for (name, job_type) in [("acme.typo", "acme.gret"), ("outside", "acme.greet")] {
        project.configure(&format!("{SETTINGS}[schedules.'{name}']\ntype = '{job_type}'\nevery = '1h'"));
        let mut command = served.remote_command(&project, &["deploy"]);
        let output = CommandOutput::from(command.env("LOCAL_KEY", "twelve bytes").output().unwrap());
        assert!(output.code != 0 && output.stderr.contains(&format!("schedule `{name}` is refused")), "{output:?}");
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
}

#[test]
fn a_project_whose_handlers_cannot_be_bundled_is_refused() {
    let served = start("");
    let project = project();
    project.configure("[jobs.'acme.other']\nplugin = 'shared.wasm'");
    fs::create_dir(project.path("jobs")).unwrap();
    for (handler, manifest) in [("jobs/acme.report.py", "pyproject.toml"), ("jobs/acme.sum.ts", "package.json")] {
        fs::write(project.path(handler), "").unwrap();
        let output = served.remote(&project, &["deploy"]);
        assert!(output.code == 5 && output.stderr.contains(manifest), "{output:?}");
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
    deploy(&served, &project, &["--no-build"]);
}

#[gate_test]
fn a_bundle_that_may_be_out_of_date_is_only_deployed_on_request() {
    let served = start("");
    let project = project();
    project.configure("[jobs.'acme.other']\nplugin = 'shared.wasm'");
    let bundle = "// Bundled by jobq from tasks/acme.old.ts. Do not edit.\nexport const handle = () => 1";
    fs::write(project.path("plugins/acme.old.js"), bundle).unwrap();
    for args in [&["deploy"][..], &["deploy", "plugins/acme.old.js"]] {
        let output = served.remote(&project, args);
        assert!(output.code == 5 && output.stderr.contains("acme.old.js` may be out of date"), "{output:?}");
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
    deploy(&served, &project, &["--no-build"]);
    assert_eq!(served.result("acme.old"), "1");
}

#[gate_test]
fn a_component_is_built_before_it_is_deployed_and_never_sent_stale() {
    let served = start("");
    let project = TestProject::at(None, "[jobs.'acme.a']\nplugin = 'both.wasm'\n[jobs.'acme.b']\nplugin = 'both.wasm'");
    add_component(&project, "both", "version_one");
    let results = || [served.result("acme.a"), served.result("acme.b")];
    for (args, guest, result) in [
        (&["plugins/both.wasm"][..], "version_one", "version one"),
        (&[], "version_two", "version two"),
        (&["jobs/both"], "version_one", "version one"),
    ] {
        save(&project, "both", guest);
        deploy(&served, &project, args);
        assert_eq!(results(), [result; 2], "{args:?}");
    }

    save(&project, "both", "no-such-guest");
    let failed = served.remote(&project, &["deploy"]);
    assert!(failed.code == 5 && failed.stderr.contains("the build of `both` failed"), "{failed:?}");
    fs::remove_dir_all(project.path("jobs/both")).unwrap();
    let refused = served.remote(&project, &["deploy"]);
    assert!(refused.code == 5 && refused.stderr.contains("both.wasm` may be out of date"), "{refused:?}");
}

#[test]
fn a_typed_export_is_deployed_with_its_function_and_rerun_with_it() {
    let text = r#"(component
        (core module $m (func (export "one") (result i32) (i32.const 1)) (func (export "two") (result i32) (i32.const 2)))
        (core instance $i (instantiate $m))
        (func (export "one") (result u8) (canon lift (core func $i "one")))
        (func (export "two") (result u8) (canon lift (core func $i "two"))))"#;
    let served = start("");
    let project = project();
    project.configure("[jobs.'acme.a']\nplugin = 'numbers.wasm'\nexport = 'two'");
    project.plugin_bytes("numbers", &wat::parse_str(text).unwrap());
    let deployed = served.remote(&project, &["deploy", "plugins/numbers.wasm"]);
    assert_eq!(deployed.code, 0, "{deployed:?}");

    let id = served.project.enqueue("acme.a", "{}", &[]);
    assert_eq!(served.project.await_status(&id, "completed")["result"], "2");
    assert_eq!(served.project.jobq(&["plugin", "run", "--job", &id]).stdout.trim_end(), "2");
}

#[test]
fn a_schedule_is_set_and_deleted() {
    let served = start("");
    let project = project();
    served.deploy("acme.a", &returning("1"));
    let set = served
        .remote(&project, &["schedule", "set", "acme.sync", "acme.a", "[1]", "--every", "15m", "--overlap", "skip"]);
    assert_eq!(set.code, 0, "{set:?}");
    let stored = served.read("acme", "/v1/schedules")["schedules"][0].take();
    assert_eq!(
        [&stored["payload"], &stored["every_ms"], &stored["overlap"]],
        [&json!("[1]"), &json!(900_000), &json!("skip")]
    );
    assert_eq!(served.remote(&project, &["schedule", "delete", "acme.sync"]).code, 0);
    assert_eq!(served.remote(&project, &["schedule", "delete", "acme.sync"]).code, 3);
}

#[test]
fn a_wrong_url_or_token_is_explained() {
    let served = start("");
    let project = project();
    for (variable, value, code, part) in [
        ("JOBQ_TOKEN", "wrong", 2, "JOBQ_TOKEN"),
        ("JOBQ_URL", "localhost:7440", 2, "https://"),
        ("JOBQ_URL", "http://127.0.0.1:1", 1, "no response"),
    ] {
        let mut command = served.remote_command(&project, &["deployment", "list"]);
        let output = CommandOutput::from(command.env(variable, value).output().unwrap());
        assert!(output.code == code && output.stderr.contains(part), "{output:?}");
    }
}

#[test]
fn the_commands_that_use_the_database_know_deployed_types() {
    let served = start("");
    served.deploy("acme.a", &wasm("version_two"));
    let project = &served.project;
    assert_eq!(project.jobq(&["pause", "acme.a"]).code, 0);
    let id = project.enqueue("acme.a", "{}", &[]);
    assert_eq!(project.jobq(&["plugin", "run", "--job", &id]).stdout.trim_end(), "version two");
    project.assert_exit(&["enqueue", "acme.b"], 3, "did you mean `acme.a`?");
    assert_eq!(project.jobq(&["check"]).code, 0);
}

#[test]
fn the_refusal_of_an_external_type_with_a_table_on_the_daemon_says_what_to_delete() {
    let table = "[jobs.'acme.report']\nhandler = 'external'\n";
    let served = start(table);
    let laptop = TestProject::at(None, table);
    let refused = served.remote(&laptop, &["deploy"]);
    let remedy = "delete `[jobs.\"acme.report\"]` from jobq.toml";
    assert!(refused.code == 4 && refused.stderr.contains(remedy), "{refused:?}");

    served.reload(&settings(""));
    let deployed = served.remote(&laptop, &["deploy"]);
    assert_eq!(deployed.code, 0, "{deployed:?}");
}
