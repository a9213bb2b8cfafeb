//! `jobq plugin` beyond its output: exit codes after signals, the cache, the files it creates.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

use jobq_harness::{guest, needs_linux, skip};
use rustix::process::{Pid, Signal, kill_process};

use crate::project::TestProject;

#[test]
fn ctrl_c_stops_the_guest() {
    let project = TestProject::new("");
    let payload = r#"{"stderr": "it has begun\n", "sleep_ms": 600000}"#;
    let guest = guest("program").display().to_string();
    let args = ["plugin", "run", &guest, payload, "--timeout", "10m"];
    let mut child = project.command(&args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    let mut line = String::new();
    stderr.read_line(&mut line).unwrap();
    assert_eq!(line, "stderr it has begun\n");
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let mut rest = String::new();
    stderr.read_to_string(&mut rest).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(130), "{rest}");
    assert!(rest.starts_with("cancelled after "), "{rest}");
}

#[test]
fn a_panic_shows_its_message_and_the_functions_of_the_guest() {
    let project = TestProject::new("");
    let output = project.jobq(&["plugin", "run", &guest("panic").display().to_string(), r#"{"message": "on fire"}"#]);
    assert_eq!((output.code, output.stdout.as_str()), (100, ""));
    let error = output.stderr.split_once("error: ").unwrap().1;
    let [text, frame, next] =
        ["on fire", "\n  at panic::inner_step", "trapped after "].map(|part| error.find(part).expect(part));
    assert!(text < frame && frame < next, "{error}");
    assert!(!error.contains("at std::"), "the machinery of a panic is left out: {error}");
}

#[test]
fn a_new_plugin_contains_its_name() {
    let project = TestProject::new("");
    let output = project.jobq(&["plugin", "new", "count-words", "--lang", "c", "--program", "--dir", "plugins"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert!(fs::read_to_string(project.path("plugins/count-words/README.md")).unwrap().contains("count-words"));
    let left: Vec<_> = fs::read_dir(project.path("plugins")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["count-words"], "no temporary files are left");
}

#[test]
fn existing_files_are_not_touched() {
    let project = TestProject::new("");
    fs::create_dir_all(project.path("jobs/mine")).unwrap();
    fs::write(project.path("jobs/mine/notes.txt"), "mine").unwrap();
    std::os::unix::fs::symlink("nowhere", project.path("jobs/link")).unwrap();
    for name in ["mine", "link"] {
        let output = project.jobq(&["plugin", "new", name, "--lang", "c", "--program"]);
        assert_eq!((output.code, output.stdout.as_str()), (4, ""), "{output:?}");
    }
    assert_eq!(fs::read_dir(project.path("jobs/mine")).unwrap().count(), 1);
    assert_eq!(fs::read_link(project.path("jobs/link")).unwrap().to_str(), Some("nowhere"));
}

#[test]
fn an_unknown_language_lists_the_known_ones() {
    let project = TestProject::new("");
    let output = project.jobq(&["plugin", "new", "x", "--lang", "cobol"]);
    assert_eq!(output.code, 2);
    assert!(
        output.stderr.contains("invalid value 'cobol'") && output.stderr.contains("possible values: "),
        "{output:?}"
    );
    assert!(!project.path("jobs").exists());
}

#[test]
fn native_code_in_the_plugin_directory_is_reported_and_never_run() {
    let project = TestProject::new("");
    fs::write(project.path("plugins/fast.cwasm"), "\x7fELF").unwrap();
    project.plugin_bytes("fake", b"\x7fELF\x02\x01\x01");
    let output = project.jobq(&["check"]);
    assert_eq!(output.code, 5);
    assert!(
        output.stdout.contains("note: `fast.cwasm` serves nothing: native code is never loaded"),
        "{}",
        output.stdout
    );
    assert!(output.stdout.contains("plugin `fake.wasm` of type `fake`: this is native code"), "{}", output.stdout);
}

/// Runs a command with executable memory forbidden, as systemd's `MemoryDenyWriteExecute` does. Exits with 99 if the
/// system can't forbid it.
const FORBID_EXECUTABLE_MEMORY: &str = "\
import ctypes, os, sys
if ctypes.CDLL(None).prctl(65, 1, 0, 0, 0) != 0: sys.exit(99)
os.execv(sys.argv[1], sys.argv[1:])";

#[test]
fn a_system_that_forbids_executable_memory_is_named_as_the_reason() {
    needs_linux("`prctl`");
    let project = TestProject::new("");
    let guest = guest("echo").display().to_string();
    let args = ["-c", FORBID_EXECUTABLE_MEMORY, env!("CARGO_BIN_EXE_jobq"), "plugin", "run", &guest, "1"];
    let Ok(output) = Command::new("python3").args(args).current_dir(project.path("")).output() else {
        skip("python3 is not installed")
    };
    let stderr = String::from_utf8_lossy(&output.stderr);
    if output.status.code() == Some(99) {
        skip("forbidding executable memory needs Linux 6.3");
    }
    assert_eq!(output.status.code(), Some(5), "{stderr}");
    assert!(stderr.contains("forbids executable memory") && !stderr.contains("not valid"), "{stderr}");
}

#[test]
fn a_database_path_longer_than_sqlite_allows_is_named_as_the_reason() {
    let project = TestProject::new("");
    let dir = ["d"; 3].map(|letter| letter.repeat(200)).join("/");
    fs::create_dir_all(project.path(&dir)).unwrap();
    fs::write(project.path("jobq.toml"), format!("[queue]\ndatabase = \"{dir}/jobq.db\"\n")).unwrap();
    let output = project.jobq(&["enqueue", "any", "{}", "--force"]);
    assert_eq!(output.code, 1, "{output:?}");
    assert!(
        output.stderr.contains("the database path is ") && output.stderr.contains("SQLite allows only 512"),
        "{output:?}"
    );
}

#[test]
fn a_cache_directory_that_cannot_be_used_is_noted_by_check() {
    let project = TestProject::new("");
    fs::write(project.path("jobq.toml"), "[plugins]\ncache_dir = \"file/cache\"\n").unwrap();
    fs::write(project.path("file"), "").unwrap();
    project.plugin("e", "echo");
    let check = project.jobq(&["check"]);
    assert!(check.stdout.contains("the cache directory `"), "{}", check.stdout);
    assert!(check.stdout.contains("file/cache` is not used, so plugins are compiled every time: "), "{}", check.stdout);
}
