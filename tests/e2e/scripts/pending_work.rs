//! The timers and I/O that a JavaScript handler has pending when it returns, or when it waits.

use std::io::{self, Read, Write};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::network::serve;
use super::support::{Attempt, run, run_with};

/// Runs `body` as a handler that can call `connect()` to reach `port`.
fn run_connecting(port: u16, settings: &str, body: &str) -> Attempt {
    let source = format!(
        "import {{ once }} from 'node:events'
        import net from 'node:net'
        const connect = () => net.connect({port}, '127.0.0.1')
        export async function handle(_, ctx) {{ {body} }}"
    );
    run_with(&format!("tcp = [\"127.0.0.1:{port}\"]\n{settings}"), &source, "{}")
}

/// Returns the port of a server that sends back what it receives, and never closes the connection.
fn echo() -> u16 {
    serve(|stream| _ = io::copy(&mut &stream, &mut &stream))
}

#[test]
fn later_timers_intervals_and_idle_connections_do_not_delay_a_completion() {
    let body = "await once(connect(), 'connect')
        const fail = () => { throw new Error('it has waited') }
        setTimeout(fail, 3000)
        setInterval(fail, 1000)
        setTimeout(fail, 1000).unref()
        return 1";
    assert_eq!(run_connecting(echo(), "", body).result(), 1);
}

#[test]
fn unsent_data_is_sent_after_the_handler_has_returned() {
    let (sender, received) = mpsc::channel();
    let port = serve(move |mut stream| sender.send(io::copy(&mut stream, &mut io::sink()).unwrap()).unwrap());
    assert_eq!(run_connecting(port, "", "connect().write(Buffer.alloc(8 << 20)); return 1").result(), 1);
    assert_eq!(received.recv().unwrap(), 8 << 20);
}

#[test]
fn a_request_that_outlasts_the_timeout_fails_the_attempt() {
    let port = serve(|mut stream| _ = stream.read_to_end(&mut Vec::new()));
    let source = format!("export function handle() {{ fetch('http://127.0.0.1:{port}'); return 1 }}");
    let attempt = run_with(&format!("timeout = \"2s\"\nhttp = [\"http://127.0.0.1:{port}\"]"), &source, "{}");
    assert!(attempt.error("timed_out").contains("an HTTP request that it had started was still open"), "{attempt:?}");
}

#[test]
fn a_batch_that_is_about_to_be_sent_is_sent_before_a_completion_or_a_suspension() {
    let flush = "const flush = () => {
          const socket = connect()
          socket.write('batch')
          socket.on('data', (answer) => console.log(`sent ${answer}`))
        }";
    for (body, outcome) in [
        ("setTimeout(flush, 200)", "completed"),
        ("flush()", "completed"),
        ("await ctx.step('track', () => void setTimeout(flush, 200)); await ctx.sleep('nap', '1d')", "snoozed"),
        ("process.on('beforeExit', () => console.log('sent batch')); await ctx.sleep('nap', '1d')", "snoozed"),
    ] {
        let report = run_connecting(echo(), "", &format!("{flush}\n{body}")).report();
        assert_eq!([&report["outcome"], &report["log"][0]["message"]], [outcome, "sent batch"], "{body}: {report}");
    }
}

#[test]
fn a_timer_that_always_sets_another_delays_a_completion_only_once() {
    assert_eq!(
        run("export function handle() { const again = () => setTimeout(again, 50); again(); return 1 }", "{}").result(),
        1
    );
}

#[test]
fn a_suspension_does_not_cut_off_a_compressed_file() {
    let source = "import fs from 'node:fs'
        import { finished } from 'node:stream/promises'
        import zlib from 'node:zlib'
        export async function handle({ ends, returns }, ctx) {
          const gzip = zlib.createGzip()
          const file = gzip.pipe(fs.createWriteStream('/tmp/rows.gz', { flags: 'a' }))
          await ctx.step('first', () => void gzip.write('row'))
          if (ends) await ctx.step('end', () => (gzip.end(), finished(file)))
          if (!returns) await ctx.sleep('nap', '1d')
        }";
    assert!(run(source, "{}").error("failed").contains("a `zlib` stream is writing to a file"));
    assert!(run(source, r#"{"returns": true}"#).error("failed").contains("a `zlib` stream was writing to a file"));
    assert_eq!(run(source, r#"{"returns": true, "ends": true}"#).report()["outcome"], "completed");
    assert_eq!(run(source, r#"{"ends": true}"#).report()["outcome"], "snoozed");
}

#[test]
fn idle_connections_and_the_timers_of_steps_do_not_delay_a_suspension() {
    let body = "const socket = connect()
        socket.write('question')
        await once(socket, 'data')
        await ctx.step('pool', () => void setTimeout(() => { throw new Error('it has waited') }, 10_000))
        await ctx.sleep('nap', '1d')";
    assert_eq!(run_connecting(echo(), "", body).report()["outcome"], "snoozed");
}

#[test]
fn a_write_inside_a_step_needs_no_answer() {
    let port = serve(|mut stream| _ = stream.read_to_end(&mut Vec::new()));
    let body = "await ctx.step('metric', () => void connect().write('count'))
        await ctx.sleep('nap', '1d')";
    assert_eq!(run_connecting(port, "", body).report()["outcome"], "snoozed");
}

#[test]
fn a_job_is_not_suspended_while_it_awaits_an_answer_outside_steps() {
    // Nothing shows that the job could have been suspended, so the answer is merely slow.
    let port = serve(|mut stream| {
        stream.read_exact(&mut [0; 8]).unwrap();
        thread::sleep(Duration::from_millis(300));
        stream.write_all(b"answer").unwrap();
    });
    let body = "const socket = connect()
        await once(socket, 'connect')
        socket.write('question')
        await Promise.race([once(socket, 'data'), ctx.sleep('nap', '1d')])";
    let error = run_connecting(port, "", body).error("failed");
    assert!(error.contains("resumed the handler while `nap` was pending"), "{error}");
}

#[test]
fn a_timer_beside_a_wait_is_fatal_and_the_error_says_where_it_was_set() {
    let source = "export async function handle(_, ctx) {
          const timeout = new Promise((resolve) => setTimeout(resolve, 60_000))
          await Promise.race([ctx.waitForSignal('approve'), timeout])
        }";
    let attempt = run(source, "{}");
    let error = attempt.error("failed");
    assert!(error.contains("into a step") && error.contains("tested.ts:2"), "{error}");
    assert_eq!(attempt.report()["fatal"], true);
}

#[test]
fn the_timers_of_top_level_code_do_not_count() {
    let source = "setInterval(async () => await null, 1)
        export async function handle(_, ctx) {
          await ctx.step('slow', () => new Promise((resolve) => setTimeout(resolve, 20)))
          await ctx.sleep('nap', '1d')
        }";
    assert_eq!(run(source, "{}").report()["outcome"], "snoozed");
}
