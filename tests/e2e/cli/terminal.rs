//! Output that only a terminal gets: tables that fit its width, colour, and a line that updates in place.

use std::fs::File;
use std::io::Read;
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use jobq_harness::eventually;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

use super::fixture;
use crate::project::TestProject;

/// A command whose stdout and stderr are a terminal.
struct Seen {
    child: Child,
    text: Arc<Mutex<String>>,
    reader: JoinHandle<()>,
}

fn on_terminal(command: &mut Command, columns: u16) -> Seen {
    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&master).unwrap();
    unlockpt(&master).unwrap();
    tcsetwinsize(&master, Winsize { ws_row: 40, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 }).unwrap();
    let name = ptsname(&master, Vec::new()).unwrap().into_string().unwrap();
    let open = || Stdio::from(OwnedFd::from(File::options().read(true).write(true).open(&name).unwrap()));
    command.env("TERM", "xterm").env_remove("COLUMNS").stdin(Stdio::null()).stdout(open()).stderr(open());
    let child = command.spawn().unwrap();
    // Close this process's copies of the terminal. The reader below stops only when no process has the terminal open.
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let text = Arc::new(Mutex::new(String::new()));
    let reader = std::thread::spawn({
        let mut master = File::from(master);
        let text = text.clone();
        move || {
            let mut bytes = [0; 4096];
            while let Ok(length @ 1..) = master.read(&mut bytes) {
                text.lock().unwrap().push_str(&String::from_utf8_lossy(&bytes[..length]));
            }
        }
    });
    Seen { child, text, reader }
}

impl Seen {
    fn await_text(&self, wanted: &str) {
        eventually(&format!("the terminal to show {wanted:?}"), || {
            self.text.lock().unwrap().contains(wanted).then_some(())
        });
    }

    fn end(mut self) -> (i32, String) {
        let status = eventually("the command to end", || self.child.try_wait().unwrap());
        self.reader.join().unwrap();
        let text = self.text.lock().unwrap().replace("\r\n", "\n");
        (status.code().unwrap_or(-1), text)
    }
}

fn without_colour(text: &str) -> String {
    let mut parts = text.split('\u{1b}');
    let first = parts.next().unwrap_or("").to_owned();
    parts.fold(first, |plain, part| plain + part.split_once('m').map_or(part, |(_, rest)| rest))
}

fn seen(project: &TestProject, args: &[&str], columns: u16, colour: bool) -> String {
    let mut command = project.command(args);
    if colour {
        command.env_remove("NO_COLOR");
    }
    let (code, text) = on_terminal(&mut command, columns).end();
    assert_eq!(code, 0, "{text}");
    text
}

/// What the commands print on terminals of several widths. The ids are the same in every run.
#[gate_test]
fn tables_fit_the_terminal() {
    let (project, jobs) = fixture::project();
    let ids = [&jobs.cancelled, &jobs.dead, &jobs.completed, &jobs.failed, &jobs.running, &jobs.pending];
    for (at, id) in ids.iter().enumerate() {
        let fixed = format!("0193a5c{at}-7f3b-7c1e-9d0a-3f6b8c2d4e10");
        assert_eq!(project.sql().execute("UPDATE jobs SET id = ?1 WHERE id = ?2", (&fixed, id)).unwrap(), 1);
    }
    let error = "trap: index out of bounds\n    at parse_row (src/lib.rs:42)\n    at handle (src/lib.rs:17)";
    let digest = "UPDATE jobs__attempts SET digest = zeroblob(32) WHERE lease = 2";
    project.sql().execute(digest, []).unwrap();
    for table in ["jobs", "jobs__attempts"] {
        project.sql().execute(&format!("UPDATE {table} SET error = ?1 WHERE lease = 2"), [error]).unwrap();
    }
    let mut text = String::new();
    for columns in [60, 80, 120, 200] {
        for args in [&["list"][..], &["status"], &["show", "0193a5c1"], &["logs", "0193a5c1"], &["plugin", "list"]] {
            let printed = seen(&project, args, columns, false);
            if args == ["list"] {
                let longest = printed.lines().map(|line| line.chars().count()).max().unwrap_or(0);
                assert!(longest <= columns.into(), "{args:?} at {columns}:\n{printed}");
            }
            text += &format!("{columns} $ jobq {}\n{printed}\n", args.join(" "));
        }
    }
    let mut settings = insta::Settings::clone_current();
    settings.set_omit_expression(true);
    settings.set_prepend_module_to_snapshot(false);
    settings.add_filter(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", "2026-01-02T03:04:05.678Z");
    settings.add_filter(r"(created_at|scheduled_at)( +\S+) \((now|\d+[sm] ago)\)", "$1$2 (now)");
    settings.bind(|| insta::assert_snapshot!("terminal", text));
}

#[test]
fn top_shows_the_queue_until_it_is_told_to_stop_and_restores_the_terminal() {
    let (project, jobs) = fixture::project();
    let seen = on_terminal(&mut project.command(&["top", "--every", "200ms"]), 120);
    seen.await_text("no daemon is running");
    seen.await_text(&jobs.running);
    let late = project.enqueue("report", "1", &["--priority", "9"]);
    seen.await_text("pending: 2");
    assert!(!late.is_empty());
    let pid = seen.child.id().to_string();
    assert!(Command::new("kill").args(["-INT", &pid]).status().unwrap().success());
    let (code, text) = seen.end();
    assert_eq!(code, 0, "{text}");
    assert!(text.contains("\u{1b}[?1049h") && text.ends_with("\u{1b}[?1049l"), "{text:?}");
    let first = |command| project.jobq(&[command]).stdout.lines().next().map(str::to_owned);
    assert_eq!(first("top"), first("status"), "without a terminal");
}

#[test]
fn shortened_ids_still_name_one_job_each() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "1", &[]);
    // The second id must be shown with enough digits to tell it from the third, although the third isn't listed.
    let ids = [
        "0193a5c2-7f3b-7c1e-9d0a-000000000001",
        "0193a5c3-7f3b-7c1e-9d0a-000000000001",
        "0193a5c3-7f3b-7c1e-9d0b-000000000001",
    ];
    let insert = "INSERT INTO jobs (id, type, status, completed_at) VALUES (?1, 'echo', ?2, 1)";
    for (id, status) in ids.iter().zip(["dead", "dead", "completed"]) {
        project.sql().execute(insert, (id, status)).unwrap();
    }
    let listed = seen(&project, &["list", "--status", "dead"], 80, false);
    let short: Vec<&str> = listed.lines().skip(1).filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(short, [&ids[1][..23], &ids[0][..23]]);
    for (short, id) in short.iter().zip([ids[1], ids[0]]) {
        assert_eq!(project.show(short)["id"], id);
    }
}

#[test]
fn states_have_colour_on_a_terminal_unless_it_is_unwanted() {
    let (project, jobs) = fixture::project();
    let plain = seen(&project, &["list"], 140, false);
    let coloured = seen(&project, &["list"], 140, true);
    assert!(!plain.contains('\u{1b}'), "{plain:?}");
    assert!(coloured.contains("\u{1b}[") && coloured.contains("dead"), "{coloured:?}");
    assert_eq!(without_colour(&coloured), plain, "colour changes nothing else");
    let shown = seen(&project, &["show", &jobs.dead], 140, true);
    assert!(shown.contains("\u{1b}[31mdead\u{1b}[0m"), "{shown:?}");
    let mut dumb = project.command(&["list"]);
    dumb.env_remove("NO_COLOR");
    let piped = dumb.output().unwrap();
    assert!(!String::from_utf8(piped.stdout).unwrap().contains('\u{1b}'), "no terminal, no colour");
}

#[test]
fn a_wait_shows_how_far_the_job_is_and_leaves_only_the_result() {
    let project = TestProject::new("");
    project.plugin("polite", "polite");
    let mut command = project.command(&["enqueue", "polite", r#"{"steps": 20, "ms": 100}"#, "--wait=100s"]);
    let waiting = on_terminal(&mut command, 100);
    waiting.await_text("no daemon is running on this queue");
    let daemon = project.daemon();
    waiting.await_text("step ");
    let (code, text) = waiting.end();
    assert_eq!(code, 0, "{text}");
    assert!(text.ends_with("\r\u{1b}[2K20\n"), "{text:?}");
    daemon.stop();
}

#[test]
fn ctrl_c_ends_a_wait_but_not_the_job() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut command = project.command(&["enqueue", "echo", "1", "--wait"]);
    let waiting = on_terminal(&mut command, 100);
    waiting.await_text("no daemon is running on this queue");
    let killed = Command::new("kill").args(["-INT", &waiting.child.id().to_string()]).status().unwrap();
    assert!(killed.success());
    let (code, text) = waiting.end();
    assert_eq!(code, 130, "{text}");
    assert!(text.contains("`jobq show") && text.contains("shows its state"), "{text:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 1);
}

/// Sets the title, hides text, clears the screen with a C1 control, and overwrites the line.
const HOSTILE: &str = "a\u{1b}]0;title\u{7}\u{1b}[8m\u{9b}2J\u{8}\rz";

#[gate_test]
fn no_command_or_log_passes_escape_sequences_to_a_terminal() {
    let project = TestProject::new("");
    project.plugin("answers", "answers");
    let payload = |action: &str| serde_json::json!({ "do": action, "message": HOSTILE }).to_string();
    let ok = payload("ok");
    let fatal = payload("fatal");
    let completed =
        project.enqueue("answers", &ok, &["--key", HOSTILE, "--group", HOSTILE, "--tag", &format!("t={HOSTILE}")]);
    project
        .sql()
        .execute("INSERT INTO jobs (id, type, payload) VALUES (?1, 'answers', ?2)", [HOSTILE, &fatal])
        .unwrap();
    for args in [
        &["run", "--drain"][..],
        &["retry", HOSTILE],
        &["run", "--drain", "--log-format", "json"],
        &["wait", &completed],
        &["wait", &completed, HOSTILE],
        &["plugin", "run", "plugins/answers.wasm", &ok],
        &["plugin", "run", "plugins/answers.wasm", &fatal],
        &["show", &completed],
        &["show", HOSTILE],
        &["show", HOSTILE, "-o", "json"],
        &["list"],
        &["list", "-o", "ndjson"],
        &["dead"],
        &["pause", "answers", "--reason", HOSTILE],
        &["status"],
        &["status", "--types"],
    ] {
        let (_, text) = on_terminal(project.command(args).env_remove("NO_COLOR"), 400).end();
        assert!(text.contains("title"), "{args:?} doesn't show the text: {text:?}");
        // The last two patterns would appear if jobq escaped its own colour codes by mistake.
        for part in ["\u{1b}]", "\u{7}", "\u{1b}[8m", "\u{9b}", "\u{8}", "\rz", r"\u001b[0m", r"\u001b[3"] {
            assert!(!text.contains(part), "{args:?} prints {part:?}: {text:?}");
        }
    }
    for args in [&["wait", &completed][..], &["plugin", "run", "plugins/answers.wasm", &ok]] {
        assert_eq!(project.jobq(args).stdout, format!("{HOSTILE}\n"), "a pipe gets the result unchanged");
    }
}
