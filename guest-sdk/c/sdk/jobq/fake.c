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
#define MAX_AWAITED_JOBS 10000
#define MAX_FOLLOW_UPS 10000
// The snooze of a wait without a timeout.
#define MAX_SNOOZE_MS (366ULL * 24 * 60 * 60 * 1000)

struct fake fake;

static struct step {
    const char *name;
    char *value;
    unsigned interrupted;
    bool begun;
    // Its message is NULL unless the step has failed, and its caught_by until the handler has moved past that.
    struct host_failure failure;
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

void fake_reset(void) {
    fake = (struct fake){0};
    memset(steps, 0, sizeof steps);
    other_jobs = NULL;
    attempts = enqueued = turns = 0;
}

struct jobq_answer fake_attempt(const char *payload) {
    for (struct step *step = steps; step < steps + MAX_STEPS; step++) {
        step->begun = false;
        if (!step->failure.caught_by)
            step->failure = (struct host_failure){0};
        settle(step, UNRELATED);
    }
    attempts++;
    enqueued_in_attempt = 0;
    fake.waiting_for = NULL;
    struct jobq_job job = {"0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10", "test", payload, attempts, 3};
    if (!setjmp(stopped))
        answer = step_run_handler(&job);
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

// Records that the handler has moved past the failures of this attempt, to this step or wait.
static void catch_failures(const char *caught_by) {
    for (struct step *step = steps; step < steps + MAX_STEPS; step++) {
        if (step->failure.message && !step->failure.caught_by)
            step->failure.caught_by = copy(caught_by);
    }
}

static bool used_twice(const char *name, struct jobq_answer *failure) {
    *failure = jobq_fatal("step `%s` was used twice in this attempt; give each its own name", name);
    return false;
}

bool host_step_begin(const char *name, struct jobq_step *step, struct host_failure *caught, struct jobq_answer *failure) {
    struct step *known = find(name);
    if (known->begun)
        return used_twice(name, failure);
    known->begun = true;
    if (known->value) {
        step->length = strlen(known->value);
        step->value = text_copy(known->value, step->length);
    } else if (known->failure.caught_by) {
        step->failed = true;
        caught->message = copy(known->failure.message);
        caught->details = copy(known->failure.details);
        caught->caught_by = copy(known->failure.caught_by);
    } else {
        step->interrupted = known->interrupted++;
        known->failure = (struct host_failure){0};
        catch_failures(name);
    }
    return true;
}

bool host_step_finish(const char *name, const char *value, struct jobq_answer *failure) {
    struct step *step = find(name);
    crash_at(fake.crash_in, name);
    if (!step->begun) {
        *failure = jobq_fatal("step `%s` was refused: it was not begun", name);
        return false;
    }
    if (strlen(value) > MAX_STEP_VALUE) {
        *failure = jobq_fatal("step `%s` would store more than %d bytes", name, MAX_STEP_VALUE);
        return false;
    }
    step->value = copy(value);
    step->interrupted = 0;
    settle(step, COMMITTED);
    crash_at(fake.crash_after, name);
    return true;
}

bool host_step_fail(const char *name, const char *message, const char *details, struct jobq_answer *failure) {
    (void)failure;
    struct step *step = find(name);
    step->failure = (struct host_failure){.message = copy(message), .details = copy(details)};
    settle(step, UNRELATED);
    return true;
}

bool host_step_retry(const char *name, struct jobq_answer *failure) {
    (void)failure;
    find(name)->failure = (struct host_failure){0};
    return true;
}

bool host_step_forget(const char *name, struct jobq_answer *failure) {
    (void)failure;
    struct step *step = find(name);
    *step = (struct step){.name = step->name, .has_signal_outcome = step->has_signal_outcome, .signal = step->signal};
    settle(step, UNRELATED);
    return true;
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

static bool refuse(const char *name, char *why, struct jobq_answer *failure) {
    *failure = jobq_fatal("step `%s` was refused: %s", name, why);
    free(why);
    return false;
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

static bool check_waits(const struct jobq_wait *waits, size_t count, struct jobq_answer *failure) {
    size_t jobs = 0;
    for (const struct jobq_wait *wait = waits; wait < waits + count; wait++) {
        if (find(wait->name)->begun)
            return used_twice(wait->name, failure);
        for (const struct jobq_wait *earlier = waits; earlier < wait; earlier++) {
            if (strcmp(earlier->name, wait->name) == 0)
                return used_twice(wait->name, failure);
        }
        if (wait->kind != JOBQ_WAIT_JOBS)
            continue;
        jobs += wait->count;
        if (jobs > MAX_AWAITED_JOBS) {
            char *why = jobq_print("can't wait for %zu jobs at once; split them into waits of %d", jobs, MAX_AWAITED_JOBS);
            return refuse(wait->name, why, failure);
        }
        for (size_t i = 0; i < wait->count; i++) {
            char *why = why_not_awaitable(find_job(wait->ids[i]));
            if (why)
                return refuse(wait->name, why, failure);
        }
    }
    return true;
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

bool host_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first,
                         struct jobq_answer *failure) {
    if (!check_waits(waits, count, failure))
        return false;
    const struct jobq_wait *wait = first_stored(waits, count);
    if (!wait) {
        catch_failures(waits[0].name);
        wait = first_over(waits, count);
        end_wait(wait);
    }
    struct step *step = find(wait->name);
    step->begun = true;
    char *subject = subject_of(wait);
    bool is_same = strcmp(step->value, subject) == 0;
    free(subject);
    if (!is_same)
        return refuse(wait->name, copy("an earlier attempt used this name for a different step or wait"), failure);

    first->index = (size_t)(wait - waits);
    if (wait->kind == JOBQ_WAIT_SIGNAL)
        first->signal = (struct jobq_signal){step->has_expired ? NULL : copy(step->signal), step->has_expired};
    for (size_t i = 0; wait->kind == JOBQ_WAIT_JOBS && i < wait->count; i++) {
        const struct jobq_finished_job *job = &find_job(wait->ids[i])->outcome;
        wait->jobs[i] = (struct jobq_finished_job){copy(job->id), job->status, copy(job->result), copy(job->error)};
    }
    return true;
}

void host_sleep(const char *name, uint64_t milliseconds) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_SLEEP, .name = name, .ms = milliseconds};
    struct jobq_first_wait first;
    struct jobq_answer failure;
    if (!host_wait_for_first(&wait, 1, &first, &failure))
        stop(failure);
}
