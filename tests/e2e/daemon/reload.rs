//! Plugins that are added, changed, broken and removed while jobs run (I10).

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;

use jobq_harness::{eventually, guest, needs_linux};

use crate::project::TestProject;

#[test]
fn a_new_file_serves_the_next_attempt_and_running_ones_finish_on_the_old_version() {
    let project = TestProject::new("");
    project.plugin("v", "version_one");
    let daemon = project.daemon();
    let slow = project.enqueue("v", r#"{"sleep_ms": 3000}"#, &[]);
    let old = project.await_plugin("v", "serving")["digest"].clone();
    project.await_status(&slow, "running");
    project.plugin("v", "version_two");
    eventually("the new version", || (project.await_plugin("v", "serving")["digest"] != old).then_some(()));
    let output = project.jobq(&["enqueue", "v", "{}", "--wait=5m"]);
    let slow = project.await_status(&slow, "completed");
    assert_ne!(output.stdout.trim_end(), slow["result"].as_str().unwrap(), "two versions have answered");
    assert_eq!(slow["attempts_log"][0]["digest"], old);
    daemon.stop();
}

#[test]
fn a_file_that_does_not_load_leaves_the_old_version_serving_and_reports_why() {
    let project = TestProject::new("");
    project.plugin("e", "echo");
    let mut daemon = project.daemon();
    project.await_plugin("e", "serving");
    let good = fs::read(guest("echo")).unwrap();
    let bad: [(&str, &[u8]); 4] = [
        ("is empty", b""),
        ("ends unexpectedly", &good[..good.len() / 2]),
        ("native code", b"\x7fELF\x02\x01\x01"),
        ("text", b"hello\n"),
    ];
    for (why, bytes) in bad {
        project.plugin_bytes("e", bytes);
        let row = eventually(why, || {
            let row = project.await_plugin("e", "broken");
            row["reason"].as_str().unwrap().contains(why).then_some(row)
        });
        assert!(row["digest"].is_string(), "the old version is still there");
        let output = project.jobq(&["enqueue", "e", "[1]", "--wait=5m"]);
        assert_eq!((output.code, output.stdout.as_str()), (0, "[1]\n"));
    }
    daemon.await_line("the previous version keeps serving");
    project.plugin_bytes("e", &good);
    project.await_plugin("e", "serving");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status != 'completed'"), 0);
    daemon.stop();
}

#[test]
fn files_that_cannot_be_plugins_are_reported_and_block_nothing() {
    needs_linux("file names that aren't UTF-8");
    let project = TestProject::new("");
    project.plugin("echo", "echo").plugin_bytes("native", b"\x7fELF\x02\x01\x01");
    fs::write(project.path("plugins/fast.cwasm"), "\x7fELF").unwrap();
    fs::copy(guest("echo"), project.path("plugins/shout.WASM")).unwrap();
    fs::copy(guest("echo"), project.path("plugins").join(OsStr::from_bytes(b"caf\xe9.wasm"))).unwrap();
    fs::create_dir(project.path("plugins/dir.wasm")).unwrap();
    std::os::unix::fs::symlink("loop.wasm", project.path("plugins/loop.wasm")).unwrap();
    fs::File::create(project.path("plugins/large.wasm")).unwrap().set_len(300 << 20).unwrap();
    let made = std::process::Command::new("mkfifo").arg(project.path("plugins/pipe.wasm")).status().unwrap();
    assert!(made.success());
    let mut daemon = project.daemon();
    let output = project.jobq(&["enqueue", "echo", "[1]", "--wait=5m"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "[1]\n"), "{output:?}");
    for (name, why) in [
        ("native", "native code"),
        ("dir", "not a regular file"),
        ("loop", "Too many levels of symbolic links"),
        ("large", "a plugin can be at most 256.0 MiB"),
        ("pipe", "not a regular file"),
    ] {
        let reason = project.await_plugin(name, "broken")["reason"].as_str().unwrap().to_owned();
        assert!(reason.contains(why), "{name}: {reason}");
    }
    let output = project.jobq(&["plugin", "list"]);
    assert!(!output.stdout.contains("fast"), "{}", output.stdout);
    let check = project.jobq(&["check"]).stdout;
    for (file, reason) in [
        ("fast.cwasm", "native code is never loaded"),
        ("shout.WASM", "its name has to end in `.wasm`"),
        (r"caf\xe9.wasm", "its name is not UTF-8"),
    ] {
        let line = format!("`{file}` serves nothing: {reason}");
        assert!(check.contains(&line), "{check}");
        daemon.await_any_line(&line);
    }
    daemon.stop();
}

#[gate_test]
fn daemons_share_a_cache() {
    let homes = [TestProject::new(""), TestProject::new("")];
    let cache = homes[0].path("cache");
    for project in &homes {
        fs::write(project.path("jobq.toml"), format!("[plugins]\ncache_dir = {:?}\n", cache.display().to_string()))
            .unwrap();
        project.plugin("e", "echo").plugin("a", "answers");
    }
    let daemons: Vec<_> = homes.iter().map(TestProject::spawn).collect();
    for (project, daemon) in homes.iter().zip(&daemons) {
        for (job_type, payload) in [("e", "[1]"), ("a", r#"{"do": "ok", "message": "[1]"}"#)] {
            let output = project.jobq(&["enqueue", job_type, payload, "--wait=5m"]);
            assert_eq!((output.code, output.stdout.as_str()), (0, "[1]\n"), "{output:?}\n{}", daemon.log());
        }
    }
    daemons.into_iter().for_each(crate::project::Daemon::stop);
    let endings: Vec<_> = fs::read_dir(&cache)
        .unwrap()
        .map(|entry| entry.unwrap().path().extension().unwrap().to_string_lossy().into_owned())
        .collect();
    assert_eq!(endings, ["cwasm", "cwasm"], "nothing half-written is left");
}

#[test]
fn jobs_of_a_type_whose_file_is_missing_wait() {
    let project = TestProject::new("[jobs.e]\nplugin = \"e.wasm\"\n");
    project.plugin("e", "echo").plugin("other", "echo");
    let daemon = project.daemon();
    project.await_plugin("e", "serving");
    fs::remove_file(project.path("plugins/e.wasm")).unwrap();
    project.await_plugin("e", "missing");
    let waiting = project.enqueue("e", "1", &[]);
    let output = project.jobq(&["enqueue", "other", "2", "--wait=5m"]);
    assert_eq!(output.stdout, "2\n");
    let job = project.show(&waiting);
    assert_eq!((job["status"].as_str(), job["attempts"].as_i64()), (Some("pending"), Some(0)));
    project.plugin("e", "echo");
    project.await_status(&waiting, "completed");
    daemon.stop();
}

#[test]
fn a_plugin_directory_created_after_the_start_is_found() {
    let project = TestProject::new("");
    fs::remove_dir(project.path("plugins")).unwrap();
    let daemon = project.daemon();
    let id = project.enqueue("e", "1", &["--force"]);
    fs::create_dir(project.path("plugins")).unwrap();
    project.plugin("e", "echo");
    project.await_status(&id, "completed");
    daemon.stop();
}

#[test]
fn reloads_under_load_lose_no_job_and_fail_none() {
    let project = TestProject::new("");
    project.plugin("v", "version_one");
    let daemon = project.daemon();
    project.await_plugin("v", "serving");
    let bulk = |project: &TestProject| {
        let output = project.jobq_with_input(&["enqueue", "--bulk", "-"], "{\"type\": \"v\"}\n".repeat(300).as_bytes());
        assert_eq!(output.code, 0, "{output:?}");
    };
    for (file, state) in [("version_two", "serving"), ("", "broken"), ("version_one", "serving")] {
        bulk(&project);
        match file {
            "" => _ = project.plugin_bytes("v", b"\0asm"),
            name => _ = project.plugin("v", name),
        }
        bulk(&project);
        project.await_plugin("v", state);
    }
    eventually("all to end", || {
        (project.count("SELECT count(*) FROM jobs WHERE status IN ('pending', 'running', 'failed')") == 0).then_some(())
    });
    daemon.stop();
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'completed' AND attempts = 1"), 1800);
}

#[gate_test]
fn a_corrupt_cache_entry_is_compiled_again() {
    let project = TestProject::new("");
    let cache = project.path("cache");
    fs::write(project.path("jobq.toml"), "[plugins]\ncache_dir = \"cache\"\n").unwrap();
    project.plugin("e", "echo");
    project.daemon_serving("e").stop();
    for entry in fs::read_dir(&cache).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "cwasm") {
            let mut code = fs::read(&path).unwrap();
            let middle = code.len() / 2;
            code[middle] ^= 0xff;
            fs::write(&path, code).unwrap();
        }
    }
    let daemon = project.daemon_serving("e");
    let output = project.jobq(&["enqueue", "e", "[1]", "--wait=5m"]);
    assert_eq!(output.stdout, "[1]\n", "{}", daemon.log());
    daemon.stop();
}

impl TestProject {
    fn daemon_serving(&self, job_type: &str) -> crate::project::Daemon {
        let daemon = self.daemon();
        self.await_plugin(job_type, "serving");
        daemon
    }
}

#[test]
fn waiting_for_a_plugin_that_does_not_load_reports_it() {
    let project = TestProject::new("");
    project.plugin_bytes("junk", b"not a plugin");
    let daemon = project.daemon();
    project.await_plugin("junk", "broken");
    let output = project.jobq(&["wait", &project.enqueue("junk", "{}", &[]), "--timeout", "200ms"]);
    assert_eq!(output.code, 124, "{output:?}");
    assert!(
        output.stderr.contains("no running daemon can load the plugin of `junk`: `jobq plugin list`"),
        "{output:?}"
    );
    daemon.stop();
}

/// The result of a job of this type.
fn result(project: &TestProject, job_type: &str) -> String {
    let output = project.jobq(&["enqueue", job_type, "{}", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout.trim_end().to_owned()
}

#[test]
fn a_type_with_a_new_file_is_served_by_the_old_one_until_the_new_one_loads() {
    let project = TestProject::new("[jobs.t]\nplugin = \"one.wasm\"\n");
    project.plugin("one", "version_one").plugin("two", "version_two").plugin_bytes("bad", b"not a plugin");
    let mut daemon = project.daemon();
    project.await_plugin("t", "serving");
    let one = result(&project, "t");
    let name = |file: &str| project.configure(&format!("[jobs.t]\nplugin = \"{file}.wasm\"\n"));
    for (file, state) in [("bad", "broken"), ("later", "missing"), ("bad", "broken")] {
        name(file);
        daemon.signal("HUP");
        let row = eventually(file, || {
            let row = project.await_plugin("t", state);
            (row["file"] == format!("{file}.wasm")).then_some(row)
        });
        assert!(row["digest"].is_string(), "the version before serves: {row}");
        assert_eq!(result(&project, "t"), one);
    }
    daemon.await_line("plugin `later.wasm` does not exist: the previous version keeps serving");
    name("two");
    daemon.signal("HUP");
    eventually("the new file", || (project.await_plugin("t", "serving")["file"] == "two.wasm").then_some(()));
    assert_ne!(result(&project, "t"), one);
    fs::remove_file(project.path("plugins/two.wasm")).unwrap();
    let row = project.await_plugin("t", "missing");
    assert!(row["digest"].is_null(), "nothing serves a type whose file was taken away: {row}");
    daemon.stop();
}

impl TestProject {
    /// The fuel that a job of this type used, if it was counted.
    fn fuel(&self, job_type: &str) -> Option<i64> {
        let id = self.enqueue(job_type, "{}", &[]);
        self.await_status(&id, "completed")["attempts_log"][0]["fuel"].as_i64()
    }
}

#[test]
fn a_type_with_a_new_engine_is_served_on_the_old_one_until_the_new_one_loads() {
    let project = TestProject::new("[jobs.v]\nfuel = \"unlimited\"\n");
    project.plugin("v", "version_one");
    let mut daemon = project.daemon();
    project.await_plugin("v", "serving");
    // While the file is invalid, no version can load on the new engine. The old version must keep serving.
    project.plugin_bytes("v", b"not a plugin");
    project.await_plugin("v", "broken");
    project.configure("[jobs.v]\ntimeout = \"20s\"\n");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded");
    assert_eq!(project.fuel("v"), None, "its engine counts none");
    project.plugin("v", "version_one");
    project.await_plugin("v", "serving");
    assert!(project.fuel("v").is_some());
    daemon.stop();
}

#[gate_test]
fn two_types_of_one_file_can_change_engines() {
    let project =
        TestProject::new("[jobs.v]\nplugin = \"v.wasm\"\n[jobs.w]\nplugin = \"v.wasm\"\nfuel = \"unlimited\"\n");
    project.plugin("v", "version_one");
    let mut daemon = project.daemon();
    ["v", "w"].into_iter().for_each(|job_type| _ = project.await_plugin(job_type, "serving"));
    assert!(project.fuel("v").is_some() && project.fuel("w").is_none());
    project.configure("[jobs.v]\nplugin = \"v.wasm\"\nfuel = \"unlimited\"\n[jobs.w]\nplugin = \"v.wasm\"\n");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded");
    eventually("each on the other's engine", || {
        (project.fuel("v").is_none() && project.fuel("w").is_some()).then_some(())
    });
    daemon.stop();
}
