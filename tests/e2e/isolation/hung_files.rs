//! A type whose file system calls hang doesn't stall the others.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use jobq_harness::skip;
use serde_json::json;

use super::arena::Arena;
use super::guest::{handler, program};

/// Takes a lease on a regular file, so that opening it blocks in the kernel. Ends when its stdin is closed.
const LEASE: &str = "
import fcntl, os, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
fcntl.fcntl(os.open(sys.argv[1], os.O_RDWR), fcntl.F_SETLEASE, fcntl.F_WRLCK)
print('held', flush=True)
sys.stdin.read()";

fn assert_contained(guest: &[u8]) {
    let mut arena = Arena::start("[jobs.healthy]\ndirs = [{ host = 'data', guest = '/data' }]");
    arena.install(guest);
    let mut python = Command::new("python3");
    python.args(["-c", LEASE]).arg(arena.project().path("data/file")).stdin(Stdio::piped()).stdout(Stdio::piped());
    let Ok(mut holder) = python.spawn() else { skip("Python isn't installed") };
    if BufReader::new(holder.stdout.take().unwrap()).lines().next().is_none() {
        skip("the file system doesn't support leases");
    }

    // Run more attempts than tokio's shared blocking pool has threads.
    arena.enqueue(vec![("hostile".to_owned(), json!({})); 600], "20ms");
    let outcomes = arena.outcomes();
    assert!(outcomes.iter().all(|outcome| outcome.starts_with("timed_out")), "{outcomes:?}");
    assert!(arena.added_threads() < 32, "{}", arena.added_threads());
    arena.served.daemon.signal("HUP");
    arena.served.daemon.await_line("settings reloaded");

    holder.wait().unwrap();
    arena.enqueue([("hostile".to_owned(), json!({}))], "1h");
    assert!(arena.outcomes()[0].starts_with("completed"));
    arena.await_baseline();
}

#[gate_test]
fn a_component_blocks_only_the_threads_of_its_type() {
    assert_contained(&handler("", "(call $open ['file'])"));
}

#[gate_test]
fn a_preview1_program_blocks_only_the_threads_of_its_type() {
    assert_contained(&program("", "(call $open ['file'])"));
}
