//! The handler for the job type `__name__`: doubles a number. Edit this file. See jobq/jobq.h for the API.

const std = @import("std");
const c = @import("c");

/// Each attempt has its own instance, so its memory needn't be freed.
const allocator = std.heap.c_allocator;

/// The largest accepted number.
const max_n = 1_000_000;

/// The payload, parsed from JSON.
const Payload = struct {
    n: i64,
    /// The state of a simulated external service.
    service: enum { up, down, busy, closed } = .up,
};

/// Runs one attempt. The SDK calls this function.
export fn handle(job: *const c.struct_jobq_job) c.struct_jobq_answer {
    return run(job) catch |err| c.jobq_retry("%s", @errorName(err).ptr);
}

fn run(job: *const c.struct_jobq_job) !c.struct_jobq_answer {
    // A retry wouldn't help with a bad payload, so fail the job permanently.
    const text = std.mem.span(job.payload);
    const payload = std.json.parseFromSliceLeaky(Payload, allocator, text, .{ .ignore_unknown_fields = true }) catch |err|
        return c.jobq_fatal("bad payload: %s", @errorName(err).ptr);
    if (payload.n < 0 or payload.n > max_n) {
        return c.jobq_fatal("%s", try print("`n` is {d}, which is not in 0 to {d}", .{ payload.n, max_n }));
    }

    c.jobq_log(c.JOBQ_INFO, "%s", try print("doubling {d}, attempt {d} of {d}", .{ payload.n, job.attempt, job.max_attempts }));

    return switch (payload.service) {
        .up => c.jobq_done("%s", try json(.{ .doubled = payload.n * 2 })),
        // Fail the attempt and retry after the job type's backoff.
        .down => c.jobq_retry("the service is down"),
        // Fail the attempt and retry after this delay, in milliseconds.
        .busy => c.jobq_retry_after(30_000, "the service is busy"),
        // Run again after this delay, without counting the attempt.
        .closed => c.jobq_snooze(60_000),
    };
}

/// Formats a C string. Zig doesn't check the arguments of a C format, so pass the result to "%s" instead.
fn print(comptime format: []const u8, args: anytype) ![*:0]const u8 {
    const text = try std.fmt.allocPrintSentinel(allocator, format, args, 0);
    return text.ptr;
}

/// Writes a value as JSON, in a C string.
fn json(value: anytype) ![*:0]const u8 {
    return print("{f}", .{std.json.fmt(value, .{})});
}

/// Runs the first attempt of a new job on the fake host of jobq/fake.h.
fn expectAnswer(payload: [:0]const u8, kind: c.enum_jobq_answer_kind, text: []const u8, after_ms: u64) !void {
    c.fake_reset();
    const answer = c.fake_attempt(payload);
    try std.testing.expectEqualStrings(text, if (answer.text == null) "" else std.mem.span(answer.text));
    try std.testing.expectEqual(kind, answer.kind);
    try std.testing.expectEqual(after_ms, answer.after_ms);
}

test "doubles" {
    try expectAnswer("{\"n\": 2}", c.JOBQ_DONE, "{\"doubled\":4}", 0);
    try std.testing.expectEqualStrings("doubling 2, attempt 1 of 3", std.mem.sliceTo(&c.fake.logged, 0));
}

test "what cannot be doubled is fatal" {
    try expectAnswer("{\"n\": -1}", c.JOBQ_FATAL, "`n` is -1, which is not in 0 to 1000000", 0);
    try expectAnswer("{}", c.JOBQ_FATAL, "bad payload: MissingField", 0);
}

test "the service decides about the rest" {
    try expectAnswer("{\"n\": 2, \"service\": \"down\"}", c.JOBQ_RETRY, "the service is down", 0);
    try expectAnswer("{\"n\": 2, \"service\": \"busy\"}", c.JOBQ_RETRY_AFTER, "the service is busy", 30_000);
    try expectAnswer("{\"n\": 2, \"service\": \"closed\"}", c.JOBQ_SNOOZE, "", 60_000);
}
