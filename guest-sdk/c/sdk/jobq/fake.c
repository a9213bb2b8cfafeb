#include "fake.h"

#include "host.h"
#include "text.h"

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAX_STEPS 100

struct fake fake;

static struct step {
    const char *name;
    char *value;
    unsigned interrupted;
    bool begun;
    unsigned uncommitted_jobs;
} steps[MAX_STEPS];

static unsigned attempts;
// Enqueued outside steps in this attempt.
static unsigned uncommitted_jobs;
// The answer of the attempt. stop sets it and jumps back to fake_attempt.
static struct jobq_answer answer;
static jmp_buf stopped;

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

void fake_reset(void) {
    fake = (struct fake){0};
    memset(steps, 0, sizeof steps);
    attempts = 0;
}

struct jobq_answer fake_attempt(const char *payload) {
    for (struct step *step = steps; step < steps + MAX_STEPS; step++)
        step->begun = false;
    attempts++;
    uncommitted_jobs = 0;
    struct jobq_job job = {"0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10", "test", payload, attempts, 3};
    if (!setjmp(stopped))
        answer = step_run_handler(&job);
    if (answer.kind == JOBQ_DONE)
        fake.follow_ups += uncommitted_jobs;
    if (answer.kind == JOBQ_SNOOZE)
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

bool host_step_begin(const char *name, struct jobq_step *step, struct jobq_answer *failure) {
    struct step *known = find(name);
    if (known->begun) {
        *failure = jobq_fatal("step `%s` was begun twice in this attempt; give each its own name", name);
        return false;
    }
    known->begun = true;
    known->uncommitted_jobs = 0;
    *step = (struct jobq_step){.interrupted = known->value ? 0 : known->interrupted++};
    if (known->value) {
        step->length = strlen(known->value);
        step->value = text_copy(known->value, step->length);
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
    step->value = text_copy(value, strlen(value));
    step->interrupted = 0;
    fake.follow_ups += step->uncommitted_jobs;
    crash_at(fake.crash_after, name);
    return true;
}

bool host_step_forget(const char *name, struct jobq_answer *failure) {
    (void)failure;
    struct step *step = find(name);
    *step = (struct step){.name = step->name};
    return true;
}

void jobq_sleep(const char *name, uint64_t milliseconds) {
    struct jobq_answer failure;
    struct jobq_step step;
    if (!host_step_begin(name, &step, &failure))
        stop(failure);
    if (!step.value) {
        step.value = jobq_print("%llu", (unsigned long long)(fake.now_ms + milliseconds));
        host_step_finish(name, step.value, &failure);
    }
    uint64_t until = strtoull(step.value, NULL, 10);
    free(step.value);
    if (until > fake.now_ms)
        stop(jobq_snooze(until - fake.now_ms));
}

char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error) {
    (void)payload, (void)options, (void)error;
    if (step)
        find(step)->uncommitted_jobs++;
    else
        uncommitted_jobs++;
    return jobq_print("follow-up `%s`", job_type);
}
