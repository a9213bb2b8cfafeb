//! One jobq.toml for several environments: `${NAME}`, `.env` and `--env-file`.

use std::fs;
use std::process::Command;

use serde_json::json;

use crate::deployments::support::{returning, start, with};
use crate::project::{CommandOutput, JOBQ, STARTED, TestProject};
use crate::scripts::compile_engine;

const GREET: &str = "export const handle = () => `${process.env.GREETING} ${process.env.KEY.length}`";

const SETTINGS: &str = "[queue]\ndatabase = '${DATABASE}'\n\
                        [jobs.'acme.greet']\nenv = { GREETING = '${GREETING}' }\nsecrets = { KEY = { env = 'API_KEY' } }\n";

fn project(variables: &str) -> TestProject {
    compile_engine();
    let project = TestProject::at(None, SETTINGS);
    fs::write(project.path("plugins/acme.greet.js"), GREET).unwrap();
    fs::write(project.path(".env"), variables).unwrap();
    project
}

fn greeting(project: &TestProject) -> String {
    project.jobq(&["enqueue", "acme.greet", "--wait"]).stdout.trim_end().to_owned()
}

#[test]
fn the_daemon_and_the_commands_read_the_same_file_and_a_reload_reads_it_again() {
    let project = project("DATABASE=named.db\nGREETING=hello\nAPI_KEY=12345678");
    let _daemon = project.daemon_without_auto_reload();
    assert_eq!(greeting(&project), r#""hello 8""#);
    assert!(project.path("named.db").exists() && !project.path("jobq.db").exists());

    fs::write(project.path(".env"), "DATABASE=named.db\nGREETING=hola\nAPI_KEY=123456789").unwrap();
    assert_eq!(project.jobq(&["reload"]).code, 0);
    assert_eq!(greeting(&project), r#""hola 9""#);
}

#[test]
fn a_command_needs_only_the_variables_of_the_settings_that_it_uses() {
    let project = project("DATABASE=named.db");
    project.enqueue("acme.greet", "{}", &[]);
    let listed = project.jobq(&["list"]);
    assert_eq!((listed.code, listed.stderr.as_str()), (0, ""));
    project.assert_exit(&["plugin", "run", "plugins/acme.greet.js"], 2, "the variable GREETING is not set");
    project.assert_exit(&["list", "--env-file="], 2, "the variable DATABASE is not set");
    project.assert_exit(&["list", "--env-file", "missing.env"], 2, "cannot read the variables in `missing.env`");

    fs::write(project.path(".env"), "GREETING=hello\nAPI_KEY=12345678").unwrap();
    assert_eq!(project.jobq(&["plugin", "run", "plugins/acme.greet.js"]).stdout.trim_end(), r#""hello 8""#);
    assert!(!project.path("jobq.db").exists());
}

#[gate_test]
fn an_env_file_names_the_daemon_and_the_values_to_deploy() {
    let served = start("");
    let project = project("DATABASE=named.db\nGREETING=development\nAPI_KEY=12345678");
    let production = format!("JOBQ_URL=http://{}\nJOBQ_TOKEN=acme\nAPI_KEY=1234567890\n", served.address);
    let deploy = ["deploy", "--env-file", "production.env"];
    fs::write(project.path("production.env"), &production).unwrap();
    project.assert_exit(&deploy, 2, "the variable GREETING is not set");

    fs::write(project.path("production.env"), production + "GREETING=production").unwrap();
    let deployed = project.jobq(&deploy);
    assert!(deployed.code == 0 && !format!("{deployed:?}").contains("1234567890"), "{deployed:?}");
    assert!(!deployed.stdout.contains("production"), "{deployed:?}");
    assert_eq!(served.result("acme.greet"), "production 10");

    for (name, message) in [
        ("JOBQ_URL", "one value in the environment, and another in `production.env`"),
        ("JOBQ_JOBS__ACME_GREET__ENV__GREETING", "only jobq.toml is deployed"),
        ("JOBQ_DEFAULTS__TIMEOUT", "only jobq.toml is deployed"),
    ] {
        let refused = CommandOutput::from(project.command(&deploy).env(name, "1s").output().unwrap());
        assert!(refused.code == 2 && refused.stderr.contains(message), "{refused:?}");
    }
}

#[test]
fn a_daemon_never_expands_a_deployment() {
    let served = start("");
    let settings = json!({ "env": { "A": "${JOBQ_SECRET_KEY}" } });
    served.deploy("acme.a", &with(returning("process.env.A"), "settings", settings));
    assert_eq!(served.result("acme.a"), "${JOBQ_SECRET_KEY}");
}

#[test]
fn no_grant_may_reach_an_env_file() {
    let project = TestProject::at(None, "");
    fs::create_dir(project.path("data")).unwrap();
    fs::write(project.path("data/real.env"), "").unwrap();
    project.plugin("a", "echo").configure("[jobs.a]\ndirs = [{ host = 'data', guest = '/data' }]");
    assert_eq!(project.jobq(&["check"]).code, 0);
    let is_refused = |args: &[&str]| {
        let output = project.jobq(args);
        assert!(output.code != 0 && format!("{output:?}").contains("the variables in"), "{output:?}");
    };
    is_refused(&["check", "--env-file", "data/real.env"]);

    std::os::unix::fs::symlink("data/future.env", project.path(".env")).unwrap();
    is_refused(&["check"]);
    is_refused(&["check", "--env-file="]);
}

#[test]
fn only_a_line_that_a_setting_uses_stops_a_command() {
    let project = TestProject::at(None, "[queue]\ndatabase = '${DATABASE:-jobq.db}'\n");
    project.plugin("echo", "echo");
    let unused = b"DEBUG\nAPP='Ana\\'s shop'\nNAME: value\nTEXT=`one\ntwo`\n# caf\xe9\n";
    fs::write(project.path(".env"), [&unused[..], b"DATABASE=named.db"].concat()).unwrap();
    let _daemon = project.daemon_without_auto_reload();
    assert_eq!(project.jobq(&["enqueue", "echo", "1", "--wait"]).stdout, "1\n");
    let listed = project.jobq(&["list"]);
    assert_eq!((listed.code, listed.stderr.as_str()), (0, ""));

    for name in ["DATABASE", "JOBQ_URL", "JOBQ_CONFIG", "JOBQ_QUEUE__TABLE", "JOBQ_PYTHON_ENGINE", "JOBQ_SECRET_KEY"] {
        fs::write(project.path(".env"), [&unused[..], name.as_bytes(), b"='two hunters"].concat()).unwrap();
        let command = if name == "JOBQ_SECRET_KEY" { "run" } else { "list" };
        let output = CommandOutput::from(project.command(&[command]).env_remove(name).output().unwrap());
        let expected = format!("{name} on line 7 of `.env` has quotes");
        assert!(output.code != 0 && output.stderr.contains(&expected), "{output:?}");
        assert!(!output.stderr.contains("hunters"), "{output:?}");
    }
}

#[test]
fn an_unreadable_file_stops_only_a_command_that_needs_a_variable() {
    let settings = "[jobs.secret]\nsecrets = { KEY = { env = 'API_KEY' } }\n\
                    [jobs.default]\nenv = { A = '${GREETING:-hello}' }\n";
    let project = TestProject::at(None, settings);
    project.plugin("echo", "echo").plugin("secret", "echo").plugin("default", "echo");
    // Permissions wouldn't stop root. This pipe has no writer, so it also shows that no command waits for one.
    assert!(Command::new("mkfifo").arg(project.path(".env")).status().unwrap().success());
    let message = "cannot read the variables in `.env`";

    let _daemon = project.daemon();
    project.assert_exit(&["enqueue", "echo", "--wait"], 0, message);
    project.assert_exit(&["plugin", "run", "plugins/secret.wasm"], 2, "its variable is not in the environment");
    project.assert_exit(&["plugin", "run", "plugins/default.wasm"], 2, "its variable is not in the environment");
    let output = project.command(&["plugin", "run", "plugins/default.wasm"]).env("GREETING", "hola").output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn a_pipe_is_read_once_and_its_variables_survive_a_reload() {
    let project = TestProject::at(None, "[queue]\ndatabase = '${DATABASE}'\n");
    project.plugin("echo", "echo");
    let piped = |arguments: &[&str]| {
        let mut command = Command::new("bash");
        command.args(["-c", r#"exec "$@" --env-file <(echo DATABASE=named.db)"#, "bash", JOBQ]).args(arguments);
        project.prepare(command)
    };
    let mut daemon = project.start(piped(&["run"]));
    daemon.await_line(STARTED);
    for arguments in [&["enqueue", "echo", "--wait"][..], &["reload"], &["enqueue", "echo", "--wait"]] {
        let output = CommandOutput::from(piped(arguments).output().unwrap());
        assert_eq!(output.code, 0, "{arguments:?}: {output:?}");
    }
    assert!(project.path("named.db").exists());
    project.assert_exit(&["list", "--env-file", "/dev/zero"], 2, "larger than 1 MiB");

    let mut command = Command::new("bash");
    command.args(["-c", r#"exec "$0" list --env-file <(false)"#, JOBQ]);
    let output = CommandOutput::from(project.prepare(command).output().unwrap());
    assert!(output.code == 2 && output.stderr.contains("the pipe is empty"), "{output:?}");
}
