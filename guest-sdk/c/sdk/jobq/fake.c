#include "fake.h"

#include "host.h"
#include "text.h"

#include <assert.h>
#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAX_STEPS 100
#define MAX_STEP_VALUE (512 << 10)
#define MAX_STEP_MESSAGE 1024
#define MAX_ATTEMPTS 3
#define BACKOFF_MS 1000
#define MIN_SNOOZE_MS 100
#define MAX_AWAITED_JOBS 10000
#define MAX_FOLLOW_UPS 10000
// The snooze of a wait without a timeout.
#define MAX_SNOOZE_MS (366ULL * 24 * 60 * 60 * 1000)

struct fake fake;

static struct step {
    const char *name;
    char *value;
    // Whether an attempt has begun this step or wait, and the step that contains it, if any.
    bool is_recorded;
    const struct step *parent;
    // Whether this attempt has reached the name, and whether it can't use it again.
    bool is_reached;
    bool is_used;
    // Whether a try that must not be repeated has begun and not ended.
    bool is_open_once;
    unsigned failed_tries;
    uint64_t next_try_ms;
    // Its text is NULL unless the step has failed for good.
    struct jobq_answer failure;
    // Whether a step or wait with the same parent was first begun after the failure.
    bool is_followed;
    // The answer of jobq_patched, if the name is that of a patch.
    enum { PATCH_UNKNOWN, PATCH_TAKEN, PATCH_SKIPPED } patch;
    // When the wait with this name expires, once it has begun; JOBQ_NO_TIMEOUT if it never does.
    bool has_deadline;
    uint64_t deadline_ms;
    // The place of the wait in the order in which waits ended, and whether its deadline ended it.
    unsigned turn;
    bool has_expired;
    // The outcome that the test has supplied for the wait with this name, if any: JSON text, or NULL for a timeout.
    bool has_signal_outcome;
    char *signal;
} steps[MAX_STEPS];

enum relation { UNRELATED, UNCOMMITTED, COMMITTED, PARENT };

// The other jobs, in the order in which they became known.
static struct other_job {
    struct jobq_finished_job outcome;
    bool finished;
    enum relation relation;
    const struct step *owner;  // NULL if no step enqueued it
    struct other_job *next;
} *other_jobs;

static unsigned attempts;
static unsigned enqueued;
static unsigned enqueued_in_attempt;
static unsigned turns;
// The answer of the attempt. stop sets it and jumps back to fake_attempt.
static struct jobq_answer answer;
static jmp_buf stopped;

static char *copy(const char *text) {
    return text ? text_copy(text, strlen(text)) : NULL;
}

static _Noreturn void stop(struct jobq_answer reason) {
    answer = reason;
    longjmp(stopped, 1);
}

static void crash_at(const char *wanted, const char *step) {
    if (!wanted || strcmp(wanted, step) != 0)
        return;
    fake.crash_after = fake.crash_in = NULL;
    stop(jobq_retry("the attempt crashed, as the test asked for"));
}

// Commits or drops the uncommitted jobs of a step or, with NULL, those of the attempt.
static void settle(const struct step *owner, enum relation relation) {
    for (struct other_job *job = other_jobs; job; job = job->next) {
        if (job->relation == UNCOMMITTED && job->owner == owner) {
            job->relation = relation;
            fake.follow_ups += relation == COMMITTED;
        }
    }
}

// Returns a step or wait directly inside `parent` that this attempt hasn't reached, or NULL.
static const struct step *unreached(const struct step *parent) {
    for (const struct step *step = steps; step < steps + MAX_STEPS; step++) {
        if (step->is_recorded && step->parent == parent && !step->is_reached)
            return step;
    }
    return NULL;
}

static void check_history(const struct step *parent) {
    const struct step *missed = unreached(parent);
    if (missed)
        stop(jobq_retry("the replay has left its history: it didn't reach `%s`, which an earlier attempt recorded; "
                        "restore the old code, or guard the change with jobq_patched", missed->name));
}

void fake_reset(void) {
    fake = (struct fake){0};
    memset(steps, 0, sizeof steps);
    other_jobs = NULL;
    attempts = enqueued = turns = 0;
}

struct jobq_answer fake_attempt(const char *payload) {
    for (struct step *step = steps; step < steps + MAX_STEPS; step++) {
        step->is_reached = false;
        step->is_used = false;
        settle(step, UNRELATED);
    }
    attempts++;
    enqueued_in_attempt = 0;
    fake.waiting_for = NULL;
    struct jobq_job job = {"0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10", "test", payload, attempts, MAX_ATTEMPTS};
    if (!setjmp(stopped)) {
        answer = step_run_handler(&job);
        if (answer.kind == JOBQ_DONE)
            check_history(NULL);
    }
    settle(NULL, answer.kind == JOBQ_DONE ? COMMITTED : UNRELATED);
    if (answer.kind == JOBQ_SNOOZE && !fake.waiting_for)
        fake.now_ms += answer.after_ms;
    return answer;
}

void jobq_log(enum jobq_level level, const char *format, ...) {
    (void)level;
    va_list args;
    va_start(args, format);
    vsnprintf(fake.logged, sizeof fake.logged, format, args);
    va_end(args);
}

uint64_t jobq_now_ms(void) { return fake.now_ms; }
uint64_t jobq_enqueued_at_ms(void) { return fake.now_ms; }
uint64_t jobq_scheduled_at_ms(void) { return fake.now_ms; }
uint64_t jobq_started_at_ms(void) { return fake.now_ms; }
uint64_t jobq_timeout_ms(void) { return 30000; }
uint64_t jobq_remaining_ms(void) { return 30000; }
uint64_t jobq_memory_limit(void) { return 128 << 20; }
uint64_t jobq_fuel_limit(void) { return UINT64_MAX; }
bool jobq_is_cancelled(void) { return fake.cancelled; }

void jobq_progress(uint8_t percent, const char *message) {
    (void)percent, (void)message;
}

static bool fits(const struct fake_exchange *exchange, const struct jobq_request *request) {
    char *line = jobq_print("%s %s", request->method, request->url);
    const char *body = exchange->body;
    bool same = strcmp(line, exchange->request) == 0 &&
                (!body || (strlen(body) == request->body_length && memcmp(body, request->body, request->body_length) == 0));
    free(line);
    return same;
}

bool jobq_http_send(const struct jobq_request *request, struct jobq_response *response, struct jobq_answer *failure) {
    fake.requests++;
    struct fake_exchange *exchange = fake.exchanges;
    while (exchange && exchange->request && !fits(exchange, request))
        exchange++;
    if (!exchange || !exchange->request) {
        *failure = jobq_fatal("the test has no exchange left for %s %s with the body `%.*s`", request->method, request->url,
                              (int)request->body_length, request->body ? request->body : "");
        return false;
    }
    if (exchange->status == 0) {
        *failure = jobq_retry("%s: failed to connect", text_request(request));
        exchange->request = "used";
        return false;
    }
    const char *body = exchange->response ? exchange->response : "";
    size_t count = text_count(exchange->headers);
    *response = (struct jobq_response){
        .status = exchange->status,
        .headers = text_headers(count),
        .body = text_copy(body, strlen(body)),
        .body_length = strlen(body),
        .url = text_copy(request->url, strlen(request->url)),
    };
    for (size_t i = 0; i < count; i++) {
        response->headers[i].name = jobq_print("%s", exchange->headers[i].name);
        response->headers[i].value = jobq_print("%s", exchange->headers[i].value);
    }
    exchange->request = "used";
    return true;
}

static struct step *find(const char *name) {
    struct step *step = steps;
    while (step->name && strcmp(step->name, name) != 0)
        step++;
    if (!step->name)
        step->name = jobq_print("%s", name);
    return step;
}

static _Noreturn void refuse(const char *name, const char *why) {
    stop(jobq_fatal("`%s` was refused: %s", name, why));
}

static _Noreturn void refuse_duplicate(const char *name) {
    refuse(name, "this attempt has already used that name; give each step and wait its own");
}

static struct step *reach(const char *name) {
    if (strlen(name) == 0 || strlen(name) > JOBQ_MAX_NAME)
        refuse(name, jobq_print("its name must have 1 to %d bytes", JOBQ_MAX_NAME));
    struct step *step = find(name);
    if (step->is_used)
        refuse_duplicate(name);
    step->is_reached = true;
    return step;
}

static void record(struct step *step, const struct step *parent) {
    if (step->is_recorded)
        return;
    step->is_recorded = true;
    step->parent = parent;
    for (struct step *sibling = steps; sibling < steps + MAX_STEPS; sibling++) {
        if (sibling->failure.text && sibling->parent == parent)
            sibling->is_followed = true;
    }
}

static struct jobq_answer outcome_of(const struct step *step) {
    if (step->value)
        return jobq_done("%s", step->value);
    struct jobq_answer failure = step->failure;
    failure.text = copy(failure.text);
    return failure;
}

enum host_step_state host_step_begin(const char *name, const char *parent, bool once, struct jobq_answer *outcome) {
    struct step *step = reach(name);
    const struct step *outer = parent ? find(parent) : NULL;
    if (outer && outer->is_open_once)
        refuse(name, "a step that runs only once can't contain steps");
    if (step->value || step->failure.text) {
        step->is_used = true;
        *outcome = outcome_of(step);
        return HOST_STEP_ENDED;
    }
    check_history(outer);
    record(step, outer);
    if (fake.now_ms < step->next_try_ms)
        return HOST_STEP_BACKOFF;
    if (once && step->is_open_once)
        stop(jobq_fatal("step `%s` was interrupted in an earlier attempt, may have had its effects, and must not be "
                        "repeated; if it had none, `jobq retry ID --from %s` runs it again", name, name));
    step->is_open_once = once;
    step->is_used = true;
    return HOST_STEP_OPEN;
}

void host_step_finish(const char *name, const char *value) {
    struct step *step = find(name);
    check_history(step);
    crash_at(fake.crash_in, name);
    if (strlen(value) > MAX_STEP_VALUE)
        refuse(name, jobq_print("it would store more than %d bytes", MAX_STEP_VALUE));
    step->value = copy(value);
    settle(step, COMMITTED);
    crash_at(fake.crash_after, name);
}

static uint64_t delay_of(const struct jobq_answer *failure) {
    if (failure->kind == JOBQ_RETRY)
        return BACKOFF_MS;
    if (failure->kind == JOBQ_SNOOZE && failure->after_ms < MIN_SNOOZE_MS)
        return MIN_SNOOZE_MS;
    return failure->after_ms;
}

bool host_step_fail(const char *name, const struct jobq_answer *failure, uint32_t tries, struct jobq_answer *outcome) {
    struct step *step = find(name);
    settle(step, UNRELATED);
    step->is_open_once = false;
    if (failure->kind != JOBQ_SNOOZE)
        step->failed_tries++;
    bool is_fatal = failure->kind == JOBQ_FATAL || failure->kind == JOBQ_STEP_FAILED;
    bool has_tries_left = failure->kind == JOBQ_SNOOZE || step->failed_tries < (tries ? tries : MAX_ATTEMPTS);
    if (!is_fatal && has_tries_left) {
        step->next_try_ms = fake.now_ms + delay_of(failure);
        step->is_used = false;
        return false;
    }
    step->failure = (struct jobq_answer){
        .kind = JOBQ_STEP_FAILED,
        .text = jobq_print("%.*s", MAX_STEP_MESSAGE, failure->text),
        .code = failure->code,
        .status = failure->status,
    };
    *outcome = outcome_of(step);
    return true;
}

void host_await_backoff(const char *name) {
    const struct step *step = find(name);
    if (fake.now_ms < step->next_try_ms)
        stop(jobq_snooze(step->next_try_ms - fake.now_ms));
    // A step that contains steps is never tried twice in one attempt.
    for (const struct step *inner = steps; inner < steps + MAX_STEPS; inner++) {
        if (inner->parent == step)
            stop(jobq_snooze(MIN_SNOOZE_MS));
    }
}

void fake_retry_job(void) {
    for (struct step *step = steps; step < steps + MAX_STEPS; step++) {
        if (step->failure.text && !step->is_followed) {
            step->failure.text = NULL;
            step->failed_tries = 0;
        }
    }
}

bool host_patched(const char *id, const char *parent) {
    char *name = jobq_print("patch:%s", id);
    struct step *step = find(name);
    free(name);
    if (step->patch == PATCH_UNKNOWN)
        step->patch = unreached(parent ? find(parent) : NULL) ? PATCH_SKIPPED : PATCH_TAKEN;
    return step->patch == PATCH_TAKEN;
}

_Noreturn void host_abort(const char *message) {
    stop(jobq_fatal("%s", message));
}

static struct other_job *find_job(const char *id) {
    struct other_job **link = &other_jobs;
    while (*link && strcmp((*link)->outcome.id, id) != 0)
        link = &(*link)->next;
    if (!*link) {
        if (!(*link = calloc(1, sizeof **link)))
            abort();
        (*link)->outcome.id = copy(id);
    }
    return *link;
}

char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error) {
    (void)job_type, (void)payload, (void)options, (void)error;
    if (enqueued_in_attempt++ == MAX_FOLLOW_UPS)
        stop(jobq_fatal("one attempt may enqueue at most %d follow-up jobs; let several jobs enqueue a part each",
                        MAX_FOLLOW_UPS));
    char *id = jobq_print("0193a5c2-7f3b-7c1e-a000-%012u", ++enqueued);
    struct other_job *job = find_job(id);
    job->relation = UNCOMMITTED;
    job->owner = step ? find(step) : NULL;
    return id;
}

const char *fake_follow_up_id(unsigned index) {
    for (const struct other_job *job = other_jobs; job; job = job->next) {
        if (job->relation == COMMITTED && index-- == 0)
            return job->outcome.id;
    }
    return NULL;
}

void fake_add_parent(const char *id) {
    find_job(id)->relation = PARENT;
}

void fake_finish_job(const char *id, enum jobq_final_status status, const char *text) {
    assert(id && "there is no such job");
    struct other_job *job = find_job(id);
    if (job->finished)
        return;
    job->finished = true;
    job->outcome.status = status;
    if (status == JOBQ_COMPLETED && text && strcmp(text, "null") == 0)
        return;
    *(status == JOBQ_COMPLETED ? &job->outcome.result : &job->outcome.error) = copy(text);
}

static void set_signal_outcome(const char *name, const char *value) {
    struct step *step = find(name);
    if (step->has_signal_outcome)
        return;
    step->has_signal_outcome = true;
    step->signal = copy(value);
}

void fake_send_signal(const char *name, const char *value) {
    set_signal_outcome(name, value ? value : "null");
}

void fake_time_out(const char *name) {
    set_signal_outcome(name, NULL);
}

// Returns NULL if the job can be awaited.
static char *why_not_awaitable(const struct other_job *job) {
    const char *id = job->outcome.id;
    if (job->relation == PARENT || (job->relation == COMMITTED && job->owner))
        return NULL;
    if (job->relation == UNCOMMITTED)
        return jobq_print("job `%s` isn't committed yet; enqueue it inside a step, and wait for it after that step "
                          "has finished", id);
    return jobq_print("job `%s` is not a child or a dependency of this job", id);
}

static void check_waits(const struct jobq_wait *waits, size_t count) {
    size_t jobs = 0;
    for (const struct jobq_wait *wait = waits; wait < waits + count; wait++) {
        reach(wait->name);
        for (const struct jobq_wait *earlier = waits; earlier < wait; earlier++) {
            if (strcmp(earlier->name, wait->name) == 0)
                refuse_duplicate(wait->name);
        }
        if (wait->kind != JOBQ_WAIT_JOBS)
            continue;
        jobs += wait->count;
        if (jobs > MAX_AWAITED_JOBS) {
            char *why = jobq_print("can't wait for %zu jobs at once; split them into waits of %d", jobs, MAX_AWAITED_JOBS);
            refuse(wait->name, why);
        }
        for (size_t i = 0; i < wait->count; i++) {
            char *why = why_not_awaitable(find_job(wait->ids[i]));
            if (why)
                refuse(wait->name, why);
        }
    }
}

// What a wait is for, which is the value of its step. Outcomes never change, so they needn't be stored.
static char *subject_of(const struct jobq_wait *wait) {
    if (wait->kind != JOBQ_WAIT_JOBS)
        return copy(wait->kind == JOBQ_WAIT_SLEEP ? "sleep" : "wait for a signal");
    char *subject = copy("wait for the jobs");
    for (size_t i = 0; i < wait->count; i++) {
        char *longer = jobq_print("%s %s", subject, wait->ids[i]);
        free(subject);
        subject = longer;
    }
    return subject;
}

// Returns the wait that earlier attempts have ended first, or NULL.
static const struct jobq_wait *first_stored(const struct jobq_wait *waits, size_t count) {
    const struct jobq_wait *first = NULL;
    for (const struct jobq_wait *wait = waits; wait < waits + count; wait++) {
        const struct step *step = find(wait->name);
        if (step->value && (!first || step->turn < find(first->name)->turn))
            first = wait;
    }
    return first;
}

// Returns when a wait expires. That counts from the first call.
static uint64_t deadline_of(const struct jobq_wait *wait) {
    struct step *step = find(wait->name);
    bool is_endless = wait->kind == JOBQ_WAIT_JOBS || wait->ms >= JOBQ_NO_TIMEOUT - fake.now_ms;
    if (step->has_signal_outcome && !step->signal) {
        assert(!is_endless && "a wait without a timeout can't time out");
        return fake.now_ms;
    }
    if (!step->has_deadline)
        step->deadline_ms = is_endless ? JOBQ_NO_TIMEOUT : fake.now_ms + wait->ms;
    step->has_deadline = true;
    return step->deadline_ms;
}

// Whether the signal has arrived, or the jobs have finished.
static bool has_happened(const struct jobq_wait *wait) {
    if (wait->kind != JOBQ_WAIT_JOBS)
        return wait->kind == JOBQ_WAIT_SIGNAL && find(wait->name)->signal;
    for (size_t i = 0; i < wait->count; i++) {
        if (!find_job(wait->ids[i])->finished)
            return false;
    }
    return true;
}

// Begins the waits, and returns the first that is over. If none is, ends the attempt.
static const struct jobq_wait *first_over(const struct jobq_wait *waits, size_t count) {
    const struct jobq_wait *earliest = waits;
    for (const struct jobq_wait *wait = waits; wait < waits + count; wait++) {
        record(find(wait->name), NULL);
        if (deadline_of(wait) < deadline_of(earliest))
            earliest = wait;
    }
    for (const struct jobq_wait *wait = waits; wait < waits + count; wait++) {
        if (has_happened(wait))
            return wait;
    }
    uint64_t deadline_ms = deadline_of(earliest);
    if (deadline_ms <= fake.now_ms)
        return earliest;
    for (const struct jobq_wait *wait = waits; wait < waits + count && !fake.waiting_for; wait++) {
        if (wait->kind != JOBQ_WAIT_SLEEP)
            fake.waiting_for = find(wait->name)->name;
    }
    stop(jobq_snooze(deadline_ms == JOBQ_NO_TIMEOUT ? MAX_SNOOZE_MS : deadline_ms - fake.now_ms));
}

static void end_wait(const struct jobq_wait *wait) {
    struct step *step = find(wait->name);
    crash_at(fake.crash_in, wait->name);
    step->value = subject_of(wait);
    step->turn = ++turns;
    step->has_expired = !has_happened(wait);
    crash_at(fake.crash_after, wait->name);
}

void host_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first) {
    check_waits(waits, count);
    const struct jobq_wait *wait = first_stored(waits, count);
    if (!wait) {
        check_history(NULL);
        wait = first_over(waits, count);
        end_wait(wait);
    }
    struct step *step = find(wait->name);
    step->is_used = true;
    char *subject = subject_of(wait);
    bool is_same = strcmp(step->value, subject) == 0;
    free(subject);
    if (!is_same)
        refuse(wait->name, "an earlier attempt used this name for a different step or wait");

    first->index = (size_t)(wait - waits);
    if (wait->kind == JOBQ_WAIT_SIGNAL)
        first->signal = (struct jobq_signal){step->has_expired ? NULL : copy(step->signal), step->has_expired};
    for (size_t i = 0; wait->kind == JOBQ_WAIT_JOBS && i < wait->count; i++) {
        const struct jobq_finished_job *job = &find_job(wait->ids[i])->outcome;
        wait->jobs[i] = (struct jobq_finished_job){copy(job->id), job->status, copy(job->result), copy(job->error)};
    }
}
