//! The functions of wit/handler.wit that a handler calls, in the layout of the canonical ABI.

const types = @import("types.zig");

const String = types.String;
const context = "jobq:handler/context@0.1.1";
const steps = "jobq:handler/steps@0.1.1";

fn import(comptime Function: type, comptime library: []const u8, comptime name: []const u8) *const Function {
    return @extern(*const Function, .{ .name = name, .library_name = library });
}

pub fn write(level: types.Level, line: []const u8) void {
    const Write = fn (u32, [*]const u8, usize) callconv(.c) void;
    import(Write, "jobq:handler/log@0.1.1", "write")(@backingInt(level), line.ptr, line.len);
}

fn number(comptime name: []const u8) u64 {
    return import(fn () callconv(.c) u64, context, name)();
}

pub fn remainingMs() u64 {
    return number("remaining-ms");
}

pub fn enqueuedAtMs() u64 {
    return number("enqueued-at-ms");
}

pub fn scheduledAtMs() u64 {
    return number("scheduled-at-ms");
}

pub fn startedAtMs() u64 {
    return number("started-at-ms");
}

pub fn timeoutMs() u64 {
    return number("timeout-ms");
}

pub fn memoryLimit() u64 {
    return number("memory-limit");
}

pub fn fuelLimit() ?u64 {
    var limit: extern struct { is_some: bool, value: u64 } = undefined;
    import(fn (*@TypeOf(limit)) callconv(.c) void, context, "fuel-limit")(&limit);
    return if (limit.is_some) limit.value else null;
}

pub fn nowMs() u64 {
    var nanoseconds: u64 = 0;
    _ = @import("std").os.wasi.clock_time_get(.REALTIME, 1_000_000, &nanoseconds);
    return nanoseconds / 1_000_000;
}

pub fn isCancelled() bool {
    return import(fn () callconv(.c) u32, context, "is-cancelled")() != 0;
}

pub fn progress(percent: u8, message: []const u8) void {
    const Progress = fn (u32, [*]const u8, usize) callconv(.c) void;
    import(Progress, context, "progress")(percent, message.ptr, message.len);
}

fn Option(comptime T: type) type {
    return extern struct { is_some: bool, value: T };
}

/// The parameters of `enqueue-in`. They are too many to be passed one by one.
const Enqueue = extern struct {
    step: Option(String),
    job: extern struct {
        job_type: String,
        payload: String,
        priority: Option(i32),
        delay_ms: Option(u64),
        max_attempts: Option(u32),
        unique_key: Option(String),
    },
    options: String,
};

/// `result<string, enqueue-error>`.
const Enqueued = extern struct {
    failed: bool,
    as: extern union {
        id: String,
        err: extern struct { case: u8, why: String },
    },
};

pub fn enqueue(step: ?[]const u8, job: types.FollowUp) types.Enqueued {
    const parameters: Enqueue = .{
        .step = .{ .is_some = step != null, .value = .of(step orelse "") },
        .job = .{
            .job_type = .of(job.job_type),
            .payload = .of(job.payload),
            .priority = .{ .is_some = job.priority != null, .value = job.priority orelse 0 },
            .delay_ms = .{ .is_some = job.delay_ms != null, .value = job.delay_ms orelse 0 },
            .max_attempts = .{ .is_some = job.max_attempts != null, .value = job.max_attempts orelse 0 },
            .unique_key = .{ .is_some = job.unique_key != null, .value = .of(job.unique_key orelse "") },
        },
        .options = .of(job.options),
    };
    var answer: Enqueued = undefined;
    const EnqueueIn = fn (*const Enqueue, *Enqueued) callconv(.c) void;
    import(EnqueueIn, "jobq:handler/queue@0.1.1", "enqueue-in")(&parameters, &answer);
    if (!answer.failed) return .{ .id = answer.as.id.slice() };
    const why = answer.as.err.why.slice();
    return if (answer.as.err.case == 0) .{ .invalid = why } else .{ .denied = why };
}

/// The fields of `request`, and the address of the result.
const Send = fn (
    [*]const u8,
    usize,
    [*]const u8,
    usize,
    [*]const types.Header,
    usize,
    u32,
    [*]const u8,
    usize,
    u32,
    u32,
    u32,
    u32,
    *Sent,
) callconv(.c) void;

/// `result<response, http-error>`.
const Sent = extern struct {
    failed: bool,
    as: extern union {
        response: extern struct {
            status: u16,
            headers: extern struct { ptr: [*]const types.Header, len: usize },
            body: String,
            url: String,
        },
        err: extern struct {
            case: enum(u8) { denied, invalid, timed_out, too_large, connect, tls, broken },
            with: extern union { why: String, limit: u64 },
        },
    },
};

pub fn send(request: types.Request) types.Sent {
    const method = @tagName(request.method);
    const body = request.payload orelse "";
    var sent: Sent = undefined;
    import(Send, "jobq:handler/http@0.1.1", "send")(
        method.ptr,
        method.len,
        request.url.ptr,
        request.url.len,
        request.headers.ptr,
        request.headers.len,
        @intFromBool(request.payload != null),
        body.ptr,
        body.len,
        @intFromBool(request.timeout_ms != null),
        request.timeout_ms orelse 0,
        @intFromBool(request.max_redirects != null),
        request.max_redirects orelse 0,
        &sent,
    );
    if (!sent.failed) {
        const response = sent.as.response;
        return .{ .response = .{
            .status = response.status,
            .headers = response.headers.ptr[0..response.headers.len],
            .body = response.body.slice(),
            .url = response.url.slice(),
        } };
    }
    const with = sent.as.err.with;
    return .{ .failed = switch (sent.as.err.case) {
        .denied => .{ .denied = with.why.slice() },
        .invalid => .{ .invalid = with.why.slice() },
        .timed_out => .timed_out,
        .too_large => .{ .too_large = with.limit },
        .connect => .{ .connect = with.why.slice() },
        .tls => .{ .tls = with.why.slice() },
        .broken => .{ .broken = with.why.slice() },
    } };
}

const StepError = extern struct {
    case: enum(u8) { too_large, too_many, duplicate, lease_lost, invalid },
    with: extern union { limit: u64, count: u32, why: String },

    fn failure(err: StepError) types.StepFailure {
        return switch (err.case) {
            .too_large => .{ .too_large = err.with.limit },
            .too_many => .{ .too_many = err.with.count },
            .duplicate => .duplicate,
            .lease_lost => .lease_lost,
            .invalid => .{ .invalid = err.with.why.slice() },
        };
    }
};

/// `result<started, step-error>`.
const Begun = extern struct {
    failed: bool,
    as: extern union {
        started: extern struct { is_some: bool, value: String, interrupted: u32 },
        err: StepError,
    },
};

pub fn begin(name: []const u8) types.Begun {
    var begun: Begun = undefined;
    import(fn ([*]const u8, usize, *Begun) callconv(.c) void, steps, "begin")(name.ptr, name.len, &begun);
    if (begun.failed) return .{ .failed = begun.as.err.failure() };
    const started = begun.as.started;
    return .{ .started = .{
        .value = if (started.is_some) started.value.slice() else null,
        .interrupted = started.interrupted,
    } };
}

/// `result<_, step-error>`.
const Stored = extern struct {
    failed: bool,
    err: StepError,

    fn failure(stored: Stored) ?types.StepFailure {
        return if (stored.failed) stored.err.failure() else null;
    }
};

pub fn finish(name: []const u8, value: []const u8) ?types.StepFailure {
    const Finish = fn ([*]const u8, usize, [*]const u8, usize, *Stored) callconv(.c) void;
    var stored: Stored = undefined;
    import(Finish, steps, "finish")(name.ptr, name.len, value.ptr, value.len, &stored);
    return stored.failure();
}

pub fn forget(name: []const u8) ?types.StepFailure {
    var stored: Stored = undefined;
    import(fn ([*]const u8, usize, *Stored) callconv(.c) void, steps, "forget")(name.ptr, name.len, &stored);
    return stored.failure();
}

pub fn sleep(name: []const u8, milliseconds: u64) void {
    import(fn ([*]const u8, usize, u64) callconv(.c) void, steps, "sleep")(name.ptr, name.len, milliseconds);
}

/// `result<T, step-error>`.
fn StepResult(comptime T: type) type {
    return extern struct { failed: bool, as: extern union { ok: T, err: StepError } };
}

fn optional(text: Option(String)) ?[]const u8 {
    return if (text.is_some) text.value.slice() else null;
}

pub fn waitForSignal(name: []const u8, timeout_ms: ?u64) types.SignalOutcome {
    var outcome: StepResult(Option(String)) = undefined;
    const Wait = fn ([*]const u8, usize, u32, u64, *@TypeOf(outcome)) callconv(.c) void;
    const has_timeout = @intFromBool(timeout_ms != null);
    import(Wait, steps, "wait-for-signal")(name.ptr, name.len, has_timeout, timeout_ms orelse 0, &outcome);
    if (outcome.failed) return .{ .failed = outcome.as.err.failure() };
    return .{ .value = optional(outcome.as.ok) orelse return .timed_out };
}

const FinishedJob = extern struct {
    id: String,
    status: types.FinalStatus,
    result: Option(String),
    err: Option(String),
};

pub fn waitForJobs(name: []const u8, ids: []const []const u8) types.JobsOutcome {
    // An empty allocation has an address outside of memory, which the host rejects.
    const strings = types.alloc(String, @max(ids.len, 1));
    for (strings[0..ids.len], ids) |*string, id| string.* = .of(id);
    var outcome: StepResult(extern struct { ptr: [*]const FinishedJob, len: usize }) = undefined;
    const Wait = fn ([*]const u8, usize, [*]const String, usize, *@TypeOf(outcome)) callconv(.c) void;
    import(Wait, steps, "wait-for-jobs")(name.ptr, name.len, strings.ptr, ids.len, &outcome);
    if (outcome.failed) return .{ .failed = outcome.as.err.failure() };
    const jobs = types.alloc(types.RawJob, outcome.as.ok.len);
    for (jobs, outcome.as.ok.ptr) |*to, job| to.* = .{
        .id = job.id.slice(),
        .status = job.status,
        .result = optional(job.result),
        .@"error" = optional(job.err),
    };
    return .{ .finished = jobs };
}
