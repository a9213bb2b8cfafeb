//! A value that is meant for development is never deployed because of the file or the shell that is at hand.

use std::fs;

use super::support::start;
use crate::project::{CommandOutput, TestProject};
use crate::server::client::Served;

const SETTINGS: &str = "[jobs.'acme.a']\nenv = { API = '${API:-localhost}' }\nsecrets = { KEY = { env = 'KEY' } }\n";
const DEVELOPMENT: &str = "development-key";

fn project(files: &[(&str, &str)]) -> TestProject {
    let project = TestProject::at(None, SETTINGS);
    project.plugin("acme.a", "echo");
    for (name, text) in files {
        fs::write(project.path(name), text).unwrap();
    }
    project
}

fn deploy(served: &Served, project: &TestProject, args: &[&str], shell: &[(&str, &str)]) -> CommandOutput {
    let mut command = served.remote_command(project, &[&["deploy"], args].concat());
    command.envs(shell.iter().copied()).output().unwrap().into()
}

#[test]
fn a_value_from_the_wrong_place_is_refused() {
    let served = start("");
    let dot_env = (".env", "KEY=development-key\n");
    let production = ("production.env", "KEY=production-key\n");
    let named = &["--env-file", "production.env"][..];
    let exported = &[("KEY", DEVELOPMENT)][..];
    let own_url = format!("JOBQ_URL={}\nKEY=production-key\n", served.url());
    let only_url = format!("JOBQ_URL={}\n", served.url());
    let ciphertext = format!("KEY=\"encrypted:{}\"\n", "BAbc+/".repeat(30));

    for (files, args, shell, expected) in [
        (vec![dot_env], &[][..], &[][..], "--env-file"),
        (vec![dot_env], &["plugins/acme.a.wasm"], &[], "--env-file"),
        (vec![dot_env], &[], exported, "--env-file"),
        (vec![(".env", "JOBQ_URL=http://127.0.0.1:1\nKEY=development-key\n")], &[], &[], "--env-file"),
        (vec![(".env", "API=sandbox\n")], &[], &[("KEY", "production-key")], "API has its value from"),
        (vec![(".env", &own_url)], &[], exported, "KEY has one value in the environment"),
        (vec![(".env", "JOBQ_URL=${JOBQ_URL:-http://127.0.0.1:1}\nKEY=development-key\n")], &[], &[], "--env-file"),
        (vec![("production.env", "KEY=${A}-key\nA=production\n")], named, &[("A", "development")], "A has one value"),
        (vec![], &[], &[("KEY", "ENC[AES256_GCM,data:AAAA,type:str]")], "is encrypted"),
        (vec![production], named, exported, "KEY has one value in the environment"),
        (vec![("production.env", "A=production\nKEY=${A}-key\n")], named, &[("A", "development")], "A has one value"),
        (vec![dot_env, ("production.env", "API=real\n")], named, exported, "KEY has its value from"),
        (vec![("production.env", "API=real\n")], named, exported, "KEY is in the environment, but not in"),
        (vec![("production.env", "")], named, exported, "`KEY=${KEY}`"),
        (vec![production], named, &[("API", "sandbox")], "API is in the environment, but not in"),
        (vec![(".env", &only_url)], &[], exported, "KEY is in the environment, but not in"),
        (vec![("production.env", &ciphertext)], named, &[], "is encrypted"),
        (vec![("production.env", "KEY=ENC[AES256_GCM,data:AAAA,type:str]\n")], named, &[], "is encrypted"),
    ] {
        let refused = deploy(&served, &project(&files), args, shell);
        assert!(refused.code == 2 && refused.stderr.contains(expected), "{files:?}: {refused:?}");
        assert!(!refused.stderr.contains(DEVELOPMENT), "{refused:?}");
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
}

#[test]
fn a_value_that_is_meant_for_the_daemon_is_deployed() {
    let served = start("");
    let dot_env = (".env", "KEY=development-key\nUNUSED=1\nJOBQ_WORKER__CONCURRENCY=2\n");
    let named = &["--env-file", "production.env"][..];
    let exported = &[("KEY", "production-key")][..];
    let own_url = format!("JOBQ_URL={}/\nKEY=production-key\n", served.url());

    for (files, args, shell, note) in [
        (vec![], &[][..], exported, ""),
        (vec![dot_env], &[], exported, ""),
        (vec![(".env", "KEY=production-key\n")], &["--env-file="], exported, ""),
        (vec![(".env", &own_url)], &[], &[], "using the variables in"),
        (vec![dot_env, ("production.env", "KEY=production-key\nA=1\n")], named, &[("A", "2")], "production.env"),
        (vec![("production.env", "KEY=production-key\n")], named, exported, "production.env"),
        (vec![dot_env, ("production.env", "KEY=${KEY}\n")], named, exported, "production.env"),
        (vec![dot_env], &["--env-file", "/dev/null"], exported, ""),
    ] {
        let deployed = deploy(&served, &project(&files), args, shell);
        assert!(deployed.code == 0 && deployed.stderr.contains(note), "{files:?}: {deployed:?}");
        assert_eq!(deployed.stderr.contains("using"), !note.is_empty(), "{deployed:?}");
    }
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 1, "each has sent the same key");
}

#[test]
fn the_shell_does_not_choose_another_queue_than_the_named_file() {
    let project = TestProject::at(None, "[queue]\ndatabase = '${DATABASE}'\n");
    project.plugin("echo", "echo");
    fs::write(project.path("production.env"), "DATABASE=production.db\n").unwrap();
    let mut command = project.command(&["enqueue", "echo", "1", "--env-file", "production.env"]);
    let refused = CommandOutput::from(command.env("DATABASE", "development.db").output().unwrap());
    assert!(refused.code == 2 && refused.stderr.contains("DATABASE has one value"), "{refused:?}");
    assert!(!project.path("development.db").exists());
}
