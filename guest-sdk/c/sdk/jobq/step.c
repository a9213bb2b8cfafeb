// The rules of steps, waits and follow-up jobs. host.c makes their calls to the host.

#include "host.h"

#include <stdio.h>
#include <stdlib.h>

// The name of the innermost step whose work is running, or NULL. That step owns the jobs that are enqueued.
static const char *running;

struct jobq_answer step_run_handler(const struct jobq_job *job) {
    struct jobq_answer answer = handle(job);
    if (answer.kind != JOBQ_STEP_FAILED)
        return answer;
    struct jobq_answer fatal = jobq_fatal("step `%s` failed: %s", answer.step, answer.text);
    free(answer.text);
    return fatal;
}

// Runs a try of an open step, and stores how it ended. Returns whether the step has an outcome, and then sets *outcome.
static bool try_step(const char *name, uint32_t tries, jobq_work *work, void *data, struct jobq_answer *outcome) {
    const char *outer = running;
    running = name;
    struct jobq_answer answer = work(data);
    running = outer;

    if (answer.kind == JOBQ_DONE) {
        host_step_finish(name, answer.text);
        *outcome = (struct jobq_answer){.kind = JOBQ_DONE, .text = answer.text};
        return true;
    }
    if (answer.kind != JOBQ_SNOOZE)
        jobq_log(JOBQ_WARN, "a try of step `%s` failed: %s", name, answer.text);
    bool is_final = host_step_fail(name, &answer, tries, outcome);
    free(answer.text);
    return is_final;
}

struct jobq_answer jobq_step(const char *name, const struct jobq_step_options *options, jobq_work *work, void *data) {
    static const struct jobq_step_options defaults;
    if (!options)
        options = &defaults;
    uint32_t tries = options->once && options->tries == 0 ? 1 : options->tries;

    struct jobq_answer outcome;
    for (;;) {
        enum host_step_state state = host_step_begin(name, running, options->once, &outcome);
        if (state == HOST_STEP_ENDED)
            break;
        if (state == HOST_STEP_OPEN && try_step(name, tries, work, data, &outcome))
            break;
        host_await_backoff(name);
    }
    if (outcome.kind == JOBQ_STEP_FAILED)
        snprintf(outcome.step, sizeof outcome.step, "%s", name);
    return outcome;
}

bool jobq_patched(const char *id) {
    return host_patched(id, running);
}

void jobq_retire_patch(const char *id) {
    host_retire_patch(id, running);
}

char *jobq_step_key(const struct jobq_job *job, const char *name) {
    return jobq_print("%s:%s", job->id, name);
}

static struct jobq_first_wait first_of(const struct jobq_wait *waits, size_t count) {
    if (count == 0)
        host_abort("there is nothing to wait for; pass at least one wait to jobq_wait_for_first");
    if (running)
        host_abort(jobq_print("the wait `%s` is inside step `%s`; move it out of the step", waits[0].name, running));
    struct jobq_first_wait first = {0};
    host_wait_for_first(waits, count, &first);
    return first;
}

void jobq_sleep(const char *name, uint64_t milliseconds) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_SLEEP, .name = name, .ms = milliseconds};
    first_of(&wait, 1);
}

bool jobq_wait_for_first(const struct jobq_wait *waits, size_t count, struct jobq_first_wait *first,
                         struct jobq_answer *failure) {
    *first = first_of(waits, count);
    if (first->signal.timed_out)
        *failure = jobq_fatal("timed out waiting for signal `%s`", waits[first->index].name);
    return !first->signal.timed_out;
}

bool jobq_wait_for_signal(const char *name, uint64_t timeout_ms, struct jobq_signal *signal,
                          struct jobq_answer *failure) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_SIGNAL, .name = name, .ms = timeout_ms};
    struct jobq_first_wait first;
    bool has_arrived = jobq_wait_for_first(&wait, 1, &first, failure);
    *signal = first.signal;
    return has_arrived;
}

void jobq_wait_for_jobs(const char *name, const char *const *ids, size_t count, struct jobq_finished_job *jobs) {
    struct jobq_wait wait = {.kind = JOBQ_WAIT_JOBS, .name = name, .ids = ids, .count = count, .jobs = jobs};
    first_of(&wait, 1);
}

void jobq_finished_job_free(struct jobq_finished_job *job) {
    free(job->id);
    free(job->result);
    free(job->error);
}

char *jobq_enqueue(const char *job_type, const char *payload, const struct jobq_job_options *options, char **error) {
    static const struct jobq_job_options defaults;
    if (!options)
        options = &defaults;
    if (options->in_ms && options->at_ms) {
        *error = jobq_print("the options `in_ms` and `at_ms` cannot be used together");
        return NULL;
    }
    *error = NULL;
    return host_enqueue(running, job_type, payload ? payload : "null", options, error);
}
