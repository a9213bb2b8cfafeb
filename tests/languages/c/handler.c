// Does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps" | "swallow_sleep" | "failed_step",
// "type", "url"}.

#include "jobq/jobq.h"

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

struct jobq_answer handle(const struct jobq_job *job) {
    char what[16] = "", type[80] = "", url[200] = "";
    json_string(job->payload, "do", what, sizeof what);
    json_string(job->payload, "type", type, sizeof type);
    json_string(job->payload, "url", url, sizeof url);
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
    return jobq_fatal("no such deed");
}
