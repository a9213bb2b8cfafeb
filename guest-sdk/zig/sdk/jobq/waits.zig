//! Steps that wait for a signal or for other jobs.

const types = @import("types.zig");
const steps = @import("steps.zig");
const payloads = @import("payload.zig");
const host = if (types.guest) @import("host.zig") else @import("fake.zig");
const fail = @import("failure.zig").fail;

pub const Error = steps.Error || error{UnexpectedValue};
pub const SignalError = Error || error{SignalTimeout};

pub const SignalOptions = struct {
    /// Counts from the first attempt that reaches the wait. With null, the job waits indefinitely.
    timeout_ms: ?u64 = null,
};

pub fn signal(comptime T: type, name: []const u8, options: SignalOptions) SignalError!T {
    return switch (host.waitForSignal(name, options.timeout_ms)) {
        .value => |json| parse(T, json, "the value of signal `{s}`", name),
        .timed_out => fail(error.SignalTimeout, .{
            .fatal = types.print("timed out waiting for signal `{s}`", .{name}),
        }),
        .failed => |failure| steps.refused(name, failure),
    };
}

pub fn jobs(comptime T: type, name: []const u8, ids: []const []const u8) Error![]types.FinishedJob(T) {
    const finished = switch (host.waitForJobs(name, ids)) {
        .finished => |finished| finished,
        .failed => |failure| return steps.refused(name, failure),
    };
    const parsed = types.alloc(types.FinishedJob(T), finished.len);
    for (parsed, finished) |*to, job| to.* = .{
        .id = job.id,
        .status = job.status,
        .result = try parse(?T, job.result orelse "null", "the result of job {s}", job.id),
        .@"error" = job.@"error",
    };
    return parsed;
}

/// `subject` is a format that describes the value, given its name.
fn parse(comptime T: type, json: []const u8, comptime subject: []const u8, name: []const u8) Error!T {
    return switch (payloads.parse(T, json)) {
        .value => |value| value,
        .problem => |problem| fail(error.UnexpectedValue, .{
            .fatal = types.print(subject ++ " isn't what this handler expects: {s}", .{ name, problem }),
        }),
    };
}
