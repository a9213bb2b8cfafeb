//! Does what no handler should, and what the template's does not:
//! {"do": "panic" | "loop" | "hog" | "follow" | "fetch" | "steps" | "swallow_sleep" | "failed_step" | "signal" |
//! "signal_timeout" | "uncaught_timeout" | "children" | "foreign", "type", "url", "id"}.

const std = @import("std");
const jobq = @import("jobq/jobq.zig");

pub const Payload = struct {
    do: enum {
        panic,
        loop,
        hog,
        follow,
        fetch,
        steps,
        swallow_sleep,
        failed_step,
        signal,
        signal_timeout,
        uncaught_timeout,
        children,
        foreign,
    },
    type: []const u8 = "",
    url: []const u8 = "",
    id: []const u8 = "",
};

pub const Result = union(enum) {
    enqueued: struct { id: []const u8 },
    fetched: struct { status: u16, body: Sender, type: []const u8 },
    stepped: struct { at: u32, key: []const u8 },
    slept: struct { slept: bool = true },
    ignored: struct { ignored: bool = true },
    signalled: struct { signal: std.json.Value },
    timed_out: struct { timed_out: bool = true },
    awaited: struct { jobs: []jobq.FinishedJob(std.json.Value) },

    pub fn jsonStringify(result: Result, writer: anytype) !void {
        switch (result) {
            inline else => |value| try writer.write(value),
        }
    }
};

const Sender = struct { from: []const u8 };

pub fn handle(ctx: jobq.Context, payload: Payload) !jobq.Answer(Result) {
    switch (payload.do) {
        .panic => @panic("hostile to the end"),
        .loop => while (true) std.mem.doNotOptimizeAway(ctx.attempt),
        .hog => while (true) {
            const more = try jobq.allocator.alloc(u8, 1 << 20);
            @memset(more, 1);
            std.mem.doNotOptimizeAway(more.ptr);
        },
        .follow => return .done(.{ .enqueued = .{ .id = try follow(ctx, payload.type) } }),
        .fetch => {
            const response = try ctx.http.fetch(.{
                .method = .POST,
                .url = payload.url,
                .payload = jobq.json(Sender{ .from = ctx.job_type }),
                .headers = &.{.of("content-type", "application/json")},
            });
            try response.check();
            return .done(.{ .fetched = .{
                .status = response.status,
                .body = try response.json(Sender),
                .type = response.header("content-type") orelse "",
            } });
        },
        .steps => {
            const at = try ctx.step(u32, "at", attemptOf, .{ ctx, payload.type });
            try ctx.sleep("nap", 100);
            if (ctx.attempt == 1) return .retryAfter(0, "once more", .{});
            return .done(.{ .stepped = .{ .at = at, .key = ctx.stepKey("at") } });
        },
        .swallow_sleep => {
            ctx.sleep("grace", 30 * std.time.ms_per_day) catch {};
            return .done(.{ .slept = .{} });
        },
        .failed_step => {
            _ = ctx.step(u8, "doomed", doomed, .{ ctx, payload.type }) catch {};
            return .done(.{ .ignored = .{} });
        },
        .signal => return awaitSignal(ctx, null),
        .signal_timeout => return awaitSignal(ctx, 100) catch |err| switch (err) {
            error.SignalTimeout => .done(.{ .timed_out = .{} }),
            else => err,
        },
        .uncaught_timeout => return awaitSignal(ctx, 100),
        .children => {
            const ids = try ctx.step([2][]const u8, "spawn", spawn, .{ ctx, payload.type });
            _ = try awaitJobs(ctx, "none", &.{});
            return awaitJobs(ctx, "children", &ids);
        },
        .foreign => return awaitJobs(ctx, "foreign", &.{payload.id}),
    }
}

fn awaitSignal(ctx: jobq.Context, timeout_ms: ?u64) !jobq.Answer(Result) {
    const value = try ctx.waitForSignal(std.json.Value, "go", .{ .timeout_ms = timeout_ms });
    return .done(.{ .signalled = .{ .signal = value } });
}

fn spawn(ctx: jobq.Context, job_type: []const u8) ![2][]const u8 {
    return .{ try ctx.enqueue(job_type, .{ .n = 21 }, .{}), try ctx.enqueue(job_type, .{ .n = -1 }, .{}) };
}

fn awaitJobs(ctx: jobq.Context, name: []const u8, ids: []const []const u8) !jobq.Answer(Result) {
    return .done(.{ .awaited = .{ .jobs = try ctx.waitForJobs(std.json.Value, name, ids) } });
}

fn follow(ctx: jobq.Context, job_type: []const u8) ![]const u8 {
    return ctx.enqueue(job_type, .{ .n = 21 }, .{ .timeout_ms = 20_000, .tags = &.{.{ "from", "zig" }} });
}

fn doomed(ctx: jobq.Context, job_type: []const u8) !u8 {
    _ = try follow(ctx, job_type);
    return error.Doomed;
}

fn attemptOf(ctx: jobq.Context, job_type: []const u8) !u32 {
    _ = try ctx.enqueue(job_type, .{ .n = 1234 }, .{ .priority = 0, .max_attempts = 2 });
    return ctx.attempt;
}
