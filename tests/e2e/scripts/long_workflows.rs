//! A workflow that is too long for one attempt continues in the next, and repeats no step.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use jobq_harness::eventually;
use serde_json::json;

use super::workflows::{error, flow, flow_with, outcomes, result, steps};
use crate::project::TestProject;

/// Returns a handler that runs `work` in each of `count` steps, and returns how many tries were repeated.
fn in_steps(count: u32, work: &str) -> String {
    format!(
        "let repeated = 0
         for (let number = 0; number < {count}; number++) {{
           repeated += await ctx.step(`step-${{number}}`, async (earlierTries) => {{ {work}; return earlierTries }})
         }}
         return repeated"
    )
}

/// Asserts that a job of `flow` completes in several attempts, of which only the last counts. Returns its id.
#[track_caller]
fn assert_continues(project: &TestProject, limit: &str) -> String {
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    let job = eventually("the job's end", || Some(project.show(&id)).filter(|job| !job["completed_at"].is_null()));
    assert_eq!(job["result"], "0", "{job}");
    assert_eq!(job["attempts"], 1);
    let mut outcomes = outcomes(&job);
    outcomes.dedup();
    assert_eq!(outcomes, ["continued", "completed"]);
    let log = project.jobq(&["logs", &id]).stdout;
    assert!(log.contains(limit), "{log}");
    id
}

#[gate_test]
fn a_hundred_steps_outlast_the_timeout() {
    let project = flow_with("timeout = '5s'", &in_steps(100, "await new Promise((done) => setTimeout(done, 55))"));
    assert_continues(&project, "`timeout`");
}

#[gate_test]
fn steps_outlast_the_fuel_with_and_without_a_daemon() {
    let project = flow_with("fuel = 300_000_000", &in_steps(30, "for (let i = 0; i < 100_000; i++);"));
    assert_continues(&project, "`fuel`");
    assert_eq!(project.attempt("flow.js", "{}").result(), 0);
}

#[gate_test]
fn steps_outlast_the_limit_on_writes() {
    let work = "(await import('node:fs')).writeFileSync('/tmp/part', 'x'.repeat(100_000))";
    assert_continues(&flow_with("max_write = '1MiB'", &in_steps(20, work)), "`max_write`");
}

#[slow_test]
fn steps_outlast_the_limit_on_follow_ups() {
    let work = "for (let i = 0; i < 1000; i++) ctx.enqueue('unserved', {})";
    let project = flow_with("timeout = '10m'", &in_steps(12, work));
    assert_continues(&project, "follow-up jobs");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'unserved'"), 12_000);
}

#[slow_test]
fn steps_outlast_the_limit_on_requests() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", server.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n");
        }
    });
    let work = format!("for (let i = 0; i < 20; i++) await fetch('{origin}')");
    assert_continues(
        &flow_with(&format!("timeout = '10m'\nhttp = ['{origin}']"), &in_steps(60, &work)),
        "HTTP requests",
    );
}

#[slow_test]
fn steps_outlast_the_limit_on_connections() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    std::thread::spawn(move || server.incoming().for_each(drop));
    let work = format!(
        "const {{ connect }} = await import('node:net')
         for (let i = 0; i < 20; i++) await new Promise((done) => connect({}, '127.0.0.1').on('close', done).resume())",
        address.port()
    );
    assert_continues(&flow_with(&format!("timeout = '10m'\ntcp = ['{address}']"), &in_steps(60, &work)), "connections");
}

/// The step `first` runs until the file `/shared/go` exists. Two steps become ready after it, inside a third.
const GATED: &str = "
    const { existsSync } = await import('node:fs')
    await ctx.step('outer', async () => {
      await ctx.step('first', async () => {
        while (!existsSync('/shared/go')) await new Promise((done) => setTimeout(done, 10))
      })
      await Promise.all([ctx.stepOnce('second', () => {}), ctx.step('third', () => {})])
    })";

#[gate_test]
fn a_daemon_that_is_shutting_down_begins_no_more_steps_and_the_job_keeps_its_place() {
    let project = flow_with("dirs = [{ host = 'shared', guest = '/shared' }]", GATED);
    fs::create_dir(project.path("shared")).unwrap();
    let mut daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    let running = eventually("the first step", || Some(project.show(&id)).filter(|job| steps(job).len() == 2));
    daemon.signal("TERM");
    daemon.await_line("stopping: running attempts");
    fs::write(project.path("shared/go"), "").unwrap();
    assert!(daemon.await_end().success());

    let job = project.show(&id);
    assert_eq!(steps(&job), ["outer interrupted", "first finished"]);
    assert_eq!(outcomes(&job), ["continued"]);
    assert_eq!(job["scheduled_at"], running["scheduled_at"]);
    let _daemon = project.daemon();
    assert_eq!(outcomes(&project.await_status(&id, "completed")), ["continued", "completed"]);
}

/// Returns whether its instance has served an earlier job, as seen by an ordinary step or by one that runs once.
const REUSED: &str = "
    const isWarm = globalThis.hasServed === true
    globalThis.hasServed = true
    return payload.once ? await ctx.stepOnce('pay', () => isWarm) : await ctx.step('pay', () => isWarm)";

#[test]
fn work_that_cannot_be_repeated_gets_a_fresh_instance() {
    let project = flow_with("reuse = true\nmax_attempts = 3", REUSED);
    let _daemon = project.daemon();
    let is_warm = |payload, flags| result(&project, &project.enqueue("flow", payload, flags));
    assert_eq!([is_warm("{}", &[]), is_warm("{}", &[])], [json!(false), json!(true)]);
    assert_eq!(is_warm("{}", &["--max-attempts", "1"]), false);

    let id = project.enqueue("flow", r#"{"once": true}"#, &[]);
    assert_eq!(result(&project, &id), false);
    assert_eq!(outcomes(&project.show(&id)), ["continued", "completed"]);
}

#[gate_test]
fn suspending_for_a_signal_with_a_follow_up_outside_steps_is_an_error() {
    let project =
        flow("ctx.enqueue('unserved', {}); await ctx.sleep('nap', '1ms'); await ctx.waitForSignal('approved')");
    let signalled = project.enqueue("flow", "{}", &[]);
    assert_eq!(project.jobq(&["signal", &signalled, "approved"]).code, 0);
    let _daemon = project.daemon();
    project.await_status(&signalled, "completed");

    let remedy = "enqueue it inside a step";
    assert!(error(&project, &project.enqueue("flow", "{}", &[])).contains(remedy));
    let locally = project.jobq(&["plugin", "run", "plugins/flow.js", "--skip-sleeps"]);
    assert!(locally.stderr.contains(remedy), "{locally:?}");
}
