//! The attacks that need their own code in WASI 0.3, or that only it allows.

use super::*;

/// A command that starts `count` nested components. Each blocks on a stack of its own until the command yields.
fn blocking_components(count: usize) -> Vec<u8> {
    let each = |text: &str| (0..count).map(|n| text.replace('N', &n.to_string())).collect::<String>();
    let text = include_str!("blocking.wat")
        .replace("INSTANCES", &each(r#"(instance $cN (instantiate $blocking))"#))
        .replace("ARGUMENTS", &each(r#"(with "fN" (func $cN "f"))"#))
        .replace("IMPORTS", &each(r#"(import "fN" (func $fN async)) (core func $fN (canon lower (func $fN) async))"#))
        .replace("DECLARE", &each(r#"(import "" "fN" (func $fN (result i32)))"#))
        .replace("CALLS", &each("(drop (call $fN))"))
        .replace("EXPORTS", &each(r#"(export "fN" (func $fN))"#));
    wat::parse_str(text).unwrap_or_else(|error| panic!("{error}"))
}

// The attacks of the parent module that need different code in WASI 0.3.
attacks! {
    endless_sleep: is_preempted(&async_handler("", "(call $sleep)"));
    ready_timers: is_preempted(&async_handler("", &forever("", "(call $monotonic-clock.wait-for [0L])")));
    random_bytes_without_a_loop:
        is_preempted(&async_handler(&while_returning("(call $random.get-random-bytes [0x800000L] [0])", 10), DESCEND));
    huge_random_request: ends(HARMLESS, &async_handler("", &format!(
        "(call $random.get-random-bytes [-1L] [0]) {}",
        returns("[*4]", 8 << 20)
    )));
    stderr_flood: is_preempted(&async_handler("", &forever(
        "(call $stderr.write-via-stream (call $stream))",
        "(call $write [0x100000] [0x800000])",
    )));
    denied_lookups:
        is_preempted(&async_handler("", &forever("", "(call $ip-name-lookup.resolve-addresses ['localhost'] [0])")));
    denial_flood: is_preempted(&async_handler("", &forever(
        "(call $preopens.get-directories [0]) (local.set $a [*0x100c])",
        "(call $descriptor.unlink-file-at [a] (call $name) [0])",
    )));
    huge_result: ends(["completed:", "`max_result`"], &async_handler(
        "",
        "(call $task.return [0] [0x100000] [0x800000L] [0] [0L]) (return [0])",
    ));
    long_methods: ends(MEMORY, &async_handler("", &forever(
        "",
        "(call $request.set-method (call $request) [9] [0x100000] [0x400000])",
    )));
    long_paths: ends(MEMORY, &async_handler("", &forever(
        "(i32.store8 [0x100000] [47])",
        "(call $request.set-path-with-query (call $request) [1] [0x100000] [60000])",
    )));
    unsent_bodies: ends(MEMORY, &async_handler("", &forever(
        "",
        "(call $response.new (call $fields.constructor) [1] (call $contents (call $open ['file']))
            (call $reader (call $trailers.new)) [0])",
    )));
    long_authorities: ends(MEMORY, &async_handler("", &forever(
        "",
        "(call $request.set-authority (call $request) [1] [0x100000] [60000])",
    )));
    unread_file_streams: ends(MEMORY, &async_handler("", &forever(
        "(local.set $a (call $open ['file']))",
        "(call $read (call $contents [a]) [0])",
    )));
    huge_path: ends(LONG_PATH, &async_handler("", "(call $open [0x100000] [0x800000])"));
    leaked_timers:
        ends(HANDLES, &async_handler("", &forever("", "(call $start.monotonic-clock.wait-for [-1L])")));
    writes: ends(MAX_WRITE, &async_handler("", &forever(
        "(call $descriptor.append-via-stream (call $open ['file']) (call $stream))",
        "(call $write [0x100000] [0x800000])",
    )));
    sparse_stream: ends(MAX_WRITE, &async_handler("", "
        (call $descriptor.write-via-stream (call $open ['file']) (call $stream) [0x100000000L])
        (call $write ['x'])"));
    file_piped_into_itself: ends(MAX_WRITE, &async_handler("", "
        (call $descriptor.append-via-stream (call $open ['file']) (call $contents (call $open ['file'])))
        (call $sleep)"));
    directories: ends(MAX_WRITE, &async_handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $descriptor.create-directory-at [a] (call $name) [0])",
    )));
    hard_links: ends(MAX_WRITE, &async_handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $descriptor.link-at [a] [0] ['link'] [a] (call $name) [0])",
    )));
    endless_random_reads: is_preempted(&async_handler("", &forever(
        "(local.set $a (call $contents (call $device ['dev/random'])))",
        "(call $read [a] [0x800000])",
    )));
    planted_link: ends(HARMLESS, &async_handler("", &format!(
        "(call $descriptor.symlink-at (call $dir) ['..'] ['up'] [0]) (call $open ['up/jobq.db']) {}",
        returns("(i32.load8_u [0])", 1)
    )));
}

/// 800 fragments per attacker are within its handles, and would be 150 MB in all.
#[test]
fn long_fragments() {
    let body = "
        (i32.store16 [0x100000] [0x232f])
        (loop
            (drop (call $request.set-path-with-query (call $request) [1] [0x100000] [65000]))
            (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [1])) [800])))
        (call $descriptor.create-directory-at (call $dir) (call $name) [0])
        (call $sleep)";
    let arena = Arena::start("memory = '32MiB'");
    arena.install(&async_handler("", body));
    let entries = || fs::read_dir(arena.project().path("data")).unwrap().count();
    let entries_before = entries();
    let heap_before = arena.heap_mib();

    launch(&arena, "1h");
    eventually("the guests to sleep", || (entries() == entries_before + ATTACKERS).then_some(()));
    assert!(arena.heap_mib() < heap_before + 100, "from {heap_before} to {} MiB", arena.heap_mib());
}

// Tasks, streams, futures and stacks.
attacks! {
    endless_yields: is_preempted(&async_handler("", &forever("", "(call $thread.yield)")));
    endless_callbacks: is_preempted(&async_handler("", "(global.set $next [1]) (return [1])"));
    deadlock: is_preempted(&async_handler("", "(call $waitable-set.wait (call $waitable-set.new) [0])"));
    cancelled_timers: is_preempted(&async_handler("", &forever("", "
        (local.set $a (i32.shr_u (call $start.monotonic-clock.wait-for [-1L]) [4]))
        (call $subtask.cancel [a])
        (call $subtask.drop [a])")));
    stream_copies_without_a_loop: is_preempted(&async_handler(
        &while_returning("(drop (call $stream.write [*288] [0x100000] [0x400000]))
                          (drop (call $stream.read [*292] [0x500000] [0x400000]))
                          (call $await [*288])", 100),
        &format!("(i32.store [292] (call $stream)) {DESCEND}"),
    ));
    zeroes_piped_to_stderr: is_preempted(&async_handler("", "
        (call $stderr.write-via-stream (call $contents (call $device ['dev/zero'])))
        (call $sleep)"));
    work_after_the_result:
        ends(["trapped:", "unreachable"], &async_handler("", "(call $return) (call $thread.yield) unreachable"));
    exit_without_a_result: ends(["trapped:", "result"], &async_handler("", "(return [0])"));
    leaked_streams: ends(HANDLES, &async_handler("", &forever("", "(call $stream)")));
    streams_within_max_handles:
        ends_with("max_handles = 100000", MEMORY, &async_handler("", &forever("", "(call $stream)")));
    pipes_without_handles: ends(MEMORY, &async_handler("", &forever(
        "(local.set $a (call $device ['dev/zero']))",
        "(call $stdout-ending.drop (call $stdout.write-via-stream (call $contents [a])))",
    )));
    waiting_calls_with_one_huge_path: ends(LONG_PATH, &async_handler("", &format!(
        "(local.set $a (call $dir)) {}",
        "(call $start.descriptor.unlink-file-at [a] [0x100000] [0x800000] [0])".repeat(100)
    )));
    waiting_calls_with_long_paths: ends(MEMORY, &async_handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $start.descriptor.unlink-file-at [a] [0x100000] [60000] [0])",
    )));
    waiting_calls: ends(HANDLES, &async_handler("", &forever(
        "(local.set $a (call $dir))",
        "(call $start.descriptor.stat [a] [0])",
    )));
    huge_errors_in_futures: ends(HARMLESS, &async_handler("", &"
        (call $request.consume-body (call $request) (call $reader (call $result.new)) [0])
        (call $result.write [*288] (call $huge-error))".repeat(30)));
    huge_errors_in_trailers: ends(HARMLESS, &async_handler("", &"
        (call $request)
        (call $trailers.write [*288] (call $huge-error))".repeat(30)));
    blocked_components: ends(["trapped:", "each of which needs a stack"], &blocking_components(26));
    a_few_blocked_components: ends(HARMLESS, &blocking_components(2));
}
