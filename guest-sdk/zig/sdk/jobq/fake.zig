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
/// The number of jobs that finished steps and completed attempts have committed.
pub var follow_ups: usize = 0;

const Step = struct {
    value: ?[]const u8 = null,
    interrupted: u32 = 0,
    begun: bool = false,
    uncommitted_jobs: usize = 0,
};
var steps: std.StringHashMapUnmanaged(Step) = .empty;
var enqueued: usize = 0;
/// Enqueued outside steps in this attempt.
var uncommitted_jobs: usize = 0;
/// The answer of an attempt that a sleep or a crash has ended. Nothing is recorded after that.
var stopped: ?types.Text = null;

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
    enqueued = 0;
    nextAttempt();
}

/// Begins the next attempt.
pub fn nextAttempt() void {
    var all = steps.valueIterator();
    while (all.next()) |one| one.begun = false;
    uncommitted_jobs = 0;
    stopped = null;
}

/// Returns the outcome of the attempt, given the handler's answer. `jobq.run` calls it.
pub fn endAttempt(answer: types.Text) types.Text {
    defer nextAttempt();
    const outcome = stopped orelse answer;
    if (outcome == .done) follow_ups += uncommitted_jobs;
    return outcome;
}

pub fn write(_: types.Level, line: []const u8) void {
    if (stopped == null) std.debug.print("{s}\n", .{line});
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

pub fn enqueue(step: ?[]const u8, _: types.FollowUp) types.Enqueued {
    if (stopped != null) return .{ .denied = "the attempt has ended" };
    if (step) |name| {
        (steps.getPtr(name) orelse return .{ .invalid = "its step was forgotten" }).uncommitted_jobs += 1;
    } else {
        uncommitted_jobs += 1;
    }
    enqueued += 1;
    return .{ .id = types.print("follow-up {d}", .{enqueued}) };
}

pub fn send(request: types.Request) types.Sent {
    if (stopped != null) return .{ .failed = .{ .denied = "the attempt has ended" } };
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

/// Ends the attempt if the test wants it to crash at this step.
fn crashAt(wanted: *?[]const u8, name: []const u8) void {
    if (stopped != null or !std.mem.eql(u8, wanted.* orelse return, name)) return;
    wanted.* = null;
    stopped = .{ .retry = "the attempt crashed, as the test asked for" };
}

pub fn begin(name: []const u8) types.Begun {
    if (stopped != null) return .{ .failed = .lease_lost };
    const entry = steps.getOrPutValue(types.allocator, name, .{}) catch @panic("out of memory");
    const step = entry.value_ptr;
    if (step.begun) return .{ .failed = .duplicate };
    step.begun = true;
    step.uncommitted_jobs = 0;
    if (step.value == null) step.interrupted += 1;
    return .{ .started = .{ .value = step.value, .interrupted = step.interrupted -| 1 } };
}

pub fn finish(name: []const u8, value: []const u8) ?types.StepFailure {
    crashAt(&crash_in, name);
    if (stopped != null) return .lease_lost;
    const step = steps.getPtr(name) orelse return .{ .invalid = "it was not begun" };
    follow_ups += step.uncommitted_jobs;
    step.* = .{ .value = value, .begun = true };
    crashAt(&crash_after, name);
    return if (stopped != null) .lease_lost else null;
}

pub fn forget(name: []const u8) ?types.StepFailure {
    if (stopped != null) return .lease_lost;
    _ = steps.remove(name);
    return null;
}

pub fn sleep(name: []const u8, milliseconds: u64) error{AttemptEnded}!void {
    const until = wakeTime(name, milliseconds) orelse {
        const why = types.print("sleep `{s}` failed: another step has this name", .{name});
        return stop(.{ .fatal = why });
    };
    if (until > now_ms) return stop(.{ .snooze = until - now_ms });
}

/// Returns null if the step is refused or has stored something else.
fn wakeTime(name: []const u8, milliseconds: u64) ?u64 {
    const begun = begin(name);
    if (begun == .failed) return null;
    if (begun.started.value) |stored| return std.fmt.parseInt(u64, stored, 10) catch null;
    const until = now_ms +| milliseconds;
    return if (finish(name, types.json(until)) == null) until else null;
}

fn stop(answer: types.Text) error{AttemptEnded} {
    if (stopped == null) stopped = answer;
    return error.AttemptEnded;
}
