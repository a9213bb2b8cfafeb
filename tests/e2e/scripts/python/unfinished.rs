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
