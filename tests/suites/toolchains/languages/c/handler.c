// Does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps" | "swallow_sleep" | "failed_step" |
// "signal" | "signal_timeout" | "uncaught_timeout" | "children" | "foreign" | "caught_failure" | "race" | "order",
// "type", "url", "id", "ms"}.

#include "jobq/jobq.h"
#include "jobq/text.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct jobq_answer follow(const char *job_type) {
    char *error;
    struct jobq_tag tags[] = {{"from", "\"c\""}, {NULL, NULL}};
    struct jobq_job_options options = {.timeout_ms = 20000, .tags = tags};
    char *id = jobq_enqueue(job_type, "{\"n\": 21}", &options, &error);
    return id ? jobq_done("{\"id\": \"%s\"}", id) : jobq_fatal("%s", error);
}

static struct jobq_answer fetch(const char *url) {
    struct jobq_answer failure;
    struct jobq_header headers[] = {{"content-type", "application/json"}, {NULL, NULL}};
    char *body = jobq_print("{\"from\": \"%s\"}", getenv("SENDER"));
    struct jobq_request request = {
        .method = "POST", .url = url, .headers = headers, .body = body, .body_length = strlen(body)};
    struct jobq_response response;
    if (!jobq_http_send(&request, &response, &failure) || !jobq_http_check(&request, &response, &failure))
        return failure;
    return jobq_done("{\"status\": %u, \"body\": %s, \"type\": \"%s\"}", response.status, response.body,
                     jobq_http_header(&response, "content-type"));
}

// The running attempt, for the work of steps.
static const struct jobq_job *current;

static struct jobq_answer note_attempt(void *job_type) {
    char *error;
    if (!jobq_enqueue(job_type, "{\"n\":1234}", NULL, &error))
        return jobq_fatal("%s", error);
    return jobq_done("%u", current->attempt);
}

static struct jobq_answer steps(const struct jobq_job *job, char *job_type) {
    struct jobq_answer at = jobq_step("at", NULL, note_attempt, job_type);
    if (at.kind != JOBQ_DONE)
        return at;
    jobq_sleep("nap", 100);
    if (job->attempt == 1)
        return jobq_retry_after(0, "once more");
    return jobq_done("{\"at\": %s, \"key\": \"%s\"}", at.text, jobq_step_key(job, "at"));
}

static struct jobq_answer follow_and_fail(void *job_type) {
    follow(job_type);
    return jobq_retry("doomed");
}

static struct jobq_answer failed_step(char *job_type) {
    jobq_step("doomed", NULL, follow_and_fail, job_type);
    return jobq_done("{\"ignored\": true}");
}

// Logs that the step with this name has run.
static struct jobq_answer act(void *name) {
    jobq_log(JOBQ_INFO, "ran %s", (char *)name);
    return jobq_done("true");
}

static struct jobq_answer charge(void *data) {
    (void)data;
    return current->attempt == 1 ? jobq_retry_after(0, "declined") : jobq_done("true");
}

static struct jobq_answer ship(void *url) {
    act("ship");
    return fetch(url);
}

static struct jobq_answer order(char *url) {
    const char *version = getenv("VERSION");
    bool is_renamed = strcmp(version, "renamed") == 0 || (strcmp(version, "patched") == 0 && jobq_patched("rename"));
    char *payment = is_renamed ? "pay" : "charge";
    jobq_step(payment, NULL, act, payment);
    struct jobq_answer failure;
    struct jobq_signal packed;
    if (!jobq_wait_for_signal("packed", JOBQ_NO_TIMEOUT, &packed, &failure))
        return failure;
    struct jobq_answer shipped = jobq_step("ship", &(struct jobq_step_options){.tries = 2}, ship, url);
    if (shipped.kind == JOBQ_STEP_FAILED && shipped.status == 503)
        jobq_step("refund", NULL, act, "refund");
    return shipped;
}

static struct jobq_answer pay(const struct jobq_job *job) {
    struct jobq_answer declined = jobq_step("card", &(struct jobq_step_options){.tries = 1}, charge, NULL);
    if (declined.kind == JOBQ_DONE)
        return jobq_done("{\"paid\": true}");
    jobq_step("invoice", NULL, act, "invoice");
    jobq_sleep("nap", 100);
    if (job->attempt == 1)
        return jobq_retry_after(0, "once more");
    return jobq_done("{\"caught\": \"%s\"}", declined.text);
}

static struct jobq_answer race(uint64_t deadline_ms) {
    struct jobq_answer failure;
    const struct jobq_wait waits[] = {
        {.kind = JOBQ_WAIT_SIGNAL, .name = "approve", .ms = JOBQ_NO_TIMEOUT},
        {.kind = JOBQ_WAIT_SIGNAL, .name = "reject", .ms = JOBQ_NO_TIMEOUT},
        {.kind = JOBQ_WAIT_SLEEP, .name = "deadline", .ms = deadline_ms},
    };
    struct jobq_first_wait first, second;
    if (!jobq_wait_for_first(waits, 3, &first, &failure))
        return failure;
    if (first.index == 1 && !jobq_wait_for_first(waits, 1, &second, &failure))
        return failure;
    const char *value = first.signal.value ? first.signal.value : "null";
    return jobq_done("{\"first\": \"%s\", \"value\": %s}", waits[first.index].name, value);
}

static struct jobq_answer await_signal(uint64_t timeout_ms, bool catches) {
    struct jobq_answer failure;
    struct jobq_signal signal;
    if (!jobq_wait_for_signal("go", timeout_ms, &signal, &failure))
        return signal.timed_out && catches ? jobq_done("{\"timed_out\": true}") : failure;
    return jobq_done("{\"signal\": %s}", signal.value);
}

static char *describe(const struct jobq_finished_job *job) {
    const char *statuses[] = {[JOBQ_COMPLETED] = "completed", [JOBQ_DEAD] = "dead", [JOBQ_CANCELLED] = "cancelled"};
    return jobq_print("{\"id\": \"%s\", \"status\": \"%s\", \"result\": %s, \"error\": %s}", job->id,
                      statuses[job->status], job->result ? job->result : "null",
                      job->error ? text_quote(job->error) : "null");
}

static struct jobq_answer spawn(void *job_type) {
    char *error;
    char *good = jobq_enqueue(job_type, "{\"n\":21}", NULL, &error);
    char *bad = good ? jobq_enqueue(job_type, "{\"n\":-1}", NULL, &error) : NULL;
    return bad ? jobq_done("%s %s", good, bad) : jobq_fatal("%s", error);
}

static struct jobq_answer children(char *job_type) {
    struct jobq_answer spawned = jobq_step("spawn", NULL, spawn, job_type);
    if (spawned.kind != JOBQ_DONE)
        return spawned;
    const char *ids[2];
    ids[0] = strtok(spawned.text, " ");
    ids[1] = strtok(NULL, " ");
    struct jobq_finished_job jobs[2];
    jobq_wait_for_jobs("children", ids, 2, jobs);
    return jobq_done("{\"jobs\": [%s, %s]}", describe(&jobs[0]), describe(&jobs[1]));
}

static struct jobq_answer foreign(const char *id) {
    struct jobq_finished_job job;
    jobq_wait_for_jobs("foreign", &id, 1, &job);
    return jobq_done("{\"jobs\": [%s]}", describe(&job));
}

struct jobq_answer handle(const struct jobq_job *job) {
    current = job;
    char what[24] = "", type[80] = "", url[200] = "", id[40] = "";
    json_string(job->payload, "do", what, sizeof what);
    json_string(job->payload, "type", type, sizeof type);
    json_string(job->payload, "url", url, sizeof url);
    json_string(job->payload, "id", id, sizeof id);
    int64_t ms = 0;
    json_integer(job->payload, "ms", &ms);
    if (strcmp(what, "panic") == 0)
        assert(!"hostile to the end");
    if (strcmp(what, "loop") == 0)
        for (volatile unsigned turns = 0;; turns++) {
        }
    if (strcmp(what, "hog") == 0)
        for (;;) {
            static char *volatile last;
            if (!(last = malloc(1 << 20)))
                return jobq_fatal("no memory is left");
            memset(last, 1, 1 << 20);
        }
    if (strcmp(what, "follow") == 0)
        return follow(type);
    if (strcmp(what, "print") == 0) {
        printf("no newline");
        return jobq_done("{}");
    }
    if (strcmp(what, "fetch") == 0)
        return fetch(url);
    if (strcmp(what, "steps") == 0)
        return steps(job, type);
    if (strcmp(what, "swallow_sleep") == 0) {
        jobq_sleep("grace", 30ULL * 24 * 60 * 60 * 1000);
        return jobq_done("{\"slept\": true}");
    }
    if (strcmp(what, "failed_step") == 0)
        return failed_step(type);
    if (strcmp(what, "caught_failure") == 0)
        return pay(job);
    if (strcmp(what, "order") == 0)
        return order(url);
    if (strcmp(what, "race") == 0)
        return race((uint64_t)ms);
    if (strcmp(what, "signal") == 0)
        return await_signal(JOBQ_NO_TIMEOUT, false);
    if (strcmp(what, "signal_timeout") == 0)
        return await_signal(100, true);
    if (strcmp(what, "uncaught_timeout") == 0)
        return await_signal(100, false);
    if (strcmp(what, "children") == 0)
        return children(type);
    if (strcmp(what, "foreign") == 0)
        return foreign(id);
    return jobq_fatal("no such deed");
}
