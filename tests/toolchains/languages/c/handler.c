// Does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps" | "swallow_sleep" | "failed_step" |
// "signal" | "signal_timeout" | "uncaught_timeout" | "children" | "foreign" | "caught_failure" | "rethrown_failure" |
// "caught_once" | "race", "type", "url", "id", "ms"}.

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

static struct jobq_answer steps(const struct jobq_job *job, const char *job_type) {
    struct jobq_answer failure;
    struct jobq_step at;
    if (!jobq_step_begin("at", &at, &failure))
        return failure;
    if (!at.value) {
        char *error;
        if (!jobq_enqueue(job_type, "{\"n\":1234}", NULL, &error))
            return jobq_fatal("%s", error);
        at.value = jobq_print("%u", job->attempt);
        if (!jobq_step_finish("at", at.value, &failure))
            return failure;
    }
    jobq_sleep("nap", 100);
    if (job->attempt == 1)
        return jobq_retry_after(0, "once more");
    return jobq_done("{\"at\": %s, \"key\": \"%s\"}", at.value, jobq_step_key(job, "at"));
}

static struct jobq_answer failed_step(const char *job_type) {
    struct jobq_answer failure;
    struct jobq_step doomed;
    if (!jobq_step_begin("doomed", &doomed, &failure))
        return failure;
    struct jobq_answer followed = follow(job_type);
    jobq_step_fail("doomed");
    return followed.kind == JOBQ_DONE ? jobq_done("{\"ignored\": true}") : followed;
}

static bool charge(const struct jobq_job *job, struct jobq_answer *failure) {
    struct jobq_step card;
    if (!jobq_step_begin("card", &card, failure))
        return false;
    if (job->attempt > 1)
        return jobq_step_finish("card", "true", failure);
    *failure = jobq_retry_after(0, "declined");
    jobq_step_fail_with("card", failure);
    return false;
}

static struct jobq_answer pay(const struct jobq_job *job, const char *deed) {
    struct jobq_answer declined;
    if (charge(job, &declined))
        return jobq_done("{\"paid\": true}");
    if (strcmp(deed, "caught_once") == 0 && job->attempt > 1)
        return declined;
    struct jobq_answer failure;
    struct jobq_step invoice;
    if (!jobq_step_begin("invoice", &invoice, &failure))
        return failure;
    if (!invoice.value && !jobq_step_finish("invoice", "true", &failure))
        return failure;
    jobq_sleep("nap", 100);
    if (strcmp(deed, "rethrown_failure") == 0)
        return declined;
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

static struct jobq_answer children(const char *job_type) {
    struct jobq_answer failure;
    struct jobq_step spawn;
    if (!jobq_step_begin("spawn", &spawn, &failure))
        return failure;
    if (!spawn.value) {
        char *error;
        char *good = jobq_enqueue(job_type, "{\"n\":21}", NULL, &error);
        char *bad = good ? jobq_enqueue(job_type, "{\"n\":-1}", NULL, &error) : NULL;
        if (!bad)
            return jobq_fatal("%s", error);
        spawn.value = jobq_print("%s %s", good, bad);
        if (!jobq_step_finish("spawn", spawn.value, &failure))
            return failure;
    }
    const char *ids[2];
    ids[0] = strtok(spawn.value, " ");
    ids[1] = strtok(NULL, " ");
    struct jobq_finished_job jobs[2];
    if (!jobq_wait_for_jobs("children", ids, 2, jobs, &failure))
        return failure;
    return jobq_done("{\"jobs\": [%s, %s]}", describe(&jobs[0]), describe(&jobs[1]));
}

static struct jobq_answer foreign(const char *id) {
    struct jobq_answer failure;
    struct jobq_finished_job job;
    if (!jobq_wait_for_jobs("foreign", &id, 1, &job, &failure))
        return failure;
    return jobq_done("{\"jobs\": [%s]}", describe(&job));
}

struct jobq_answer handle(const struct jobq_job *job) {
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
    if (strcmp(what, "caught_failure") == 0 || strcmp(what, "rethrown_failure") == 0 || strcmp(what, "caught_once") == 0)
        return pay(job, what);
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
