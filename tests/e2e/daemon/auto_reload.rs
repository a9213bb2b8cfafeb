//! The settings reload when they are saved, in step with the plugins that rely on them.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;

use jobq_harness::eventually;
use serde_json::Value;

use crate::project::{TestProject, guest_digest, plugins_table};

/// Settings that give the type `a` the variable `COLOUR`.
fn colour(value: &str) -> String {
    format!("[jobs.a]\nenv = {{ COLOUR = '{value}' }}\n")
}

/// Runs a job of the type `a`, and returns its result.
fn run(project: &TestProject) -> String {
    let output = project.jobq(&["enqueue", "a", "{}", "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

fn token(rest: &str) -> String {
    format!("[server.tokens.ana]\nsha256 = '{}'\nroles = ['read']\n{rest}\n", "1".repeat(64))
}

#[gate_test]
fn every_way_of_saving_the_file_is_noticed() {
    let project = TestProject::new(&colour("first"));
    project.plugin("a", "env");
    let daemon = project.daemon();
    let file = project.path("jobq.toml");
    let write = |name: &str, value: &str| fs::write(project.path(name), colour(value) + &plugins_table()).unwrap();
    let await_colour = |value: &str| eventually(value, || run(&project).contains(value).then_some(()));

    write("jobq.toml", "in place");
    await_colour("in place");

    write("new", "renamed");
    fs::rename(project.path("new"), &file).unwrap();
    await_colour("renamed");

    fs::remove_file(&file).unwrap();
    write("jobq.toml", "recreated");
    await_colour("recreated");

    for release in ["one", "two"] {
        fs::create_dir(project.path(release)).unwrap();
        write(&format!("{release}/jobq.toml"), release);
        symlink(format!("{release}/jobq.toml"), project.path("link")).unwrap();
        fs::rename(project.path("link"), &file).unwrap();
        await_colour(&format!("\"{release}\""));
    }
    daemon.stop();
}

/// The new plugin must not start while the file is open, and the half of the file that has been written is valid.
#[test]
fn a_new_plugin_never_runs_without_the_settings_that_were_being_saved() {
    let project = TestProject::new("");
    project.plugin("a", "version_one");
    let mut daemon = project.daemon_with(&[("JOBQ_LOG", "info,jobq_sandbox::plugins=debug")]);
    let old = run(&project);

    let mut file = File::create(project.path("jobq.toml")).unwrap();
    file.write_all(format!("{}[jobs.a]\n", plugins_table()).as_bytes()).unwrap();
    project.plugin("a", "env");
    daemon.await_line(&format!("version {} of plugin `a.wasm` is loaded", &guest_digest("env")[..12]));
    assert_eq!(run(&project), old);

    file.write_all(b"env = { COLOUR = 'red' }\n").unwrap();
    drop(file);
    let new = eventually("the new version", || Some(run(&project)).filter(|result| *result != old));
    assert!(new.contains("red"), "{new}");
    daemon.await_line("settings reloaded; changed: type `a` (added)");
    assert_eq!(daemon.log().matches("settings reloaded").count(), 1, "{}", daemon.log());
    daemon.stop();
}

#[test]
fn a_plugin_whose_settings_are_rejected_waits_and_no_other_does() {
    for (mistake, remedy, holds_all) in [
        (format!("{}memroy = '1MiB'\n", colour("red")), "fix", false),
        (format!("{}[server]\nlisen = 'off'\n", colour("red")), "fix", false),
        (format!("{}memory = '2GiB'\n", colour("red")), "restart", false),
        (format!("{}oops\n", colour("red")), "fix", true),
    ] {
        let project = TestProject::new("");
        project.plugin("a", "version_one").plugin("b", "version_one");
        let daemon = project.daemon();
        let old = run(&project);
        project.await_plugin("b", "serving");

        project.configure(&mistake);
        project.plugin("a", "env").plugin("b", "version_two");
        assert_eq!(project.await_plugin("a", "held")["digest"], guest_digest("version_one"), "{mistake}");
        assert_eq!(project.await_settings_problem("")["remedy"], remedy, "{mistake}");
        if holds_all {
            project.await_plugin("b", "held");
        } else {
            assert_eq!(run(&project), old);
            project.await_version("b", "version_two");
        }

        project.configure(&colour("red"));
        project.await_version("a", "env");
        project.await_version("b", "version_two");
        assert!(run(&project).contains("red"));
        daemon.stop();
    }
}

#[gate_test]
fn a_change_that_a_truncated_file_could_make_needs_a_request() {
    let pinned = format!("[jobs.p]\ndigest = 'sha256:{}'\n", guest_digest("noop"));
    let scoped = token("types = ['a']");
    for (before, after, reason) in [
        (scoped.as_str(), String::new(), "turns authentication off"),
        (scoped.as_str(), token(""), "widens the token `ana`"),
        (pinned.as_str(), "[jobs.p]\n".to_owned(), "removes the pin of type `p`"),
    ] {
        let project = TestProject::new(&(colour("red") + before));
        project.plugin("a", "env").plugin("p", "noop");
        let daemon = project.daemon();
        project.await_plugin("a", "serving");

        project.configure(&(colour("blue") + &after));
        assert_eq!(project.await_settings_problem(reason)["remedy"], "reload");
        assert!(run(&project).contains("red"), "nothing of the file is applied");
        assert!(project.jobq(&["status"]).stdout.contains("run `jobq reload`"));

        let output = project.reload();
        assert!(output.code == 0 && output.stdout.contains("type `a`"), "{output:?}");
        assert!(run(&project).contains("blue"));
        assert!(!project.jobq(&["status"]).stdout.contains("jobq reload"));
        daemon.stop();
    }
}

#[test]
fn an_empty_file_is_not_applied_automatically() {
    let project = TestProject::new(&colour("red"));
    project.plugin("a", "env");
    let daemon = project.daemon();
    run(&project);
    fs::write(project.path("jobq.toml"), "").unwrap();
    project.await_settings_problem("the file is empty");
    assert!(run(&project).contains("red"));
    daemon.stop();
}

#[test]
fn a_misspelt_table_does_not_take_a_plugins_grants_away() {
    let project = TestProject::new("[jobs.webhook]\nenv = { COLOUR = 'red' }\n");
    project.plugin("webhook", "env");
    let daemon = project.daemon();
    project.await_plugin("webhook", "serving");
    project.configure("[jobs.webhok]\nenv = { COLOUR = 'red' }\n");
    project.await_settings_problem("a misspelling of [jobs.webhook]");
    assert!(project.jobq(&["enqueue", "webhook", "{}", "--wait=5m"]).stdout.contains("red"));
    daemon.stop();
}

#[test]
fn a_token_that_was_removed_automatically_cannot_return_wider() {
    let other = token("").replace("ana", "bo").replace('1', "2");
    let project = TestProject::new(&(other.clone() + &token("types = ['a']")));
    let mut daemon = project.daemon();
    project.configure(&other);
    daemon.await_line("settings reloaded; changed: [server]");
    project.configure(&(other + &token("")));
    project.await_settings_problem("widens the token `ana`");
    daemon.stop();
}

#[test]
fn a_secret_that_is_being_written_delays_only_its_own_type() {
    let secret = "[jobs.s]\nsecrets = { KEY = { file = 'key' } }\n";
    let project = TestProject::new(&(colour("red") + secret));
    fs::write(project.path("key"), "the first value").unwrap();
    project.plugin("a", "env").plugin("s", "env");
    let mut daemon = project.daemon();
    run(&project);

    let mut key = File::create(project.path("key")).unwrap();
    key.write_all(b"half of the").unwrap();
    project.configure(&(colour("blue") + secret));
    assert_eq!(project.await_settings_problem("is still being written")["type"], "s");
    assert!(run(&project).contains("blue"));

    drop(key);
    daemon.await_line("settings reloaded; changed: type `s`");
    daemon.stop();
}

#[gate_test]
fn the_old_plugin_keeps_its_grants_while_the_new_one_does_not_load() {
    let project = TestProject::new(&colour("red"));
    project.plugin("a", "env");
    let daemon = project.daemon();
    run(&project);

    project.plugin_bytes("a", b"\0asm");
    project.await_plugin("a", "broken");
    project.configure(&colour("blue"));
    project.await_settings_problem("until its new plugin serves");
    assert!(run(&project).contains("red"));

    project.assert_exit(&["reload"], 5, "");
    assert!(run(&project).contains("red"));

    project.plugin("a", "env");
    assert_eq!(project.reload().code, 0);
    assert!(run(&project).contains("blue"));
    daemon.stop();
}

#[test]
fn a_removed_grant_stops_applying_while_the_new_plugin_does_not_load() {
    let dirs = |list: &str| format!("[jobs.a]\ndirs = [{list}]\n");
    let kept = "{ host = 'kept', guest = '/kept', write = true }";
    let project = TestProject::new(&dirs(&format!("{kept}, {{ host = 'removed', guest = '/removed' }}")));
    for dir in ["kept", "removed", "added"] {
        fs::create_dir(project.path(dir)).unwrap();
        fs::write(project.path(&format!("{dir}/file")), format!("in {dir}")).unwrap();
    }
    project.plugin("a", "files");
    let _daemon = project.daemon();
    let read = || {
        let reads = ["kept", "removed", "added"].map(|dir| format!(r#"{{"op": "read", "path": "/{dir}/file"}}"#));
        let result = project.jobq(&["enqueue", "a", &format!("[{}]", reads.join(",")), "--wait=5m"]).stdout;
        ["in kept", "in removed", "in added"].map(|text| result.contains(text))
    };
    assert_eq!(read(), [true, true, false]);

    project.plugin_bytes("a", b"\0asm");
    project.await_plugin("a", "broken");
    project.configure(&dirs(&format!("{kept}, {{ host = 'added', guest = '/added' }}")));
    project.await_settings_problem("until its new plugin serves");
    assert_eq!(read(), [true, false, false]);

    project.plugin("a", "files");
    assert_eq!(project.reload().code, 0);
    assert_eq!(read(), [true, false, true]);
}

#[test]
fn a_type_waits_while_its_rejected_table_lacks_a_grant() {
    let dirs = "dirs = [{ host = 'data', guest = '/data' }]";
    let project = TestProject::new(&format!("[jobs.a]\n{dirs}"));
    fs::create_dir(project.path("data")).unwrap();
    fs::write(project.path("data/file"), "in data").unwrap();
    project.plugin("a", "files").plugin("b", "echo");
    let _daemon = project.daemon();
    let read = r#"[{"op": "read", "path": "/data/file"}]"#;
    let has_read = |id: &str| {
        project.await_status(id, "completed");
        project.show(id)["result"].to_string().contains("in data")
    };
    assert!(has_read(&project.enqueue("a", read, &[])));

    project.configure(&format!("[jobs.a]\nfuel = 'much'\n{dirs}"));
    project.await_settings_problem("type `a` keeps its previous settings");
    assert!(has_read(&project.enqueue("a", read, &[])));

    project.configure("[jobs.a]\nfuel = 'much'");
    assert!(project.reload().stdout.contains("type `a` is out of service"));
    let waiting = project.enqueue("a", read, &[]);
    project.await_status(&project.enqueue("b", "1", &[]), "completed");
    assert_eq!(project.show(&waiting)["attempts"], 0);

    project.configure("[jobs.a]");
    assert!(!has_read(&waiting));
}

#[gate_test]
fn without_automatic_reloads_a_changed_type_and_its_plugin_wait_for_a_request() {
    let off = "[worker]\nauto_reload = false\n";
    let project = TestProject::new(off);
    project.plugin("a", "version_one").plugin("b", "version_one");
    let daemon = project.daemon();
    let old = run(&project);
    project.await_plugin("b", "serving");

    project.configure(&(colour("red") + off));
    project.plugin("a", "env").plugin("b", "version_two");
    project.await_settings_problem("`worker.auto_reload` is off");
    project.await_plugin("a", "held");
    project.await_version("b", "version_two");
    assert_eq!(run(&project), old);

    daemon.signal("HUP");
    project.await_version("a", "env");
    assert!(run(&project).contains("red"));
    daemon.stop();
}

#[gate_test]
fn reload_reports_each_daemon_and_exits_with_the_worst_result() {
    let project = TestProject::new("[worker]\nauto_reload = false\n");
    project.plugin("a", "echo");
    let daemons = [project.daemon(), project.daemon()];
    let results = |settings: &str| {
        project.configure(&format!("[worker]\nauto_reload = false\n{settings}"));
        let output = project.jobq(&["reload", "-o", "json"]);
        (output.code, serde_json::from_str::<Vec<Value>>(&output.stdout).unwrap_or_default())
    };
    eventually("both daemons", || (results("").1.len() == 2).then_some(()));

    let (code, reloaded) = results("lease = '1m'");
    assert_eq!(code, 0);
    assert!(reloaded.iter().all(|daemon| daemon["changes"][0] == "[worker]"), "{reloaded:?}");

    for (settings, expected, text) in [
        ("lease = 'long'", 2, "jobq.toml:3: `worker.lease`"),
        ("lease = = 1", 2, "jobq.toml:3: invalid TOML"),
        ("[jobs.a]\nfuel = 'much'", 2, "type `a` keeps its previous settings"),
        ("concurrency = 9999", 4, "`worker.concurrency` has changed"),
    ] {
        let (code, reloaded) = results(settings);
        assert_eq!((code, reloaded.len()), (expected, 2), "{settings}");
        for daemon in reloaded {
            assert!(daemon["problems"][0]["message"].as_str().unwrap().contains(text), "{daemon}");
        }
    }

    for daemon in daemons {
        daemon.stop();
    }
    project.assert_exit(&["reload"], 3, "no daemon is running");
}

#[test]
fn reload_warns_about_a_granted_directory_that_is_missing() {
    let project = TestProject::new("");
    let _daemon = project.plugin("echo", "echo").daemon();
    project.configure("[jobs.echo]\ndirs = [{ host = 'uploads', guest = '/data' }]");
    let output = project.reload();
    assert!(output.code == 0 && output.stderr.contains("uploads`, which does not exist"), "{output:?}");

    std::fs::create_dir(project.path("uploads")).unwrap();
    assert_eq!(project.reload().stderr, "");
}
