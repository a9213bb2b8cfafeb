//! The cache of compiled code runs only what this installation compiled, is shared by one user's commands and projects,
//! and stays within its limits.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use jobq_harness::{guest, skip};
use serde_json::Value;

use crate::project::{CommandOutput, JOBQ, STARTED, TestProject};

/// The variables from which jobq finds a user's directories.
const USER_VARIABLES: [&str; 4] = ["HOME", "STATE_DIRECTORY", "XDG_CACHE_HOME", "XDG_STATE_HOME"];

fn project_with(settings: &str) -> TestProject {
    let project = TestProject::new("");
    fs::write(project.path("jobq.toml"), settings).unwrap();
    project
}

/// Returns a command that has only `variables` to find the user's directories with.
fn command(project: &TestProject, variables: &[(&str, &Path)], args: &[&str]) -> Command {
    let mut command = project.command(args);
    for name in USER_VARIABLES {
        command.env_remove(name);
    }
    command.envs(variables.iter().copied());
    command
}

fn run(project: &TestProject, variables: &[(&str, &Path)], args: &[&str]) -> CommandOutput {
    let output = CommandOutput::from(command(project, variables, args).output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    output
}

fn is_cached(project: &TestProject, variables: &[(&str, &Path)], file: &str) -> bool {
    let output = run(project, variables, &["plugin", "inspect", file, "-o", "json"]);
    serde_json::from_str::<Value>(&output.stdout).unwrap()["compiled"]["cached"].as_bool().unwrap()
}

fn code_files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "cwasm")).collect()
}

#[gate_test]
fn code_that_came_with_a_project_is_never_run() {
    let project = project_with("[plugins]\ncache_dir = 'cache'\n");
    project.plugin("e", "echo");
    let author = tempfile::tempdir().unwrap();
    let author = [("HOME", author.path())];
    let victim = tempfile::tempdir().unwrap();
    let victim = [("HOME", victim.path())];

    // The author is assumed to know the name that the victim's entry will have, and puts other code there.
    run(&project, &victim, &["check"]);
    let entry = code_files(&project.path("cache")).remove(0);
    fs::remove_file(&entry).unwrap();
    run(&project, &author, &["plugin", "inspect", &guest("version_two").display().to_string()]);
    let planted = fs::read(code_files(&project.path("cache")).remove(0)).unwrap();

    fs::write(&entry, &planted).unwrap();
    let output = run(&project, &victim, &["plugin", "run", "plugins/e.wasm", "[1]"]);
    assert_eq!(output.stdout, "[1]\n");
    assert!(is_cached(&project, &victim, "plugins/e.wasm"), "the entry was compiled again");

    fs::write(&entry, &planted).unwrap();
    let mut daemon = project.start(command(&project, &victim, &["run"]));
    daemon.await_line("was compiled elsewhere");
    assert_eq!(project.jobq(&["enqueue", "e", "[1]", "--wait=5m"]).stdout, "[1]\n");
    daemon.stop();
}

#[test]
fn one_users_commands_and_projects_share_compiled_code() {
    let home = tempfile::tempdir().unwrap();
    let user = [("HOME", home.path())];
    let first = project_with("");
    first.plugin("e", "echo");
    assert!(!is_cached(&first, &user, "plugins/e.wasm"));
    let compiled = code_files(&home.path().join(".cache/jobq"));
    let inode = || std::os::unix::fs::MetadataExt::ino(&fs::metadata(&compiled[0]).unwrap());
    let original = inode();

    let second = project_with("");
    second.plugin("renamed", "echo");
    run(&second, &user, &["check"]);
    let mut daemon = second.start(command(&second, &user, &["run"]));
    daemon.await_line("`renamed.wasm` serves");
    daemon.stop();
    fs::remove_file(second.path("jobq.toml")).unwrap();
    run(&second, &user, &["plugin", "run", "plugins/renamed.wasm", "1"]);

    assert_eq!(code_files(&home.path().join(".cache/jobq")), compiled);
    assert_eq!(inode(), original, "the code was compiled only once");
    assert!(!first.path(".jobq").exists() && !second.path(".jobq").exists());
}

#[test]
fn a_service_without_a_home_keeps_its_cache_and_key_in_its_state_directory() {
    let state = tempfile::tempdir().unwrap();
    let service = [("HOME", Path::new("/nonexistent")), ("STATE_DIRECTORY", state.path())];
    let project = project_with("");
    project.plugin("e", "echo");
    let mut daemon = project.start(command(&project, &service, &["run"]));
    daemon.await_line("`e.wasm` serves");
    assert!(!daemon.log().contains("WARN"), "{}", daemon.log());
    daemon.stop();
    assert!(is_cached(&project, &service, "plugins/e.wasm"));
    assert!(state.path().join(".local/state/jobq/cache.key").exists());
}

#[gate_test]
fn without_a_place_for_the_key_jobs_run_uncached_and_jobq_says_so() {
    let project = project_with("");
    project.plugin("e", "echo");
    let mut daemon = project.start(command(&project, &[], &["run"]));
    daemon.await_line("compiled code is not cached");
    assert_eq!(project.jobq(&["enqueue", "e", "[1]", "--wait=5m"]).stdout, "[1]\n");
    daemon.stop();
    assert!(run(&project, &[], &["check"]).stdout.contains("XDG_STATE_HOME"));
    assert!(run(&project, &[], &["plugin", "run", "plugins/e.wasm", "1"]).stderr.contains("XDG_STATE_HOME"));
    assert_eq!(code_files(&project.path(".jobq/cache")), [] as [PathBuf; 0]);
}

#[test]
fn a_grant_of_the_key_is_refused() {
    let project = project_with("[jobs.e]\ndirs = [{ host = 'state', guest = '/state' }]\n");
    fs::create_dir(project.path("state")).unwrap();
    let output = command(&project, &[("XDG_STATE_HOME", &project.path("state"))], &["check"]).output().unwrap();
    assert!(CommandOutput::from(output).stdout.contains("read the cache's key"));
}

/// Returns a program whose compiled code has about 12 MiB, because its data is that far apart.
fn sparse_program(marker: u32) -> Vec<u8> {
    let text = format!(
        r#"(module (memory 200) (data (i32.const 0) "{marker}") (data (i32.const 0xc00000) "z") (func (export "_start")))"#
    );
    wat::parse_str(text).unwrap()
}

#[gate_test]
fn the_cache_stays_within_its_size_and_every_plugin_still_serves() {
    let project = project_with("[plugins]\ncache_dir = 'cache'\ncache_size = '30MiB'\n");
    let mut daemon = project.daemon();
    for number in 0..4 {
        project.plugin_bytes(&format!("p{number}"), &sparse_program(number));
        daemon.await_line(&format!("`p{number}.wasm` serves"));
    }
    daemon.await_any_line("raise `plugins.cache_size`");
    assert_eq!(code_files(&project.path("cache")).len(), 2);
    assert_eq!(project.jobq(&["enqueue", "p3", "{}", "--wait=5m"]).code, 0);

    // Another process doesn't evict the code that the daemon has loaded.
    let in_use = code_files(&project.path("cache"));
    project.jobq(&["plugin", "run", "plugins/p3.wasm"]);
    assert_eq!(code_files(&project.path("cache")), in_use);
    daemon.stop();
}

#[test]
fn the_cache_leaves_twice_the_disk_reserve() {
    // In another user's namespace, the parents of the cache have an unknown owner, so jobq wouldn't use it.
    if !rustix::process::geteuid().is_root() {
        skip("needs root");
    }
    let project = project_with("[plugins]\ncache_dir = 'disk/cache'\n[defaults]\ndisk_reserve = '10MiB'\n");
    let mut command = project.with_tmpfs("size=40m,mode=0700", JOBQ);
    command.arg("run");
    let mut daemon = project.start(command);
    daemon.await_line(STARTED);
    for number in 0..2 {
        project.plugin_bytes(&format!("p{number}"), &sparse_program(number));
        daemon.await_line(&format!("`p{number}.wasm` serves"));
    }
    daemon.await_any_line("less than twice `disk_reserve` would be left");
    let cache = format!("/proc/{}/cwd/disk/cache", daemon.pid());
    assert_eq!(code_files(Path::new(&cache)).len(), 1);
    daemon.stop();
}
