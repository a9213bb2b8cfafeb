//! The host of native tests. It keeps the steps of the job, so that another attempt resumes where the one before ended.

const std = @import("std");
const types = @import("types.zig");

/// A request that is expected, and what answers it. Each is used once.
pub const Exchange = struct {
    url: []const u8,
    method: std.http.Method = .GET,
    /// What it must send; null for anything.
    payload: ?[]const u8 = null,
    status: u16 = 200,
    headers: []const types.Header = &.{},
    body: []const u8 = "",
    /// Replaces the response.
    fails: ?types.HttpFailure = null,
    used: bool = false,
};

pub var exchanges: []Exchange = &.{};
/// The attempt ends when this step is stored, or just before. Its answer is a retry.
pub var crash_after: ?[]const u8 = null;
pub var crash_in: ?[]const u8 = null;
pub var now_ms: u64 = 0;
pub var cancelled = false;
/// The number of requests that were sent.
pub var requests: usize = 0;
pub var follow_ups: usize = 0;

const Step = struct { value: ?[]const u8 = null, interrupted: u32 = 0, begun: bool = false };
var steps: std.StringHashMapUnmanaged(Step) = .empty;

/// Starts with a new job.
pub fn reset() void {
    exchanges = &.{};
    crash_after = null;
    crash_in = null;
    now_ms = 0;
    cancelled = false;
    requests = 0;
    follow_ups = 0;
    steps = .empty;
}

/// Begins the next attempt.
pub fn nextAttempt() void {
    var all = steps.valueIterator();
    while (all.next()) |one| one.begun = false;
}

pub fn write(_: types.Level, line: []const u8) void {
    std.debug.print("{s}\n", .{line});
}

pub fn remainingMs() u64 {
    return timeoutMs();
}

pub fn enqueuedAtMs() u64 {
    return now_ms;
}

pub fn scheduledAtMs() u64 {
    return now_ms;
}

pub fn startedAtMs() u64 {
    return now_ms;
}

pub fn nowMs() u64 {
    return now_ms;
}

pub fn timeoutMs() u64 {
    return 30_000;
}

pub fn memoryLimit() u64 {
    return 128 << 20;
}

pub fn fuelLimit() ?u64 {
    return null;
}

pub fn isCancelled() bool {
    return cancelled;
}

pub fn progress(_: u8, _: []const u8) void {}

pub fn enqueue(_: ?[]const u8, _: types.FollowUp) types.Enqueued {
    follow_ups += 1;
    return .{ .id = types.print("follow-up {d}", .{follow_ups}) };
}

pub fn send(request: types.Request) types.Sent {
    requests += 1;
    for (exchanges) |*exchange| {
        if (exchange.used or exchange.method != request.method or !std.mem.eql(u8, exchange.url, request.url)) continue;
        if (exchange.payload) |payload| if (!std.mem.eql(u8, payload, request.payload orelse "")) continue;
        exchange.used = true;
        if (exchange.fails) |failure| return .{ .failed = failure };
        return .{ .response = .{
            .status = exchange.status,
            .headers = exchange.headers,
            .body = types.allocator.dupe(u8, exchange.body) catch @panic("out of memory"),
            .url = request.url,
        } };
    }
    const sent = .{ @tagName(request.method), request.url, request.payload orelse "" };
    return .{ .failed = .{ .invalid = types.print("the test has no exchange left for {s} {s} with the payload `{s}`", sent) } };
}

/// Whether the test wants the attempt to end here.
fn crashes(at: *?[]const u8, name: []const u8) bool {
    if (at.* == null or !std.mem.eql(u8, at.*.?, name)) return false;
    at.* = null;
    return true;
}

pub fn begin(name: []const u8) types.Begun {
    const entry = steps.getOrPutValue(types.allocator, name, .{}) catch @panic("out of memory");
    const step = entry.value_ptr;
    if (step.begun) return .{ .failed = .duplicate };
    step.begun = true;
    if (step.value == null) step.interrupted += 1;
    return .{ .started = .{ .value = step.value, .interrupted = step.interrupted -| 1 } };
}

pub fn finish(name: []const u8, value: []const u8) ?types.StepFailure {
    if (crashes(&crash_in, name)) return .crashed;
    const step = steps.getPtr(name) orelse return .{ .invalid = "it was not begun" };
    step.* = .{ .value = value, .begun = true };
    return if (crashes(&crash_after, name)) .crashed else null;
}

pub fn forget(name: []const u8) ?types.StepFailure {
    _ = steps.remove(name);
    return null;
}
