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
