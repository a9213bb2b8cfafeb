// Calls the C SDK as the cases in the .ndjson files ask. The payload's member `do` names one of the functions below.

#include "jobq/jobq.h"

#include <stdlib.h>
#include <string.h>

#define MAX_TEXT 256

static const char *payload;

// Returns a member of the payload, or "" if it is absent.
static char *text(const char *key) {
    char value[MAX_TEXT] = "";
    json_string(payload, key, value, sizeof value);
    return jobq_print("%s", value);
}

// Returns a member of the payload, or 0 if it is absent.
static unsigned number(const char *key) {
    int64_t value = 0;
    json_integer(payload, key, &value);
    return (unsigned)value;
}

static bool is(const char *key, const char *value) {
    return strcmp(text(key), value) == 0;
}

// Checks a response with the `status`, the `body` and the headers of the payload.
static struct jobq_answer check(void) {
    const char *names[] = {"retry-after", "date", "location"};
    struct jobq_header headers[4] = {0};
    size_t count = 0;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!is(names[i], ""))
            headers[count++] = (struct jobq_header){names[i], text(names[i])};
    }

    char *body = text("body");
    struct jobq_request request = {.method = "POST", .url = "https://user@api.example.com/charges?key=1"};
    struct jobq_response response = {.status = number("status"), .headers = headers, .body = body, .body_length = strlen(body)};
    struct jobq_answer failure;
    if (!jobq_http_check(&request, &response, &failure))
        return failure;
    return jobq_done("true");
}

// Sends a request to the `url`.
static struct jobq_answer send(void) {
    struct jobq_request request = {.method = "POST", .url = text("url")};
    struct jobq_response response;
    struct jobq_answer failure;
    if (!jobq_http_send(&request, &response, &failure))
        return failure;
    return jobq_done("true");
}

static unsigned runs;

// Fails as `error` says, until it has run more than `failures` times.
static struct jobq_answer send_parcel(void *data) {
    (void)data;
    runs++;
    if (runs > number("failures"))
        return jobq_done("shipped");
    if (is("error", "busy"))
        return jobq_retry_after(0, "busy");
    if (is("error", "down"))
        return jobq_retry("down");
    if (is("error", "closed"))
        return jobq_snooze(5000);
    if (is("error", "response"))
        return check();
    struct jobq_answer full = jobq_fatal("full");
    full.code = 28;
    return full;
}

// Runs the step `ship` with the options `tries` and `once`.
static struct jobq_answer ship(void *data) {
    struct jobq_step_options options = {.tries = number("tries"), .once = number("once")};
    return jobq_step("ship", &options, send_parcel, data);
}

static struct jobq_answer refund(void *data) {
    (void)data;
    return jobq_done("true");
}

// Returns how often the step `ship` ran, and what the handler got from it. A failure leads to the step `refund`.
static struct jobq_answer report(void) {
    struct jobq_answer shipped = ship(NULL);
    if (shipped.kind == JOBQ_DONE)
        return jobq_done("{\"runs\": %u, \"value\": \"%s\"}", runs, shipped.text);
    jobq_step("refund", NULL, refund, NULL);
    return jobq_done("{\"runs\": %u, \"step\": \"%s\", \"text\": \"%s\", \"code\": %d, \"status\": %u}", runs, shipped.step,
                     shipped.text, shipped.code, shipped.status);
}

static struct jobq_answer nap(void *data) {
    (void)data;
    jobq_sleep("grace", 86400000);
    return jobq_done("true");
}

static struct jobq_answer approve(void) {
    struct jobq_answer failure;
    struct jobq_signal signal;
    if (!jobq_wait_for_signal("go", 1000, &signal, &failure))
        return failure;
    return jobq_done("%s", signal.value);
}

static struct jobq_answer enqueue_in_and_at(void) {
    char *error;
    char *id = jobq_enqueue("child", NULL, &(struct jobq_job_options){.in_ms = 1, .at_ms = 1}, &error);
    return id ? jobq_done("true") : jobq_fatal("%s", error);
}

// Enqueues a child, and returns its id.
static struct jobq_answer spawn(void *data) {
    (void)data;
    char *error;
    char *id = jobq_enqueue("child", NULL, NULL, &error);
    return id ? jobq_done("%s", id) : jobq_fatal("%s", error);
}

static char *describe(const struct jobq_finished_job *job) {
    const char *statuses[] = {[JOBQ_COMPLETED] = "completed", [JOBQ_DEAD] = "dead", [JOBQ_CANCELLED] = "cancelled"};
    return jobq_print("\"%s: %s\"", statuses[job->status], job->result ? job->result : job->error);
}

// Waits for two children. Each is enqueued in a step, unless `second` is "outside".
static struct jobq_answer join(void) {
    const char *ids[2];
    ids[0] = jobq_step("first", NULL, spawn, NULL).text;
    ids[1] = is("second", "outside") ? spawn(NULL).text : jobq_step("second", NULL, spawn, NULL).text;
    struct jobq_finished_job jobs[2];
    jobq_wait_for_jobs("join", ids, 2, jobs);
    return jobq_done("[%s, %s]", describe(&jobs[0]), describe(&jobs[1]));
}

// Races the first `waits` of a sleep of `ms`, a child and a signal.
static struct jobq_answer race(void) {
    const char *id = jobq_step("spawn", NULL, spawn, NULL).text;
    struct jobq_finished_job job;
    const struct jobq_wait waits[] = {
        {.kind = JOBQ_WAIT_SLEEP, .name = "deadline", .ms = number("ms")},
        {.kind = JOBQ_WAIT_JOBS, .name = "child", .ids = &id, .count = 1, .jobs = &job},
        {.kind = JOBQ_WAIT_SIGNAL, .name = "go", .ms = 60000},
    };
    struct jobq_first_wait first;
    struct jobq_answer failure;
    if (!jobq_wait_for_first(waits, number("waits"), &first, &failure))
        return failure;
    const char *values[] = {"null", first.index == 1 ? job.result : NULL, first.signal.value};
    return jobq_done("{\"%s\": %s}", waits[first.index].name, values[first.index]);
}

struct jobq_answer handle(const struct jobq_job *job) {
    payload = job->payload;
    if (is("do", "check"))
        return check();
    if (is("do", "send"))
        return send();
    if (is("do", "ship"))
        return ship(NULL);
    if (is("do", "ship in a step"))
        return jobq_step("deliver", NULL, ship, NULL);
    if (is("do", "report"))
        return report();
    if (is("do", "nap"))
        return nap(NULL);
    if (is("do", "nap in a step"))
        return jobq_step("mail", NULL, nap, NULL);
    if (is("do", "approve"))
        return approve();
    if (is("do", "enqueue in and at"))
        return enqueue_in_and_at();
    if (is("do", "join"))
        return join();
    if (is("do", "race"))
        return race();
    return jobq_fatal("`do` names no function");
}
