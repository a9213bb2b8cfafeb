// Connects handler.c to the bindings in gen/.

#include "../gen/job_handler.h"
#include "host.h"
#include "text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static char *to_text(job_handler_string_t string) {
    return text_copy(string.ptr, string.len);
}

static job_handler_string_t borrow(const char *text) {
    job_handler_string_t string = {(uint8_t *)text, strlen(text)};
    return string;
}

bool exports_jobq_handler_handler_handle(exports_jobq_handler_handler_job_t *from_host, job_handler_string_t *result,
                                         exports_jobq_handler_handler_job_error_t *error) {
    struct jobq_job job = {
        .id = to_text(from_host->id),
        .job_type = to_text(from_host->job_type),
        .payload = to_text(from_host->payload),
        .attempt = from_host->attempt,
        .max_attempts = from_host->max_attempts,
    };
    bool nul = strlen(job.payload) != from_host->payload.len;
    exports_jobq_handler_handler_job_free(from_host);

    struct jobq_answer answer = nul ? jobq_fatal("bad payload: it contains a NUL character") : step_run_handler(&job);
    free((char *)job.id);
    free((char *)job.job_type);
    free((char *)job.payload);
    // Nothing else writes out what `printf` has buffered: an instance doesn't exit.
    fflush(NULL);

    // The host frees the string.
    switch (answer.kind) {
    case JOBQ_DONE:
        *result = borrow(answer.text);
        return true;
    case JOBQ_RETRY:
        error->tag = JOBQ_HANDLER_TYPES_JOB_ERROR_RETRY;
        error->val.retry = borrow(answer.text);
        return false;
    case JOBQ_RETRY_AFTER:
        error->tag = JOBQ_HANDLER_TYPES_JOB_ERROR_RETRY_AFTER;
        error->val.retry_after.message = borrow(answer.text);
        error->val.retry_after.after_ms = answer.after_ms;
        return false;
    case JOBQ_FATAL:
    case JOBQ_STEP_FAILED:
        error->tag = JOBQ_HANDLER_TYPES_JOB_ERROR_FATAL;
        error->val.fatal = borrow(answer.text);
        return false;
    case JOBQ_SNOOZE:
        error->tag = JOBQ_HANDLER_TYPES_JOB_ERROR_SNOOZE;
        error->val.snooze = answer.after_ms;
        return false;
    }
    abort();
}

void jobq_log(enum jobq_level level, const char *format, ...) {
    va_list args;
    va_start(args, format);
    char *line = jobq_format(format, args);
    va_end(args);
    job_handler_string_t message = borrow(line);
    jobq_handler_log_write((jobq_handler_log_level_t)level, &message);
    free(line);
}

uint64_t jobq_remaining_ms(void) {
    return jobq_handler_context_remaining_ms();
}

bool jobq_is_cancelled(void) {
    return jobq_handler_context_is_cancelled();
}

void jobq_progress(uint8_t percent, const char *message) {
    job_handler_string_t text = borrow(message);
    jobq_handler_context_progress(percent, &text);
}

// Each append_… adds to the JSON text in *json, which it replaces.

static void append(char **json, const char *text) {
    char *longer = jobq_print("%s%s", *json, text);
    free(*json);
    *json = longer;
}

// Starts a member or an element.
static void append_comma(char **json) {
    if (!strchr("{[", (*json)[strlen(*json) - 1]))
        append(json, ",");
}

static void append_string(char **json, const char *text) {
    char *quoted = text_quote(text);
    append(json, quoted);
    free(quoted);
}

static void append_name(char **json, const char *name) {
    append_comma(json);
    append_string(json, name);
    append(json, ":");
}

static void append_text(char **json, const char *name, const char *text) {
    if (!text)
        return;
    append_name(json, name);
    append_string(json, text);
}

static void append_duration(char **json, const char *name, uint64_t milliseconds) {
    char *text = milliseconds ? jobq_print("%llums", (unsigned long long)milliseconds) : NULL;
    append_text(json, name, text);
    free(text);
}

static void append_ids(char **json, const char *name, const char *const *ids) {
    append_name(json, name);
    append(json, "[");
    for (; ids && *ids; ids++) {
        append_comma(json);
        append_string(json, *ids);
    }
    append(json, "]");
}

// The options that `new-job` has no field for, as a JSON object. The caller frees it.
static char *other_options(const struct jobq_job_options *options) {
    char *json = jobq_print("{\"replace\":%s,\"tags\":{", options->replace ? "true" : "false");
    for (const struct jobq_tag *tag = options->tags; tag && tag->name; tag++)
        append_text(&json, tag->name, tag->value ? tag->value : "");
    append(&json, "}");
    append_duration(&json, "timeout", options->timeout_ms);
    append_duration(&json, "max_wait", options->max_wait_ms);
    append_duration(&json, "unique_for", options->unique_for_ms);
    append_duration(&json, "start_within", options->start_within_ms);
    append_text(&json, "group", options->group);
    append_text(&json, "traceparent", options->traceparent);
    append_ids(&json, "after", options->after);
    append_ids(&json, "after_settled", options->after_settled);
    append(&json, "}");
    return json;
}

char *host_enqueue(const char *step, const char *job_type, const char *payload, const struct jobq_job_options *options,
                   char **error) {
    uint64_t now = jobq_now_ms();
    uint64_t delay_ms = options->at_ms > now ? options->at_ms - now : options->in_ms;
    jobq_handler_queue_new_job_t new_job = {
        .job_type = borrow(job_type),
        .payload = borrow(payload),
        .priority = {options->priority != NULL, options->priority ? *options->priority : 0},
        .delay_ms = {delay_ms != 0, delay_ms},
        .max_attempts = {options->max_attempts != 0, options->max_attempts},
        .unique_key = {options->key != NULL, borrow(options->key ? options->key : "")},
    };
    job_handler_string_t owner = borrow(step ? step : "");
    job_handler_string_t json = borrow(other_options(options));
    job_handler_string_t id;
    jobq_handler_queue_enqueue_error_t refusal;
    bool enqueued = jobq_handler_queue_enqueue_in(step ? &owner : NULL, &new_job, &json, &id, &refusal);
    free(json.ptr);
    if (enqueued) {
        char *text = to_text(id);
        job_handler_string_free(&id);
        return text;
    }
    *error = to_text(refusal.tag == JOBQ_HANDLER_QUEUE_ENQUEUE_ERROR_DENIED ? refusal.val.denied : refusal.val.invalid);
    jobq_handler_queue_enqueue_error_free(&refusal);
    return NULL;
}

uint64_t jobq_now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t jobq_enqueued_at_ms(void) {
    return jobq_handler_context_enqueued_at_ms();
}

uint64_t jobq_scheduled_at_ms(void) {
    return jobq_handler_context_scheduled_at_ms();
}

uint64_t jobq_started_at_ms(void) {
    return jobq_handler_context_started_at_ms();
}

uint64_t jobq_timeout_ms(void) {
    return jobq_handler_context_timeout_ms();
}

uint64_t jobq_memory_limit(void) {
    return jobq_handler_context_memory_limit();
}

uint64_t jobq_fuel_limit(void) {
    uint64_t limit;
    return jobq_handler_context_fuel_limit(&limit) ? limit : UINT64_MAX;
}

static struct jobq_answer http_failure(const struct jobq_request *request, jobq_handler_http_http_error_t *error) {
    char *name = text_request(request);
    switch (error->tag) {
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_DENIED:
        return jobq_fatal("%s: %s", name, to_text(error->val.denied));
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_INVALID:
        return jobq_fatal("%s: %s", name, to_text(error->val.invalid));
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_TOO_LARGE:
        return jobq_fatal("%s: the body is longer than %llu bytes", name, (unsigned long long)error->val.too_large);
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_TIMED_OUT:
        return jobq_retry("%s: no complete response in time", name);
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_CONNECT:
        return jobq_retry("%s: failed to connect: %s", name, to_text(error->val.connect));
    case JOBQ_HANDLER_HTTP_HTTP_ERROR_TLS:
        return jobq_retry("%s: TLS failed: %s", name, to_text(error->val.tls));
    default:
        return jobq_retry("%s: invalid response: %s", name, to_text(error->val.broken));
    }
}

bool jobq_http_send(const struct jobq_request *request, struct jobq_response *response, struct jobq_answer *failure) {
    size_t count = text_count(request->headers);
    job_handler_tuple2_string_string_t headers[count + 1];
    for (size_t i = 0; i < count; i++) {
        headers[i].f0 = borrow(request->headers[i].name);
        headers[i].f1 = borrow(request->headers[i].value);
    }
    jobq_handler_http_request_t sent = {
        .method = borrow(request->method),
        .url = borrow(request->url),
        .headers = {headers, count},
        .body = {request->body != NULL, {(uint8_t *)request->body, request->body_length}},
        .timeout_ms = {request->timeout_ms != 0, request->timeout_ms},
        .max_redirects = {request->keep_redirects, 0},
    };
    jobq_handler_http_response_t received;
    jobq_handler_http_http_error_t error;
    if (!jobq_handler_http_send(&sent, &received, &error)) {
        *failure = http_failure(request, &error);
        jobq_handler_http_http_error_free(&error);
        return false;
    }
    response->status = received.status;
    response->headers = text_headers(received.headers.len);
    for (size_t i = 0; i < received.headers.len; i++) {
        response->headers[i].name = to_text(received.headers.ptr[i].f0);
        response->headers[i].value = to_text(received.headers.ptr[i].f1);
    }
    response->body = text_copy(received.body.ptr, received.body.len);
    response->body_length = received.body.len;
    response->url = to_text(received.url);
    jobq_handler_http_response_free(&received);
    return true;
}

static struct jobq_answer to_step_failed(const jobq_handler_workflow_failure_t *failure) {
    struct jobq_answer failed = {.kind = JOBQ_STEP_FAILED, .text = to_text(failure->message)};
    if (failure->code.is_some) {
        char *code = to_text(failure->code.val);
        failed.code = atoi(code);
        free(code);
    }
    if (failure->status.is_some)
        failed.status = failure->status.val;
    return failed;
}

enum host_step_state host_step_begin(const char *name, const char *parent, bool once, struct jobq_answer *outcome) {
    // Like each of the following calls, this one may end the attempt.
    fflush(NULL);
    job_handler_string_t of_step = borrow(name);
    job_handler_string_t of_parent = borrow(parent ? parent : "");
    jobq_handler_workflow_step_state_t state;
    jobq_handler_workflow_begin(&of_step, parent ? &of_parent : NULL, once, &state);
    switch (state.tag) {
    case JOBQ_HANDLER_WORKFLOW_STEP_STATE_OPEN:
        return HOST_STEP_OPEN;
    case JOBQ_HANDLER_WORKFLOW_STEP_STATE_BACKOFF:
        return HOST_STEP_BACKOFF;
    case JOBQ_HANDLER_WORKFLOW_STEP_STATE_FINISHED:
        *outcome = (struct jobq_answer){.kind = JOBQ_DONE, .text = text_copy(state.val.finished.ptr, state.val.finished.len)};
        break;
    default:
        *outcome = to_step_failed(&state.val.failed);
    }
    jobq_handler_workflow_step_state_free(&state);
    return HOST_STEP_ENDED;
}

void host_step_finish(const char *name, const char *value) {
    fflush(NULL);
    job_handler_string_t of_step = borrow(name);
    job_handler_list_u8_t bytes = {(uint8_t *)value, strlen(value)};
    jobq_handler_workflow_finish(&of_step, &bytes);
}

static jobq_handler_workflow_retry_t to_retry(const struct jobq_answer *failure) {
    switch (failure->kind) {
    case JOBQ_RETRY:
        return (jobq_handler_workflow_retry_t){.tag = JOBQ_HANDLER_WORKFLOW_RETRY_BACKOFF};
    case JOBQ_RETRY_AFTER:
        return (jobq_handler_workflow_retry_t){.tag = JOBQ_HANDLER_WORKFLOW_RETRY_AFTER, .val.after = failure->after_ms};
    case JOBQ_SNOOZE:
        return (jobq_handler_workflow_retry_t){.tag = JOBQ_HANDLER_WORKFLOW_RETRY_SNOOZE, .val.snooze = failure->after_ms};
    default:
        return (jobq_handler_workflow_retry_t){.tag = JOBQ_HANDLER_WORKFLOW_RETRY_NEVER};
    }
}

bool host_step_fail(const char *name, const struct jobq_answer *failure, uint32_t tries, struct jobq_answer *outcome) {
    fflush(NULL);
    job_handler_string_t of_step = borrow(name);
    char *code = jobq_print("%d", failure->code);
    jobq_handler_workflow_failure_t sent = {
        .name = borrow(""),
        .message = borrow(failure->kind == JOBQ_SNOOZE ? "snoozed" : failure->text),
        .code = {failure->code != 0, borrow(code)},
        .status = {failure->status >= 100 && failure->status <= 599, (uint16_t)failure->status},
    };
    jobq_handler_workflow_retry_t retry = to_retry(failure);
    jobq_handler_workflow_failure_t stored;
    bool is_final = jobq_handler_workflow_fail(&of_step, &sent, &retry, tries ? &tries : NULL, &stored);
    free(code);
    if (is_final) {
        *outcome = to_step_failed(&stored);
        jobq_handler_workflow_failure_free(&stored);
    }
    return is_final;
}

void host_await_backoff(const char *name) {
    jobq_handler_workflow_wait_t wait = {.name = borrow(name), .condition.tag = JOBQ_HANDLER_WORKFLOW_CONDITION_BACKOFF};
    jobq_handler_workflow_list_wait_t list = {&wait, 1};
    jobq_handler_workflow_first_wait_t over;
    jobq_handler_workflow_wait_for_first(&list, &over);
}

bool host_patched(const char *id, const char *parent) {
    fflush(NULL);
    job_handler_string_t of_patch = borrow(id);
    job_handler_string_t of_parent = borrow(parent ? parent : "");
    return jobq_handler_workflow_patched(&of_patch, parent ? &of_parent : NULL);
}

void host_retire_patch(const char *id, const char *parent) {
    fflush(NULL);
    job_handler_string_t of_patch = borrow(id);
    job_handler_string_t of_parent = borrow(parent ? parent : "");
    jobq_handler_workflow_retire_patch(&of_patch, parent ? &of_parent : NULL);
}

_Noreturn void host_abort(const char *message) {
    fflush(NULL);
    job_handler_string_t text = borrow(message);
    jobq_handler_workflow_abort(&text);
    abort();
}

static char *to_optional_text(job_handler_option_string_t string) {
    return string.is_some ? to_text(string.val) : NULL;
}

// The caller frees the list of ids, whose strings are borrowed.
static jobq_handler_workflow_condition_t to_condition(const struct jobq_wait *wait) {
    jobq_handler_workflow_condition_t condition;
    switch (wait->kind) {
    case JOBQ_WAIT_SLEEP:
        condition.tag = JOBQ_HANDLER_WORKFLOW_CONDITION_SLEEP;
        condition.val.sleep = wait->ms;
        return condition;
    case JOBQ_WAIT_SIGNAL:
        condition.tag = JOBQ_HANDLER_WORKFLOW_CONDITION_SIGNAL;
        condition.val.signal = (job_handler_option_u64_t){wait->ms != JOBQ_NO_TIMEOUT, wait->ms};
        return condition;
    case JOBQ_WAIT_JOBS:
        condition.tag = JOBQ_HANDLER_WORKFLOW_CONDITION_JOBS;
        condition.val.jobs = (job_handler_list_string_t){calloc(wait->count, sizeof(job_handler_string_t)), wait->count};
        if (!condition.val.jobs.ptr && wait->count > 0)
            abort();
        for (size_t i = 0; i < wait->count; i++)
            condition.val.jobs.ptr[i] = borrow(wait->ids[i]);
        return condition;
    }
    abort();
}

static void copy_jobs(jobq_handler_workflow_list_finished_job_t finished, struct jobq_finished_job *jobs) {
    for (size_t i = 0; i < finished.len; i++) {
        jobs[i] = (struct jobq_finished_job){
            .id = to_text(finished.ptr[i].id),
            .status = (enum jobq_final_status)finished.ptr[i].status,
            .result = to_optional_text(finished.ptr[i].result),
            .error = to_optional_text(finished.ptr[i].error),
        };
    }
}

void host_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first) {
    fflush(NULL);
    jobq_handler_workflow_list_wait_t list = {calloc(count, sizeof *list.ptr), count};
    if (!list.ptr)
        abort();
    for (size_t i = 0; i < count; i++)
        list.ptr[i] = (jobq_handler_workflow_wait_t){borrow(waits[i].name), to_condition(&waits[i])};
    jobq_handler_workflow_first_wait_t over;
    jobq_handler_workflow_wait_for_first(&list, &over);
    for (size_t i = 0; i < count; i++) {
        if (waits[i].kind == JOBQ_WAIT_JOBS)
            free(list.ptr[i].condition.val.jobs.ptr);
    }
    free(list.ptr);

    first->index = over.index;
    first->signal.timed_out = over.outcome.tag == JOBQ_HANDLER_WORKFLOW_WAIT_OUTCOME_TIMED_OUT;
    if (over.outcome.tag == JOBQ_HANDLER_WORKFLOW_WAIT_OUTCOME_SIGNAL)
        first->signal.value = to_text(over.outcome.val.signal);
    if (over.outcome.tag == JOBQ_HANDLER_WORKFLOW_WAIT_OUTCOME_JOBS)
        copy_jobs(over.outcome.val.jobs, waits[over.index].jobs);
    jobq_handler_workflow_first_wait_free(&over);
}
