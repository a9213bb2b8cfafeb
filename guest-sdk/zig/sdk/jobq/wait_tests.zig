//! Tests of waiting for signals and jobs.

const std = @import("std");
const jobq = @import("jobq.zig");
const fake = jobq.fake;

fn approve(ctx: jobq.Context, _: struct {}) !jobq.Answer(u8) {
    return .done(try ctx.waitForSignal(u8, "go", .{ .timeout_ms = 1_000 }));
}

fn spawn(ctx: jobq.Context) ![3][]const u8 {
    var ids: [3][]const u8 = undefined;
    for (&ids, 0..) |*id, n| id.* = try ctx.enqueue("child", n, .{});
    return ids;
}

/// Enqueues three children in a step and one outside, and waits for the ids of the payload.
fn join(ctx: jobq.Context, ids: []const []const u8) !jobq.Answer([]jobq.FinishedJob(u8)) {
    _ = try ctx.step([3][]const u8, "spawn", spawn, .{ctx});
    _ = try ctx.enqueue("report", null, .{});
    return .done(try ctx.waitForJobs(u8, "join", ids));
}

fn attempt(comptime handle: anytype, payload: []const u8) jobq.Text {
    return jobq.run(handle, .{ .attempt = 1, .max_attempts = 3 }, payload);
}

fn expectAnswer(expected: jobq.Text, answer: jobq.Text) !void {
    try std.testing.expectEqualDeep(expected, answer);
}

fn expectFatal(part: []const u8, answer: jobq.Text) !void {
    try std.testing.expect(answer == .fatal and std.mem.indexOf(u8, answer.fatal, part) != null);
}

test "a job waits until the first signal arrives" {
    fake.reset();
    try expectAnswer(.{ .snooze = 1_000 }, attempt(approve, "{}"));
    fake.sendSignal("go", 1);
    fake.sendSignal("go", 2);
    fake.timeOut("go");
    for (0..2) |_| try expectAnswer(.{ .done = "1" }, attempt(approve, "{}"));
}

test "an unhandled timeout is fatal even if the signal arrives later" {
    fake.reset();
    fake.timeOut("go");
    for (0..2) |_| {
        try expectAnswer(.{ .fatal = "timed out waiting for signal `go`" }, attempt(approve, "{}"));
        fake.sendSignal("go", 1);
    }
}

test "other failures are not timeouts" {
    fake.reset();
    fake.sendSignal("go", "text");
    try expectFatal("the value of signal `go` isn't what this handler expects", attempt(approve, "{}"));
    const ctx: jobq.Context = .{ .attempt = 1, .max_attempts = 3 };
    try std.testing.expectError(error.UnexpectedValue, approve(ctx, .{}));
    try std.testing.expectError(error.StepRefused, approve(ctx, .{}));
}

test "a wait can't be swallowed" {
    fake.reset();
    const swallow = struct {
        fn run(ctx: jobq.Context, _: struct {}) !jobq.Answer(bool) {
            _ = approve(ctx, .{}) catch {};
            _ = ctx.step([3][]const u8, "spawn", spawn, .{ctx}) catch {};
            return .done(true);
        }
    }.run;
    try expectAnswer(.{ .snooze = 1_000 }, attempt(swallow, "{}"));
    try std.testing.expectEqual(0, fake.follow_ups);
}

test "jobs are returned in the order of their ids once all have finished" {
    fake.reset();
    const ids = jobq.json(.{ "follow-up 3", "follow-up 2", "follow-up 1" });
    try std.testing.expect(attempt(join, ids) == .snooze);
    fake.completeJob(fake.followUpId(0), 7);
    fake.failJob(fake.followUpId(1), "broken");
    try std.testing.expect(attempt(join, ids) == .snooze);
    fake.cancelJob(fake.followUpId(2));
    try expectAnswer(.{ .done = jobq.json([_]jobq.FinishedJob(u8){
        .{ .id = "follow-up 3", .status = .cancelled },
        .{ .id = "follow-up 2", .status = .dead, .@"error" = "broken" },
        .{ .id = "follow-up 1", .status = .completed, .result = 7 },
    }) }, attempt(join, ids));
    try expectFatal("an earlier attempt used this name", attempt(join, "[]"));
    fake.reset();
    try expectAnswer(.{ .done = "[]" }, attempt(join, "[]"));
}

test "only children and parents can be awaited" {
    fake.reset();
    fake.completeJob("other", "text");
    try expectFatal("isn't committed yet", attempt(join, "[\"follow-up 4\"]"));
    try expectFatal("job `other` is not a child", attempt(join, "[\"other\"]"));
    fake.addParent("other");
    try expectFatal("the result of job other isn't what this handler expects", attempt(join, "[\"other\"]"));
}
