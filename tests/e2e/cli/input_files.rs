//! The files that users hand to commands: as editors and shells save them, and when they are too large.

use std::fs::{self, File};

use crate::deployments::support::start;
use crate::project::{CommandOutput, TestProject};

fn project() -> TestProject {
    let project = TestProject::at(None, "");
    project.plugin("echo", "echo");
    project
}

fn utf16le(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Returns `text` as various programs save it.
fn as_saved(text: &str) -> [Vec<u8>; 4] {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let big_endian = windows.encode_utf16().flat_map(u16::to_be_bytes).collect();
    [text.trim_end().into(), utf16le(&windows), big_endian, windows.into_bytes()]
}

/// Creates a file of 1 GB that takes no space.
fn create_huge(project: &TestProject, name: &str) {
    File::create(project.path(name)).unwrap().set_len(1_000_000_000).unwrap();
}

#[test]
fn payloads_and_bulk_files_are_read_as_they_are_saved() {
    let project = project();
    let payload_of = |output: CommandOutput| {
        assert_eq!(output.code, 0, "{output:?}");
        project.show(output.stdout.lines().last().unwrap())["payload"].clone()
    };
    for bytes in as_saved("\"café\"\n") {
        fs::write(project.path("payload.json"), &bytes).unwrap();
        assert_eq!(payload_of(project.jobq(&["enqueue", "echo", "@payload.json"])), "\"café\"");
        assert_eq!(payload_of(project.jobq_with_input(&["enqueue", "echo", "-"], &bytes)), "\"café\"");
    }
    for bytes in as_saved("{\"type\": \"echo\"}\n\n{\"type\": \"echo\", \"payload\": \"café\"}\n") {
        assert_eq!(payload_of(project.jobq_with_input(&["enqueue", "--bulk", "-"], &bytes)), "\"café\"");
    }
}

#[test]
fn test_cases_signals_and_steps_are_read_as_they_are_saved() {
    let project = project();
    let names = ["cases.ndjson", "cases.jsonl", "CASES.JSONL", "cases.ndjson"];
    for (name, bytes) in names.into_iter().zip(as_saved("1\n{\"payload\": \"é\", \"expect\": \"\\u00e9\"}\n")) {
        fs::write(project.path(name), bytes).unwrap();
        project.assert_exit(&["plugin", "run", "plugins/echo.wasm", &format!("@{name}")], 0, "2 passed");
    }

    fs::write(project.path("signal.json"), utf16le("\u{feff}true\r\n")).unwrap();
    fs::write(project.path("steps.json"), "\u{feff}{\"job\": \"a\", \"attempts\": 6, \"steps\": []}").unwrap();
    let run = ["plugin", "run", "plugins/echo.wasm", "--steps", "steps.json", "--signal", "paid=@signal.json"];
    project.assert_exit(&run, 0, "completed");
    assert!(fs::read_to_string(project.path("steps.json")).unwrap().contains("\"attempts\": 7"));
}

#[test]
fn settings_are_read_as_they_are_saved_and_utf_16_is_not_appended_to() {
    let project = project();
    for bytes in as_saved("# café\n[jobs.echo]\npriority = 7\n") {
        fs::write(project.path("jobq.toml"), bytes).unwrap();
        assert_eq!(project.show(&project.enqueue("echo", "{}", &[]))["priority"], 7);
    }

    let settings = utf16le("\u{feff}[jobs.echo]\r\n");
    fs::write(project.path("jobq.toml"), &settings).unwrap();
    project.assert_exit(&["plugin", "add", "webhook"], 4, "is in UTF-16");
    assert_eq!(fs::read(project.path("jobq.toml")).unwrap(), settings);
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_the_cause() {
    let project = project();
    let payload = ["enqueue", "echo", "@file"];
    let bulk = ["enqueue", "--bulk", "file"];
    for (arguments, content, message) in [
        (payload, b"[\n\"caf\xe9\"]".to_vec(), "line 2 is not UTF-8"),
        (payload, utf16le("{}"), "line 1 is not UTF-8"),
        (payload, Vec::new(), "`file` is empty"),
        (payload, b"{}\n{}\n".to_vec(), "several values, one per line"),
        (bulk, b"{\"type\": \"echo\"}\n{\"type\": \"caf\xe9\"}".to_vec(), "line 2 is not UTF-8"),
        (bulk, Vec::new(), "`file` has no jobs"),
        (bulk, "\u{feff}\r\n".into(), "`file` has no jobs"),
    ] {
        fs::write(project.path("file"), content).unwrap();
        project.assert_exit(&arguments, 2, message);
    }
    project.assert_exit(&["enqueue", "--bulk", "-"], 0, "standard input has no jobs");
    assert!(!project.path("jobq.db").exists());
}

#[test]
fn every_input_has_a_limit() {
    let project = project();
    create_huge(&project, "huge.ndjson");
    create_huge(&project, "huge.wasm");
    fs::write(project.path("many.ndjson"), "1\n".repeat(100_001)).unwrap();
    for (command, code, message) in [
        ("enqueue echo @/dev/zero", 2, "the 1048576 bytes that `queue.max_payload` allows"),
        ("edit 0193a5c2 --payload @huge.ndjson", 2, "`queue.max_payload` allows"),
        ("signal 0193a5c2 paid @/dev/zero", 2, "that a signal allows"),
        ("enqueue --bulk huge.ndjson", 2, "larger than 256 MiB"),
        ("plugin run plugins/echo.wasm @huge.ndjson", 2, "larger than 256 MiB"),
        ("plugin run plugins/echo.wasm @many.ndjson", 2, "more than 100000 lines"),
        ("plugin run plugins/echo.wasm --steps huge.ndjson", 2, "larger than 128 MiB"),
        ("bench throughput --plugin huge.wasm", 5, "a plugin can be at most 256"),
        ("bench throughput --payload-bytes 1000000000000", 2, "at most 536870912 bytes"),
    ] {
        project.assert_exit(&command.split(' ').collect::<Vec<_>>(), code, message);
    }
}

#[test]
fn endless_standard_input_is_refused() {
    let project = project();
    let output = project.command(&["enqueue", "--bulk", "-"]).stdin(File::open("/dev/zero").unwrap()).output();
    let output = CommandOutput::from(output.unwrap());
    assert!(output.code == 2 && output.stderr.contains("standard input: it is larger than 256 MiB"), "{output:?}");
}

#[test]
fn a_huge_file_is_not_sent_to_a_daemon() {
    let served = start("");
    let project = project();
    create_huge(&project, "acme.huge.wasm");
    fs::write(project.path(".env"), format!("JOBQ_URL=http://{}\nJOBQ_TOKEN=acme\n", served.address)).unwrap();
    project.assert_exit(&["deploy", "acme.huge.wasm"], 5, "a plugin can be at most 256");
    project.assert_exit(&["enqueue", "acme.a", "@acme.huge.wasm"], 2, "bytes that any queue allows");
}

#[test]
fn a_gitignore_keeps_its_bytes() {
    let project = project();
    fs::remove_file(project.path("jobq.toml")).unwrap();
    let own = b"# caf\xe9\r\n.env\r\n";
    fs::write(project.path(".gitignore"), own).unwrap();
    let output = project.jobq(&["init"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(fs::read(project.path(".gitignore")).unwrap(), [&own[..], b"/jobq.db*\n/.jobq/\n*.env\n"].concat());
}
