//! What a Python handler has left when it returns or waits is finished.

use std::fs;
use std::io;

use serde_json::json;

use super::support::{DATA, project};
use crate::scripts::network::serve;

#[test]
fn a_batch_that_is_about_to_be_sent_is_sent_before_a_completion_or_a_suspension() {
    for (body, outcome) in [
        ("later()", "completed"),
        ("tasks.append(asyncio.create_task(flush()))", "completed"),
        ("await ctx.step('track', track); await ctx.sleep('nap', '1d')", "snoozed"),
        ("atexit.register(print, 'sent batch'); await ctx.sleep('nap', '1d')", "snoozed"),
    ] {
        let port = serve(|stream| _ = io::copy(&mut &stream, &mut &stream));
        let source = format!(
            "import asyncio, atexit
tasks = []
async def flush():
    reader, writer = await asyncio.open_connection('127.0.0.1', {port})
    writer.write(b'batch')
    print('sent', (await reader.read(5)).decode())
def later():
    asyncio.get_running_loop().call_later(0.2, lambda: tasks.append(asyncio.create_task(flush())))
async def track():
    later()
async def handle(payload, ctx):
    {body}
"
        );
        let attempt = project(&format!("tcp = ['127.0.0.1:{port}']")).python(&source);
        assert_eq!(attempt.report()["outcome"], outcome, "{attempt:?}");
        assert_eq!(attempt.log(), ["sent batch"], "{body}");
    }
}

#[test]
fn a_later_timer_does_not_delay_a_completion() {
    let source =
        "import asyncio\nasync def handle(payload):\n    asyncio.get_running_loop().call_later(3, print, 'late')\n";
    assert_eq!(project("").python(source).log(), [""; 0]);
}

#[test]
fn a_suspension_closes_the_files_of_a_with_statement() {
    let project = project(DATA);
    project.script(
        "a.py",
        "import gzip
def handle(payload, ctx):
    with gzip.open('/data/rows.gz', 'at') as rows:
        ctx.step('first', lambda: rows.write('a'))
        ctx.wait_for_signal('go')
        ctx.step('second', lambda: rows.write('b'))
    return gzip.open('/data/rows.gz', 'rt').read()
",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("a", "{}", &[]);
    project.await_wait(&id, "go");
    project.jobq(&["signal", &id, "go"]);
    assert_eq!(project.await_status(&id, "completed")["result"], json!(r#""ab""#));
}

#[test]
fn a_wait_that_ends_while_files_are_being_closed_is_not_an_error() {
    let source = "import atexit, time
def handle(payload, ctx):
    atexit.register(time.sleep, 0.6)
    ctx.sleep('nap', '500ms')
";
    let project = project("");
    project.script("a.py", source);
    let _daemon = project.daemon();
    project.await_status(&project.enqueue("a", "{}", &[]), "completed");
}

#[test]
fn what_a_stored_step_has_written_outlasts_a_crash() {
    let project = project(DATA);
    let source = "import os
def handle(payload, ctx):
    with open('/data/rows', 'a') as rows:
        ctx.step('first', lambda: rows.write('a'))
        os.abort()
";
    project.python(source).error("trapped");
    assert_eq!(fs::read_to_string(project.path("data/rows")).unwrap(), "a");
}

#[test]
fn a_job_is_not_suspended_in_a_transaction() {
    let source = "import sqlite3
def handle(payload, ctx):
    db = sqlite3.connect('file:/data/rows.db?nolock=1', uri=True)
    db.execute('create table rows (x)')
    ctx.step('insert', lambda: db.execute('insert into rows values (1)').rowcount)
    COMMIT
    ctx.sleep('nap', '1d')
";
    assert!(project(DATA).python(&source.replace("COMMIT", "")).error("failed").contains("commit its transaction"));
    assert_eq!(project(DATA).python(&source.replace("COMMIT", "db.commit()")).report()["outcome"], "snoozed");
}

#[test]
fn a_temporary_file_from_outside_steps_is_lost_loudly() {
    let project = project("");
    project.script(
        "a.py",
        "import pathlib, tempfile
def handle(kind, ctx):
    with tempfile.TemporaryDirectory() as dir, tempfile.NamedTemporaryFile() as named, tempfile.TemporaryFile() as bare:
        write, read = {
            'directory': (
                lambda: pathlib.Path(dir, 'a').write_text('a'),
                lambda: [each.read_text() for each in pathlib.Path(dir).iterdir()],
            ),
            'by name': (lambda: named.write(b'a'), lambda: open(named.name).read()),
            'still open': (lambda: bare.write(b'a'), lambda: [bare.seek(0), bare.read().decode()]),
            'unused': (lambda: [pathlib.Path(dir, 'a').write_text('a'), named.write(b'a')], lambda: bare.read().decode()),
        }[kind]
        ctx.step('write', write)
        ctx.wait_for_signal('go')
        return ctx.step('read', read)
",
    );
    let _daemon = project.daemon();
    for (kind, status) in [("directory", "dead"), ("by name", "dead"), ("still open", "dead"), ("unused", "completed")]
    {
        let id = project.enqueue("a", &json!(kind).to_string(), &[]);
        project.await_wait(&id, "go");
        project.jobq(&["signal", &id, "go"]);
        project.jobq(&["wait", &id]);
        let job = project.show(&id);
        assert_eq!(job["status"], status, "{kind}: {job}");
        assert_eq!(job["error"].to_string().contains("is lost"), status == "dead", "{kind}: {job}");
    }
}

#[test]
fn a_replay_brings_back_only_what_was_written_outside_steps() {
    let project = project(DATA);
    project.script(
        "a.py",
        "def handle(payload, ctx):
    with open(payload['path'], 'w+') as rows:
        for text in 'ab':
            if payload['inside']:
                ctx.step(text, lambda: rows.write(text))
            else:
                rows.write(ctx.step(text, lambda: text))
        ctx.wait_for_signal('go')
        rows.seek(0)
        return rows.read()
",
    );
    let _daemon = project.daemon();
    for (path, inside) in [("/tmp/rows", false), ("/tmp/rows", true), ("/data/rows", false), ("/data/rows", true)] {
        let id = project.enqueue("a", &json!({ "path": path, "inside": inside }).to_string(), &[]);
        project.await_wait(&id, "go");
        project.jobq(&["signal", &id, "go"]);
        if inside {
            let job = project.await_status(&id, "dead");
            assert!(job["error"].to_string().contains(&format!("{path} is lost")), "{job}");
        } else {
            assert_eq!(project.await_status(&id, "completed")["result"], json!(r#""ab""#));
        }
    }
}

#[test]
fn the_exit_hooks_of_a_library_run_when_a_reused_instance_ends() {
    let project = project(&format!("{DATA}\nreuse = true\nmax_attempts = 2"));
    project.script(
        "a.py",
        "import weakref
class Client(list):
    pass
def flush(events):
    with open('/data/events', 'a') as file:
        file.write(''.join(events))
client = Client()
events = []
# This registers a hook from the standard library, as a library's own would be.
weakref.finalize(client, flush, events)
def handle(payload):
    events.append(payload)
",
    );
    let daemon = project.daemon();
    for event in [r#""a""#, r#""b""#, r#""c""#] {
        project.await_status(&project.enqueue("a", event, &[]), "completed");
    }
    assert!(!project.path("data/events").exists(), "the instance wasn't reused");
    daemon.stop();
    assert_eq!(fs::read_to_string(project.path("data/events")).unwrap(), "abc");
}
