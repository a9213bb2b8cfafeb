//! Handwritten attacks, in the notation of [`guest`](super::guest). Each runs on more slots than the daemon has
//! threads.

use std::fs;

use jobq_harness::eventually;
use serde_json::json;

use super::arena::Arena;
use super::guest::{async_handler, handler, program};

const ATTACKERS: usize = 3;

/// A multi-line secret. Redaction searches for each line separately.
const SECRET: &str = "secrets = { KEY = { file = 'key' } }\nmax_log = '1KiB'";

const MEMORY: [&str; 2] = ["out_of_memory:", "`memory`"];
const MAX_WRITE: [&str; 2] = ["failed:", "`max_write`"];
const HANDLES: [&str; 2] = ["trapped:", "open handles"];
const SPECIAL_FILE: [&str; 2] = ["completed:", "it is a FIFO, socket or device"];
const LONG_PATH: [&str; 2] = ["completed:", "a path that is too long"];
const HARMLESS: [&str; 2] = ["completed:", ""];

fn launch(arena: &Arena, timeout: &str) {
    arena.enqueue(vec![("hostile".to_owned(), json!({})); ATTACKERS], timeout);
}

fn assert_outcomes(arena: &Arena, [start, text]: [&str; 2]) {
    let outcomes = arena.outcomes();
    assert_eq!(outcomes.len(), ATTACKERS);
    assert!(outcomes.iter().all(|outcome| outcome.starts_with(start) && outcome.contains(text)), "{outcomes:#?}");
    arena.assert_bounded();
}

/// Asserts that the guest ends by itself, with this outcome and this text in its error or log.
fn ends(expected: [&str; 2], guest: &[u8]) {
    ends_with("", expected, guest);
}

fn ends_with(settings: &str, expected: [&str; 2], guest: &[u8]) {
    let arena = Arena::start(settings);
    arena.install(guest);
    launch(&arena, "1h");
    assert_outcomes(&arena, expected);
    let sizes =
        fs::read_dir(arena.project().path("data")).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len());
    assert!(sizes.map(|size| size.max(4096)).sum::<u64>() < 4 << 20);
}

/// Asserts that the guest doesn't block others while it runs, that a timeout and the daemon can each stop it, and
/// that it can't hold up a shutdown.
fn is_preempted(guest: &[u8]) {
    is_preempted_with("", guest);
}

fn is_preempted_with(settings: &str, guest: &[u8]) {
    let mut arena = Arena::start(settings);
    arena.install(guest);
    launch(&arena, "100ms");
    assert_outcomes(&arena, ["timed_out:", "`timeout`"]);

    launch_and_await_start(&arena);
    (0..3).for_each(|_| arena.assert_healthy());
    assert!(are_all_running(&arena));
    arena.assert_bounded();
    assert_stops_on_request(&arena);

    launch_and_await_start(&arena);
    assert_shuts_down(&mut arena);
}

/// Returns once the attackers have been claimed, and a job that was enqueued after that has completed.
fn launch_and_await_start(arena: &Arena) {
    launch(arena, "1h");
    eventually("the guests to start", || are_all_running(arena).then_some(()));
    arena.assert_healthy();
}

fn are_all_running(arena: &Arena) -> bool {
    arena.project().count("SELECT count(*) FROM jobs WHERE status = 'running'") == ATTACKERS as i64
}

/// The daemon stops the guest of a deleted job as it does in a shutdown, but waits for it however long that takes.
fn assert_stops_on_request(arena: &Arena) {
    arena.project().execute("DELETE FROM jobs WHERE status = 'running'");
    eventually("the guests to stop", || {
        let stopped = arena.served.daemon.log().matches("ended after its lease was lost").count();
        (stopped == ATTACKERS).then_some(())
    });
}

/// A shutdown doesn't wait long for a guest in an uninterruptible call, so on a busy machine it may leave that guest's
/// job to be rescued (I13).
fn assert_shuts_down(arena: &mut Arena) {
    arena.served.daemon.signal("TERM");
    let status = arena.served.daemon.await_end();
    assert!(status.success(), "{status}\n{}", arena.served.daemon.log());

    let lost = arena.project().count("SELECT count(*) FROM jobs WHERE status = 'dead' AND error LIKE 'lost: %'");
    let abandoned = arena.project().count("SELECT count(*) FROM jobs WHERE status = 'running'");
    assert_eq!(lost + abandoned, ATTACKERS as i64);
    if abandoned > 0 {
        eventually("the warning", || arena.served.daemon.log().contains("will count as lost").then_some(()));
    }
}

/// Asserts that a timeout stops a guest that would otherwise finish within seconds.
fn times_out(guest: &[u8]) {
    let arena = Arena::start("");
    arena.install(guest);
    launch(&arena, "100ms");
    assert_outcomes(&arena, ["timed_out:", "`timeout`"]);
}

/// Asserts that the file doesn't load, with this text in the error.
fn is_refused(expected: &str, file: &[u8]) {
    let arena = Arena::start("");
    arena.project().plugin_bytes("hostile", file);
    let error = arena.await_load("hostile", 0).unwrap_err();
    assert!(error.contains(expected), "{error}");
    arena.assert_healthy();
    arena.assert_bounded();
}

fn forever(setup: &str, body: &str) -> String {
    format!("{setup} (loop {body} (br 0))")
}

/// Returns a recursive function. Each frame runs `body` as often as `times` says, after its inner call has returned.
fn while_returning(body: &str, times: usize) -> String {
    format!("(func $descend (param $n i32) (if [n] (then (call $descend (i32.sub [n] [1])))) {})", body.repeat(times))
}

const DESCEND: &str = "(call $descend [5000])";

const OBJECTS: &str =
    "(type $bytes (array i8)) (type $node (struct (field anyref))) (global $head (mut anyref) (ref.null any))";

const PREPEND: &str = "(global.set $head (struct.new $node (global.get $head)))";

/// Traps unless `call` returns `expected`.
fn returns(call: &str, expected: u32) -> String {
    format!("(if (i32.ne {call} [{expected}]) (then unreachable))")
}

/// DWARF sections in which 200 compilation units share one table of 100,000 rows.
fn repeated_line_table() -> String {
    let sized = |body: &[u8]| [&u32::try_from(body.len()).unwrap().to_le_bytes(), body].concat();
    let header = sized(b"\x01\x01\x01\xfb\x0e\x0d\0\x01\x01\x01\x01\0\0\0\x01\0\0\x01\0f.c\0\0\0\0\0");
    let lines = sized(&[&b"\x04\0"[..], &header, &[0x21; 100_000], b"\0\x01\x01"].concat());
    let units = sized(b"\x04\0\0\0\0\0\x04\x01\0\0\0\0").repeat(200);
    let sections = [("abbrev", &b"\x01\x11\0\x10\x17\0\0\0"[..]), ("line", &lines), ("info", &units)];
    let escaped = |bytes: &[u8]| bytes.iter().map(|byte| format!("\\{byte:02x}")).collect::<String>();
    sections.map(|(name, bytes)| format!(r#"(@custom ".debug_{name}" "{}")"#, escaped(bytes))).concat()
}

/// A 1.5 KB mangled Rust name. Each tuple refers to the previous one eight times, and the first refers to a long path.
fn exponential_name() -> String {
    let digit = |value: usize| char::from(b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"[value]);
    let mut name = format!("IC1a{}C0{}", "Nv".repeat(440), "0".repeat(440));
    let mut previous = 4;
    for _ in 0..7 {
        let reference = format!("B{}{}_", digit((previous - 1) / 62), digit((previous - 1) % 62));
        previous = name.len();
        name += &format!("T{}E", reference.repeat(8));
    }
    format!("_R{name}E")
}

/// `depth` components, each nested in the previous one.
fn nested_components(depth: usize) -> Vec<u8> {
    const HEADER: &[u8] = b"\0asm\x0d\0\x01\0";
    (0..depth).fold(HEADER.to_vec(), |inner, _| {
        let size = [0, 7, 14].map(|shift| (inner.len() >> shift) as u8 | 0x80);
        [HEADER, &[4], &size, &[0], &inner].concat()
    })
}

/// Defines a test for each `name: check;`. All but the first are gate tests. With `name[builder]: check;`, a slow test
/// builds the same guest for WASI 0.3, with `async_handler` in place of `builder`.
macro_rules! attacks {
    ($name:ident $([$builder:ident])?: $check:expr; $($others:tt)*) => {
        attacks!(#[test] $name $([$builder])?: $check;);
        attacks!(#[gate_test] $($others)*);
    };
    (#[$tier:meta] $($name:ident $([$builder:ident])?: $check:expr;)*) => {$(
        #[$tier]
        fn $name() {
            $check;
        }

        $(mod $name {
            use super::*;

            #[slow_test]
            fn in_wasi3() {
                let $builder = async_handler;
                $check;
            }
        })?
    )*};
}

// Declared here, so that it can use the macro.
mod wasi3;

// Time.
attacks! {
    busy_loop[handler]: is_preempted(&handler("", &forever("", "")));
    busy_start_function[program]: is_preempted(&program("(func $f (loop (br 0))) (start $f)", ""));
    tail_calls[program]: is_preempted(&program("(func $f (return_call $f))", "(call $f)"));
    random_bytes_without_a_loop:
        is_preempted(&program(&while_returning("(drop (call $random_get [0] [0x800000]))", 10), DESCEND));
    component_calls_without_a_loop[handler]:
        is_preempted(&handler(&while_returning("(call $fields.from-list [0x900000] [4096] [0])", 200), DESCEND));
    memory_fills_without_a_loop[program]:
        is_preempted(&program(&while_returning("(memory.fill [0] [1] [0xa00000])", 100), DESCEND));
    arithmetic_without_a_loop[program]: times_out(&program(
        &while_returning(&format!("(f64.store [0] (f64.load [0x100000]) {})", "(f64.sqrt) ".repeat(50_000)), 1),
        DESCEND,
    ));
    endless_sleep: is_preempted(&handler("", "(call $pollable.block (call $monotonic-clock.subscribe-duration [-1L]))"));
    endless_preview1_sleep:
        is_preempted(&program("", "(i64.store [24] [-1L]) (call $poll_oneoff [0] [64] [1] [128])"));
    ready_polls: is_preempted(&handler("", &forever(
        "(local.set $a (call $monotonic-clock.subscribe-duration [0L]))",
        "(call $pollable.block [a])",
    )));
    polled_signal[handler]: is_preempted(&handler("", &forever(
        "(i32.store [64] [0x100000]) (i32.store [68] [1]) (i32.store8 [72] [1])",
        "(call $workflow.poll-waits [64] [1] [0])",
    )));
    empty_buffers: ends(HARMLESS, &program("", &returns("(call $fd_write [1] [0x900000] [0x20000] [0])", 28)));
    stack_overflow[program]: ends(["trapped:", "call stack exhausted"], &program("(func $f (call $f))", "(call $f)"));
}

// Logs.
attacks! {
    library_warnings: is_preempted(&program("", &forever("", "(call $sock_shutdown [99] [1])")));
    stderr_flood: is_preempted(&program("", &forever("", "(call $fd_write [2] (call $buffer [0x800000]) [0])")));
    log_flood[handler]: is_preempted(&handler("", &forever("", "(call $log.write [3] [0x100000] [0x800000])")));
    progress_flood[handler]:
        is_preempted(&handler("", &forever("", "(call $context.progress [1] [0x100000] [0x800000])")));
    searches_for_secrets[handler]: is_preempted_with(SECRET, &handler("", &forever("", "
        (call $log.write [3] [0x100000] [0x800000])
        (call $context.progress [1] [0x100000] [0x800000])
        (call $queue.enqueue [0x100000] [0x800000] ['{}'] [0] [0] [0] [0L] [0] [0] [0] [0] [0] [0])
        (call $queue.enqueue ['unserved'] [0x100000] [0x800000] [0] [0] [0] [0L] [0] [0] [0] [0] [0] [0])")));
    denied_lookups: is_preempted(&handler("", &forever(
        "(local.set $a (call $instance-network.instance-network))",
        "(call $ip-name-lookup.resolve-addresses [a] ['localhost'] [0])",
    )));
    huge_result: ends(["completed:", "`max_result`"], &program("", "(call $fd_write [1] (call $buffer [0x800000]) [0])"));
}

// Memory.
attacks! {
    memory_growth[program]: ends(MEMORY, &program("", "(loop (br_if 0 (i32.ge_s (memory.grow [1]) [0]))) unreachable"));
    long_methods: ends(MEMORY, &handler("", &forever(
        "",
        "(call $outgoing-request.set-method (call $request) [9] [0x100000] [0x400000])",
    )));
    long_paths: ends(MEMORY, &handler("", &forever(
        "(i32.store8 [0x100000] [47])",
        "(call $outgoing-request.set-path-with-query (call $request) [1] [0x100000] [60000])",
    )));
    long_authorities: ends(MEMORY, &handler("", &forever(
        "",
        "(call $outgoing-request.set-authority (call $request) [1] [0x100000] [60000])",
    )));
    full_header_maps[handler]: ends(MEMORY, &handler("", &forever(
        "",
        "(call $fields.append (call $fields.constructor) ['x'] [0x100000] [60000] [0])",
    )));
    unsent_bodies: ends(MEMORY, &handler("", &forever(
        "",
        "(call $outgoing-response.body (call $outgoing-response.constructor (call $fields.constructor)) [0])
         (call $outgoing-body.write [*4] [0])
         (call $output-stream.write [*4] [0x100000] [0x10000] [0])",
    )));
    unread_file_streams: ends(MEMORY, &handler("", &forever(
        "(local.set $a (call $open ['file']))",
        "(call $descriptor.read-via-stream [a] [0L] [0]) (call $input-stream.read [*4] [-1L] [0])",
    )));
    open_listings[handler]: ends(MEMORY, &handler("", &forever(
        &format!(
            "(local.set $a (call $dir)) {}",
            "(memory.copy [0x100000] (call $name)) (call $descriptor.create-directory-at [a] [0x100000] [250] [0])".repeat(100)
        ),
        "(call $descriptor.read-directory [a] [0])",
    )));
    oversized_stream_write: ends(["trapped:", "`check-write`"], &handler("", "
        (call $descriptor.append-via-stream (call $open ['file']) [0])
        (call $output-stream.write [*4] [0x100000] [0x80000] [0])"));
    overlapping_list_items[handler]: ends(["trapped:", "in one call; split the data"], &handler("", "
        (loop
            (i64.store offset=0x900000 [a] [0x0080000000100000L])
            (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [8])) [8000])))
        (call $fields.set (call $fields.constructor) ['x'] [0x900000] [1000] [0])"));
    huge_random_request: ends(["trapped:", "fixed limit"], &handler("", "(call $random.get-random-bytes [-1L] [0])"));
    huge_path: ends(LONG_PATH, &program("", &returns("(call $path_unlink_file [3] [0x100000] [0x800000])", 37)));
    repeated_line_tables: ends(["trapped:", "unreachable"], &program(&repeated_line_table(), "unreachable"));
    follow_up_flood[handler]: ends(["failed:", "at most 10000 follow-up jobs"], &handler("", &forever(
        "",
        "(call $queue.enqueue ['unserved'] ['{}'] [0] [0] [0] [0L] [0] [0] [0] [0] [0] [0])",
    )));
    denied_follow_ups[handler]: is_preempted(&handler("", &forever(
        "",
        "(call $queue.enqueue ['ungranted'] ['{}'] [0] [0] [0] [0L] [0] [0] [0] [0] [0] [0])",
    )));
}

// Handles and threads.
attacks! {
    leaked_files[handler]: ends(HANDLES, &handler("", &forever("", "(call $open ['file'])")));
    leaked_preview1_files: ends(HANDLES, &program("", &forever("", "(call $open ['file'])")));
    leaked_timers: ends(HANDLES, &handler("", &forever("", "(call $monotonic-clock.subscribe-duration [-1L])")));
    fifo[handler]: ends(SPECIAL_FILE, &handler("", "(call $descriptor.open-at (call $dir) [0] ['fifo'] [0] [1] [0])"));
    fifo_as_directory[handler]:
        ends(SPECIAL_FILE, &handler("", "(call $descriptor.open-at (call $dir) [0] ['fifo'] [2] [1] [0])"));
    preview1_fifo: ends(SPECIAL_FILE, &program("", "(call $path_open [3] [0] ['fifo'] [0] [64L] [0L] [0] [0])"));
    link_to_fifo: ends(SPECIAL_FILE, &program("", "(call $path_open [3] [1] ['link'] [0] [2L] [0L] [0] [0])"));
    unix_socket[handler]: ends(SPECIAL_FILE, &handler("", "(call $open ['sock'])"));
    deep_path[handler]: ends(LONG_PATH, &handler("", &format!("(call $open ['{}x'])", "a/".repeat(128))));
    deep_link[handler]: ends(LONG_PATH, &handler("", &format!(
        "(call $descriptor.symlink-at (call $dir) ['{}x'] ['deep'] [0])",
        "a/".repeat(20)
    )));
    preview1_deep_path: ends(LONG_PATH, &program("", &format!("(call $open ['{}x'])", "a/".repeat(128))));
    preview1_deep_link:
        ends(LONG_PATH, &program("", &format!("(call $path_symlink ['{}x'] [3] ['deep'])", "a/".repeat(20))));
    long_poll_list: ends(HANDLES, &handler("", "
        (local.set $b (call $monotonic-clock.subscribe-duration [0L]))
        (loop
            (i32.store offset=0x900000 [a] [b])
            (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [4])) [20000])))
        (call $poll.poll [0x900000] [5000] [0])"));
    polled_files: is_preempted(&program("", &forever(
        "(local.set $b (call $open ['file']))
         (loop
            (i32.store offset=0x900008 [a] [1])
            (i32.store offset=0x900010 [a] [b])
            (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [48])) [19200])))",
        &returns("(call $poll_oneoff [0x900000] [0x100000] [400] [0])", 0),
    )));
}

// Disk.
attacks! {
    writes: ends(MAX_WRITE, &handler("", &forever(
        "(local.set $a (call $open ['file']))",
        "(call $descriptor.write [a] [0x100000] [0x10000] [0L] [0])",
    )));
    appended_zeroes: ends(MAX_WRITE, &handler("", &forever(
        "(call $descriptor.append-via-stream (call $open ['file']) [0]) (local.set $a [*4])",
        "(call $output-stream.blocking-write-zeroes-and-flush [a] [4096L] [0])",
    )));
    file_spliced_into_itself: ends(MAX_WRITE, &handler("", &forever(
        "(call $descriptor.append-via-stream (call $open ['file']) [0]) (local.set $a [*4])
         (call $descriptor.read-via-stream (call $open ['file']) [0L] [0]) (local.set $b [*4])",
        "(call $output-stream.blocking-splice [a] [b] [-1L] [0])",
    )));
    sparse_stream: ends(MAX_WRITE, &handler("", "
        (call $descriptor.write-via-stream (call $open ['file']) [0x100000000L] [0])
        (call $output-stream.write [*4] ['x'] [0])"));
    write_past_the_end:
        ends(MAX_WRITE, &handler("", "(call $descriptor.write (call $open ['file']) ['x'] [0x100000000L] [0])"));
    extended_file[handler]:
        ends(MAX_WRITE, &handler("", "(call $descriptor.set-size (call $open ['file']) [0x100000000L] [0])"));
    empty_files[handler]: ends(MAX_WRITE, &handler("", &forever("", "(call $open (call $name))")));
    symbolic_links[handler]: ends(MAX_WRITE, &handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $descriptor.symlink-at [a] ['x'] (call $name) [0])",
    )));
    renames[handler]: ends(MAX_WRITE, &handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $descriptor.rename-at [a] ['file'] [a] ['file'] [0])",
    )));
    preview1_renames: ends(MAX_WRITE, &program("", &forever("", "(call $path_rename [3] ['file'] [3] ['file'])")));
    preview1_writes: ends(MAX_WRITE, &program("", &forever(
        "(local.set $a (call $open ['file']))",
        "(call $fd_write [a] (call $buffer [0x10000]) [0])",
    )));
    file_renumbered_to_stdout: ends(MAX_WRITE, &program("", "
        (call $fd_renumber (call $open ['file']) [1])
        (call $fd_write [1] (call $buffer [0x800000]) [0])"));
    preview1_seek_past_the_end: ends(MAX_WRITE, &program("", "
        (call $fd_seek (local.tee $a (call $open ['file'])) [0x100000000L] [0] [0])
        (call $fd_write [a] (call $buffer [0]) [0])
        (call $fd_write [a] (call $buffer [1]) [0])"));
    preview1_write_past_the_end:
        ends(MAX_WRITE, &program("", "(call $fd_pwrite (call $open ['file']) (call $buffer [1]) [0x100000000L] [0])"));
    preview1_extended_file:
        ends(MAX_WRITE, &program("", "(call $fd_filestat_set_size (call $open ['file']) [0x100000000L])"));
    preview1_directories: ends(MAX_WRITE, &program("", &forever("", "(call $path_create_directory [3] (call $name))")));
    preview1_hard_links:
        ends(MAX_WRITE, &program("", &forever("", "(call $path_link [3] [0] ['link'] [3] (call $name))")));
}

// Devices and denials.
attacks! {
    endless_random_reads: is_preempted(&program("", &forever(
        "(local.set $a (call $device ['dev/random']))",
        &returns("(call $fd_read [a] (call $buffer [0x800000]) [0])", 0),
    )));
    endless_writes_to_null: is_preempted(&program("", &forever(
        "(local.set $a (call $device ['dev/null']))",
        &returns("(call $fd_write [a] (call $buffer [0x800000]) [0])", 0),
    )));
    endless_skipping_of_zeroes: is_preempted(&handler("", &forever(
        "(call $descriptor.read-via-stream (call $device ['dev/zero']) [0L] [0]) (local.set $a [*4])",
        "(call $input-stream.blocking-skip [a] [0x7fffffffffffL] [0])",
    )));
    open_devices: ends(HANDLES, &program("", &forever("", "(call $device ['dev/zero'])")));
    device_timestamps[handler]: ends(HARMLESS, &handler("", &format!(
        "(call $descriptor.set-times (call $device ['dev/null']) [1] [0L] [0] [1] [0L] [0] [0]) {}",
        returns("(i32.load8_u [0])", 1)
    )));
    renumbered_device_timestamps: ends(HARMLESS, &program("", &format!(
        "(call $fd_renumber (call $device ['dev/null']) [1]) {}",
        returns("(call $fd_filestat_set_times [1] [0L] [0L] [10])", 63)
    )));
    file_in_the_place_of_a_device: ends(MAX_WRITE, &program("", "
        (call $fd_renumber (call $open ['file']) (local.tee $a (call $device ['dev/null'])))
        (call $fd_write [a] (call $buffer [0x800000]) [0])"));
    leaving_the_time_zones: ends(HARMLESS, &program("", &format!(
        "{} {}",
        returns("(call $path_open [4] [0] ['usr/share/zoneinfo'] [2] [2L] [0L] [0] [0])", 0),
        returns("(call $path_open [*0] [0] ['..'] [2] [2L] [0L] [0] [0])", 63)
    )));
    denial_flood: is_preempted(&program("", &forever("", "(call $path_unlink_file [4] (call $name))")));
    denial_behind_a_full_log: ends(["completed:", "denied a change to /uploads/a"], &program("", "
        (call $fd_write [2] (call $buffer [0x800000]) [0])
        (call $path_unlink_file [4] ['uploads/a'])"));
}

// Exceptions, GC and 64-bit memories.
attacks! {
    endless_throws[program]: is_preempted(&program(
        "(tag $t) (func $f (throw $t))",
        &forever("", "(block (try_table (catch_all 0) (call $f)))"),
    ));
    deep_unwinding[program]: is_preempted(&program(
        "(tag $t) (func $f (param $n i32) (if [n] (then (call $f (i32.sub [n] [1])))) (throw $t))",
        &forever("", "(block (try_table (catch_all 0) (call $f [5000])))"),
    ));
    timeout_cannot_be_caught[program]:
        is_preempted(&program("", &forever("", "(block (try_table (catch_all 0) (loop (br 0))))")));
    arithmetic_while_unwinding[program]: times_out(&program(
        &format!(
            "(tag $t) (func $descend (param $n i32)
                (block (try_table (catch_all 0) (if [n] (then (call $descend (i32.sub [n] [1])))) (throw $t)))
                (f64.store [0] (f64.load [0x100000]) {}) (throw $t))",
            "(f64.sqrt) ".repeat(50_000)
        ),
        "(call $descend [2500])",
    ));
    many_catch_clauses: is_refused("catch clauses", &program("(tag $t)", &format!(
        "(try_table {clauses} (try_table {clauses}))",
        clauses = "(catch $t 0)".repeat(501)
    )));
    uncaught_exception: ends(["trapped:", "uncaught exception"], &program("(tag $t)", "(throw $t)"));
    uncaught_exception_in_a_handler[handler]: ends(["trapped:", "exception"], &handler("(tag $t)", "(throw $t)"));
    chained_exceptions[program]: ends(MEMORY, &program(
        &format!("(tag $t (param exnref {})) (global $last (mut exnref) (ref.null exn))", "i64 ".repeat(100)),
        &forever("", &format!(
            "(global.set $last (block (result exnref)
                (try_table (catch_all_ref 0) (throw $t (global.get $last) {})) unreachable))",
            "[0L]".repeat(100)
        )),
    ));
    endless_garbage[program]: is_preempted(&program(OBJECTS, &forever("", "(array.new_default $bytes [1000]) drop")));
    function_references_in_objects[program]: is_preempted(&program(
        "(type $box (struct (field (mut funcref)))) (func $f) (elem declare func $f)
         (global $box (ref $box) (struct.new_default $box))",
        &forever("", &"(struct.set $box 0 (global.get $box) (ref.func $f))".repeat(1000)),
    ));
    endless_list[program]: ends(MEMORY, &program(OBJECTS, &forever("", PREPEND)));
    huge_array[program]: ends(MEMORY, &program(OBJECTS, "(array.new_default $bytes [0x7fffffff])"));
    overflowing_array[program]: ends(MEMORY, &program("(type $longs (array i64))", "(array.new_default $longs [-1])"));
    objects_in_globals[program]:
        ends(MEMORY, &program(&format!("{OBJECTS} {}", "(global anyref (array.new_default $bytes [1000000]))".repeat(100)), ""));
    collections_without_a_loop[program]: is_preempted(&program(
        &format!("{OBJECTS} {}", while_returning("(drop (array.new_default $bytes [500000]))", 100)),
        &format!("(loop {PREPEND} (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [1])) [10000]))) {DESCEND}"),
    ));
    memory64_growth[program]: ends(MEMORY, &program(
        "(memory $wide i64 0)",
        "(loop (br_if 0 (i64.ge_s (memory.grow $wide [1L]) [0L]))) unreachable",
    ));
    memory64_jumps[program]: ends(MEMORY, &program(
        "(memory $wide i64 1)",
        "(memory.grow $wide [0x10000L]) (memory.grow $wide [0xffffffffffffL]) (memory.grow $wide [-1L]) unreachable",
    ));
    memory64_beyond_4_gib[program]:
        ends(["trapped:", "out of bounds"], &program("(memory $wide i64 1)", "(i64.load $wide [0x100000000L])"));
    huge_memory64: is_refused("memory", &program("(memory i64 0x1000000000)", ""));
    table64_growth[program]: ends(["out_of_memory:", "`max_table_elements"], &program(
        "(table $wide i64 0 funcref)",
        "(table.grow $wide (ref.null func) [0x100000000L]) unreachable",
    ));
}

// The private /tmp, which is descriptor 5.
attacks! {
    full_tmp: ends(MAX_WRITE, &program("", &forever("", "(call $path_create_directory [5] (call $name))")));
    renumbered_tmp: ends(HARMLESS, &program("", &format!(
        "(call $fd_renumber [5] [4]) {}",
        returns("(call $path_create_directory [4] ['a'])", 0)
    )));
    root_renumbered_to_tmp: ends(HARMLESS, &program("", &format!(
        "(call $fd_renumber [4] [5]) {}",
        returns("(call $path_create_directory [5] ['a'])", 2)
    )));
    parent_of_tmp: ends(HARMLESS, &program("", &returns("(call $path_open [5] [1] ['..'] [2] [2L] [0L] [0] [0])", 63)));
}

// Plugin files.
attacks! {
    // A type section of 45,003 bytes, in which each component type contains the next.
    deeply_nested_world: is_refused("", &program(
        &format!(r#"(@custom "component-type" "\00asm\0d\00\01\00\07\cb\df\02\01{}\41\00")"#, r"\41\01\01".repeat(15_000)),
        "",
    ));
    passive_elements: is_refused("passive table elements", &program(&format!("(elem func {})", "0 ".repeat(100_001)), ""));
    long_export_names: is_refused("and 20 more", &wat::parse_str(format!(
        r#"(component (core module (func (export "f"))) (core instance (instantiate 0))
            (func (canon lift (core func 0 "f"))) {})"#,
        (0..50).map(|n| format!(r#"(export "{}{n}" (func 0))"#, "a".repeat(5_000))).collect::<String>()
    )).unwrap());
    exponential_function_name: ends(["trapped:", "at a::<"], &program(
        &format!(r#"(func $f (@name "{}") (call $f))"#, exponential_name()),
        "(call $f)",
    ));
    deeply_nested_components: is_refused("modules and components", &nested_components(2_000));
    many_imports: is_refused("10000 imports", &wat::parse_str(format!(
        r#"(module {} (func (export "_start")))"#,
        r#"(import "" "" (func))"#.repeat(10_001)
    )).unwrap());
    flags_in_a_stream: is_refused("many `flags`", &wat::parse_str(
        r#"(component (component (type $f (flags "a")) (type (stream $f))))"#
    ).unwrap());
    flags_in_a_future: is_refused("many `flags`", &wat::parse_str(format!(
        r#"(component (type $f (flags "a")) (type $row (tuple {})) (type (future (tuple {}))))"#,
        "$f ".repeat(100),
        "$row ".repeat(100)
    )).unwrap());
    many_component_instances: is_refused("component instances", &wat::parse_str(format!(
        "(component (component $c) {})",
        "(instance (instantiate $c))".repeat(900)
    )).unwrap());
    long_function_name: ends(["trapped:", "<wasm function"], &program(
        &format!(r#"(func $f (@name "{}") (call $f))"#, "a".repeat(1 << 20)),
        "(call $f)",
    ));
}

// Escapes.
attacks! {
    parent_directory:
        ends(HARMLESS, &program("", &returns("(call $path_open [3] [1] ['../jobq.db'] [0] [2L] [0L] [0] [0])", 63)));
    planted_link: ends(HARMLESS, &program("", &format!(
        "(call $path_symlink ['..'] [3] ['up']) {}",
        returns("(call $path_open [3] [1] ['up/jobq.db'] [0] [2L] [0L] [0] [0])", 63)
    )));
    forged_handle[handler]: ends(["trapped:", "unknown handle"], &handler("", "(call $descriptor.stat [77] [0])"));
}
