//! Does what no handler should, and what the template's does not. `Payload` lists the actions.

const std = @import("std");
const c = @import("c");

const allocator = std.heap.c_allocator;
const Answer = c.struct_jobq_answer;

const Payload = struct {
    do: enum {
        panic,
        loop,
        hog,
        follow,
        fetch,
        steps,
        swallow_sleep,
        failed_step,
        caught_failure,
        race,
        signal,
        signal_timeout,
        uncaught_timeout,
        children,
        foreign,
    },
    type: [:0]const u8 = "",
    url: [:0]const u8 = "",
    id: [:0]const u8 = "",
    ms: u64 = 0,
};

/// The SDK sets this when one of its functions returns false.
var failure: Answer = undefined;

/// What the work of a step needs.
const Attempt = struct { job: *const c.struct_jobq_job, payload: Payload };

export fn handle(job: *const c.struct_jobq_job) Answer {
    return run(job) catch |err| answerTo(err);
}

fn answerTo(err: anyerror) Answer {
    return if (err == error.Refused) failure else c.jobq_retry("%s", @errorName(err).ptr);
}

fn check(succeeded: bool) !void {
    if (!succeeded) return error.Refused;
}

fn run(job: *const c.struct_jobq_job) !Answer {
    const payload = try std.json.parseFromSliceLeaky(Payload, allocator, std.mem.span(job.payload), .{});
    var attempt: Attempt = .{ .job = job, .payload = payload };
    switch (payload.do) {
        .panic => @panic("hostile to the end"),
        .loop => while (true) std.mem.doNotOptimizeAway(job.attempt),
        .hog => while (true) {
            const more = try allocator.alloc(u8, 1 << 20);
            @memset(more, 1);
            std.mem.doNotOptimizeAway(more.ptr);
        },
        .follow => return c.jobq_done("{\"id\": \"%s\"}", try enqueue(payload.type, "{\"n\": 21}")),
        .fetch => return fetch(job, payload.url),
        .steps => return steps(&attempt),
        .swallow_sleep => {
            c.jobq_sleep("grace", 30 * std.time.ms_per_day);
            return c.jobq_done("{\"slept\": true}");
        },
        .failed_step => {
            _ = step("doomed", .{}, followAndFail, &attempt);
            return c.jobq_done("{\"ignored\": true}");
        },
        .caught_failure => return pay(&attempt),
        .race => return race(payload.ms),
        .signal, .signal_timeout, .uncaught_timeout => {
            const timeout_ms: u64 = if (payload.do == .signal) c.JOBQ_NO_TIMEOUT else 100;
            var signal: c.struct_jobq_signal = undefined;
            if (c.jobq_wait_for_signal("go", timeout_ms, &signal, &failure)) return c.jobq_done("{\"signal\": %s}", signal.value);
            return if (signal.timed_out and payload.do == .signal_timeout) c.jobq_done("{\"timed_out\": true}") else failure;
        },
        .children => return children(&attempt),
        .foreign => return awaitJobs("foreign", &.{payload.id.ptr}),
    }
}

fn enqueue(job_type: [:0]const u8, payload: [:0]const u8) ![*c]u8 {
    const tags = [_]c.struct_jobq_tag{ .{ .name = "from", .value = "zig" }, .{} };
    var reason: [*c]u8 = null;
    const id = c.jobq_enqueue(job_type, payload, &.{ .timeout_ms = 20_000, .tags = &tags }, &reason);
    if (id != null) return id;
    failure = c.jobq_fatal("%s", reason);
    return error.Refused;
}

fn fetch(job: *const c.struct_jobq_job, url: [:0]const u8) !Answer {
    const headers = [_]c.struct_jobq_header{ .{ .name = "content-type", .value = "application/json" }, .{} };
    const body = c.jobq_print("{\"from\": \"%s\"}", job.job_type);
    const request: c.struct_jobq_request = .{ .method = "POST", .url = url, .headers = &headers, .body = body, .body_length = std.mem.len(body) };
    var response: c.struct_jobq_response = undefined;
    try check(c.jobq_http_send(&request, &response, &failure));
    try check(c.jobq_http_check(&request, &response, &failure));
    const content_type = c.jobq_http_header(&response, "content-type");
    return c.jobq_done("{\"status\": %u, \"body\": %s, \"type\": \"%s\"}", response.status, response.body, content_type);
}

fn step(name: [:0]const u8, options: c.struct_jobq_step_options, comptime work: fn (*Attempt) anyerror!Answer, attempt: *Attempt) Answer {
    const adapter = struct {
        fn call(data: ?*anyopaque) callconv(.c) Answer {
            return work(@ptrCast(@alignCast(data))) catch |err| answerTo(err);
        }
    };
    return c.jobq_step(name, &options, adapter.call, attempt);
}

fn followAndFail(attempt: *Attempt) anyerror!Answer {
    _ = try enqueue(attempt.payload.type, "{\"n\": 21}");
    return c.jobq_retry("doomed");
}

fn noteAttempt(attempt: *Attempt) anyerror!Answer {
    _ = try enqueue(attempt.payload.type, "{\"n\": 1234}");
    return c.jobq_done("%u", attempt.job.attempt);
}

fn steps(attempt: *Attempt) Answer {
    const at = step("at", .{}, noteAttempt, attempt);
    if (at.kind != c.JOBQ_DONE) return at;
    c.jobq_sleep("nap", 100);
    if (attempt.job.attempt == 1) return c.jobq_retry_after(0, "once more");
    return c.jobq_done("{\"at\": %s, \"key\": \"%s\"}", at.text, c.jobq_step_key(attempt.job, "at"));
}

fn charge(attempt: *Attempt) anyerror!Answer {
    return if (attempt.job.attempt == 1) c.jobq_retry_after(0, "declined") else c.jobq_done("true");
}

fn invoice(_: *Attempt) anyerror!Answer {
    return c.jobq_done("true");
}

fn pay(attempt: *Attempt) Answer {
    const declined = step("card", .{ .tries = 1 }, charge, attempt);
    if (declined.kind == c.JOBQ_DONE) return c.jobq_done("{\"paid\": true}");
    _ = step("invoice", .{}, invoice, attempt);
    c.jobq_sleep("nap", 100);
    if (attempt.job.attempt == 1) return c.jobq_retry_after(0, "once more");
    return c.jobq_done("{\"caught\": \"%s\"}", declined.text);
}

fn race(deadline_ms: u64) !Answer {
    const waits = [_]c.struct_jobq_wait{
        .{ .kind = c.JOBQ_WAIT_SIGNAL, .name = "approve", .ms = c.JOBQ_NO_TIMEOUT },
        .{ .kind = c.JOBQ_WAIT_SIGNAL, .name = "reject", .ms = c.JOBQ_NO_TIMEOUT },
        .{ .kind = c.JOBQ_WAIT_SLEEP, .name = "deadline", .ms = deadline_ms },
    };
    var first: c.struct_jobq_first_wait = undefined;
    try check(c.jobq_wait_for_first(&waits, waits.len, &first, &failure));
    var second: c.struct_jobq_first_wait = undefined;
    if (first.index == 1) try check(c.jobq_wait_for_first(&waits, 1, &second, &failure));
    const value: [*c]const u8 = if (first.signal.value == null) "null" else first.signal.value;
    return c.jobq_done("{\"first\": \"%s\", \"value\": %s}", waits[first.index].name, value);
}

fn spawn(attempt: *Attempt) anyerror!Answer {
    const job_type = attempt.payload.type;
    return c.jobq_done("[\"%s\", \"%s\"]", try enqueue(job_type, "{\"n\": 21}"), try enqueue(job_type, "{\"n\": -1}"));
}

fn children(attempt: *Attempt) !Answer {
    const spawned = step("spawn", .{}, spawn, attempt);
    if (spawned.kind != c.JOBQ_DONE) return spawned;
    const parsed = try std.json.parseFromSliceLeaky([2][:0]const u8, allocator, std.mem.span(spawned.text), .{});
    _ = try awaitJobs("none", &.{});
    return awaitJobs("children", &.{ parsed[0].ptr, parsed[1].ptr });
}

fn awaitJobs(name: [:0]const u8, ids: []const [*c]const u8) !Answer {
    const jobs = try allocator.alloc(c.struct_jobq_finished_job, ids.len);
    c.jobq_wait_for_jobs(name, ids.ptr, ids.len, jobs.ptr);

    const statuses = [_][]const u8{ "completed", "dead", "cancelled" };
    const Described = struct { id: []const u8, status: []const u8, result: std.json.Value, @"error": ?[]const u8 };
    const described = try allocator.alloc(Described, jobs.len);
    for (described, jobs) |*to, job| to.* = .{
        .id = std.mem.span(job.id),
        .status = statuses[job.status],
        .result = if (job.result == null) .null else try std.json.parseFromSliceLeaky(std.json.Value, allocator, std.mem.span(job.result), .{}),
        .@"error" = if (job.@"error" == null) null else std.mem.span(job.@"error"),
    };
    const text = try std.fmt.allocPrintSentinel(allocator, "{f}", .{std.json.fmt(.{ .jobs = described }, .{})}, 0);
    return c.jobq_done("%s", text.ptr);
}
